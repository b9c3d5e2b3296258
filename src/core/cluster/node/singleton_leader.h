/// Selects the node for per-topic work that only one node of a cluster may do.
#pragma once

#include <optional>

#include "base/ids.h"
#include "node/core.h"
#include "replicas/cluster.h"

namespace dlog::node {

/// Returns the leader of the topic's partition 0, or nullopt if it is unknown. A standalone node
/// leads every partition.
[[nodiscard]] inline std::optional<NodeId> first_leader(const Core& core, TopicId topic) {
    if (core.shared.cluster == nullptr) return core.config.node_id;
    const replicas::Lead* const lead = core.shared.cluster->leaders().find({topic, PartitionId(0)});
    return lead == nullptr ? std::nullopt : std::optional(lead->leader);
}

}  // namespace dlog::node
