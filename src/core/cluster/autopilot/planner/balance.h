/// Balances a healthy cluster. Each round makes a few greedy moves, in this order of priority:
///
/// 1. A partition that has fewer racks than it could have moves to another rack.
/// 2. An empty node gets its share of the replicas.
/// 3. The fullest disk above its limit gives its largest replica that fits elsewhere.
/// 4. The busiest node above its limit makes the move that most lowers the sum of the squared
///    loads, relative to its cost. A leadership transfer copies nothing, so it is preferred.
///
/// The limits leave a band around the mean in which nothing moves, and no step pushes its target
/// out of another step's band. Therefore the steps do not undo each other.
#pragma once

#include <string>

#include "autopilot/planner/model.h"

namespace dlog::planner {

/// Returns why the cluster must not be balanced now, or an empty string.
[[nodiscard]] std::string reason_to_pause(const Model& model);

void balance(Model& model);

}  // namespace dlog::planner
