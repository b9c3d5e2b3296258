/// The autopilot's status and latest decisions, for `dlog autopilot` and the console.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>

#include "access/principal.h"
#include "autopilot/planner/decision.h"
#include "base/buffer.h"
#include "metadata/controller.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::autopilot {

/// Requests the status from the controller, and up to `decision_count` decisions from the leader of
/// their log. Callable on any core. Errors: kClusterAuthorizationFailed without Alter on the
/// cluster, because decisions name all tenants' topics and users; kInvalidRequest for a count
/// beyond `planner::kShownDecisionsMax`; and the retriable kNotController.
[[nodiscard]] port::Task<std::expected<planner::StatusEntries, metadata::Rejection>> describe(
    node::Core* core, access::Caller caller, std::int64_t decision_count);

/// The RPC handler. Returns nullopt if this node is not the controller, or not the log's leader.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_status_call(node::Core& core, Buffer body);

}  // namespace dlog::autopilot
