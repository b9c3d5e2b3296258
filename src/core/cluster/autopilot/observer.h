/// Builds the planner's input on the controller.
#pragma once

#include <cstdint>
#include <map>

#include "autopilot/messages/autopilot_calls.h"
#include "autopilot/planner/observation.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::autopilot {

struct Config {
    planner::Settings settings;
    Duration interval;
    std::int64_t move_bytes_per_second = 0;
};

/// Reads this node's effective settings. The interval grows with the number of partitions.
[[nodiscard]] Config read_config(const node::Core& core);

/// Combines the metadata, the leaders' announcements and the reports. It yields between topics.
[[nodiscard]] port::Task<planner::Observation> observe(node::Core* home,
                                                       const std::map<NodeId, LoadReport>* reports);

}  // namespace dlog::autopilot
