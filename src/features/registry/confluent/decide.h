/// Decides the response to a request, and the records that it writes.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "access/rule.h"
#include "registry/confluent/analysis.h"
#include "registry/confluent/records.h"
#include "registry/confluent/request.h"
#include "registry/confluent/state.h"

namespace dlog::confluent {

/// Returns whether the ACLs allow the caller an operation.
using Authorizer = std::function<bool(access::Operation, access::ResourceType, std::string_view)>;

/// Returns the topic whose ACLs apply to a subject: the subject without `-key` or `-value`.
[[nodiscard]] std::string_view topic_of(std::string_view subject);

struct Decision {
    std::string body;
    /// The response is valid only if these are appended atomically, and directly after the records
    /// from which the state was built.
    std::vector<Record> records = {};
    /// If set, it returns the body, which is too large for an event loop. Any thread may call it.
    std::function<std::string()> make_body = {};
    /// An estimate of the size of that body.
    std::size_t made_bytes = 0;
};

[[nodiscard]] Result<Decision> decide(const State& state, const Request& request,
                                      const Authorizer& may, Analyses& analyses);

}  // namespace dlog::confluent
