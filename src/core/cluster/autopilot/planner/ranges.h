/// Splits and merges the partitions of topics that have thresholds
/// (docs/guides/cluster/dynamic-partitions.md).
#pragma once

#include "autopilot/planner/model.h"
#include "autopilot/planner/observation.h"

namespace dlog::planner {

/// Decides at most one change per topic. The merge threshold is far below the split threshold,
/// and a new partition is measured for a whole window, so no change is undone at constant load.
void split_and_merge(Model& model, const Observation& seen);

}  // namespace dlog::planner
