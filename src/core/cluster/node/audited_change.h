/// An audit event for a change that a component makes without a Kafka request.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "access/entries.h"
#include "protocol/error_code.h"

namespace dlog::metadata {
class State;
}

namespace dlog::node {

struct AuditedChange {
    std::string action;  ///< The name of the equivalent request, such as `CreateTopics`.
    std::set<std::string> topics;
    protocol::ErrorCode outcome = protocol::ErrorCode::kNone;
    /// Instead of topics: the users, roles and ACLs that it may have changed, and the states
    /// without and with the change.
    access::Entries touched = {};
    std::shared_ptr<const metadata::State> before = {};
    std::shared_ptr<const metadata::State> after = {};
};

}  // namespace dlog::node
