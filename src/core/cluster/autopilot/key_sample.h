/// Finds the key that dominates a partition, because no split can divide one key.
#pragma once

#include <optional>

#include "autopilot/planner/observation.h"
#include "partition/partition.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::autopilot {

/// Samples a bounded number of the latest records. Returns nullopt if there are too few of them, or
/// they cannot be read. Call it on the partition's core.
[[nodiscard]] port::Task<std::optional<planner::HotKey>> sample_keys(node::Core* owner,
                                                                     partition::PartitionPtr log);

}  // namespace dlog::autopilot
