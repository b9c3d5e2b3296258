/// Validation of replica assignments, and the records that store them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include "base/ids.h"
#include "metadata/controller.h"
#include "metadata/placement.h"
#include "metadata/records.h"
#include "metadata/state.h"

namespace dlog::metadata {

using Nodes = std::vector<NodeId>;

[[nodiscard]] inline bool contains(std::span<const NodeId> nodes, NodeId node) {
    return std::ranges::find(nodes, node) != nodes.end();
}

/// Validates a client's assignment for one partition. Fails with kInvalidReplicaAssignment unless
/// the nodes are registered, distinct and active. Nodes in `held` already have a replica and may be
/// draining.
[[nodiscard]] std::expected<void, Rejection> check_replicas(const State& state,
                                                            std::span<const NodeId> nodes,
                                                            std::span<const NodeId> held = {});
/// Fails with kInvalidReplicaAssignment unless the partition has as many replicas as the topic's
/// other partitions.
[[nodiscard]] std::expected<void, Rejection> check_same_count(std::size_t count,
                                                              std::size_t factor);
/// Fails with kInvalidReplicationFactor unless `factor` replicas can be placed.
[[nodiscard]] std::expected<void, Rejection> check_factor(const Placer& placer, std::size_t factor);

[[nodiscard]] PartitionRecord partition_record(TopicId topic, std::int32_t number,
                                               const PartitionState& partition);
/// Appends the records for a topic, its partitions and its settings.
void record_topic(std::vector<Record>& records, const TopicState& topic);

}  // namespace dlog::metadata
