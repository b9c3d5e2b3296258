/// An audit event for a change of topics that a component makes without a Kafka request.
#pragma once

#include <set>
#include <string>

#include "protocol/error_code.h"

namespace dlog::node {

struct AuditedChange {
    std::string action;  ///< The name of the equivalent request, such as `CreateTopics`.
    std::set<std::string> topics;
    protocol::ErrorCode outcome = protocol::ErrorCode::kNone;
};

}  // namespace dlog::node
