/// Carries out the planner's decisions on the controller.
#pragma once

#include <string>
#include <vector>

#include "autopilot/planner/decision.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::autopilot {

/// Starts the decisions' changes to the metadata and the controller quorum, and does not wait for
/// replicas to move. Returns an error message for each decision, which is empty if it has started.
[[nodiscard]] port::Task<std::vector<std::string>> start_actions(
    node::Core* home, const std::vector<planner::Decision>* decisions);

}  // namespace dlog::autopilot
