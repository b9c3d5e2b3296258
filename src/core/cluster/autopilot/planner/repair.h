/// Restores the redundancy that lost nodes have taken with them.
#pragma once

#include "autopilot/planner/model.h"
#include "base/time.h"

namespace dlog::planner {

/// Replaces replicas on lost nodes, cancels moves to such nodes, and reports what it cannot repair.
/// Partitions with the fewest remaining replicas come first.
void repair_replicas(Model& model, Instant now);

/// Replaces one lost voter of the metadata log, if a node that does not vote can take its place.
void repair_controllers(Model& model, Instant now);

}  // namespace dlog::planner
