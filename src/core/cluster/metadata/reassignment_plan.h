/// Plans which partitions should move to which nodes. Planning does not change any state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "metadata/reassignment.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// A topic name and a partition number.
using PartitionName = std::pair<std::string, std::int32_t>;

struct DrainPlan {
    /// The moves to request with AlterPartitionReassignments.
    std::vector<Reassignment> moves;
    /// Partitions that should move but cannot: they have more replicas than there are active nodes.
    std::vector<PartitionName> stuck;
    /// The number of the node's replicas that are not moving yet and were left out of `moves`
    /// because of `moves_max`.
    std::size_t left = 0;
};

/// Plans up to `moves_max` moves of replicas from the draining `node` into copysets of the active
/// nodes. Partitions that are already moving off the node are skipped. For `scatter_width` and
/// `down`, see Defaults.
[[nodiscard]] DrainPlan plan_drain(const State& state, NodeId node, std::size_t scatter_width,
                                   std::size_t moves_max, std::span<const NodeId> down = {});

/// Plans up to `moves_max` moves of replicas to the active `node`, until it holds the average
/// number of replicas or no move improves the balance. Moves that copy the fewest replicas come
/// first. Partitions that are already moving are skipped.
[[nodiscard]] std::vector<Reassignment> plan_fill(const State& state, NodeId node,
                                                  std::size_t scatter_width, std::size_t moves_max,
                                                  std::span<const NodeId> down = {});

}  // namespace dlog::metadata
