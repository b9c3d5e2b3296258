/// Spreads the partitions of a busy topic over cores, and gathers the leaders of an idle topic on
/// few nodes. No key changes its partition, so both work with every Kafka client.
#pragma once

#include <cstddef>

#include "autopilot/planner/model.h"

namespace dlog::planner {

/// Only a topic with at least this many partitions is gathered. It equals `--partitions auto`.
inline constexpr std::size_t kGatheredPartitionsMin = 64;

/// Runs after the balancing of nodes, and keeps each target within the nodes' traffic limit, so the
/// two do not undo each other's moves.
void spread_and_gather(Model& model);

}  // namespace dlog::planner
