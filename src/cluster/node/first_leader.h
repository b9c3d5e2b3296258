/// Finds the node that does a topic's work which only one node of a cluster may do.
#pragma once

#include <optional>

#include "base/ids.h"
#include "node/core.h"
#include "replicas/cluster.h"

namespace dlog::node {

/// The leader of the topic's partition 0, or nothing if this node knows of none. A node that is
/// alone leads every partition.
[[nodiscard]] inline std::optional<NodeId> first_leader(const Core& core, TopicId topic) {
    if (core.shared.cluster == nullptr) return core.config.node_id;
    const replicas::Lead* const lead = core.shared.cluster->leaders().find({topic, PartitionId(0)});
    return lead == nullptr ? std::nullopt : std::optional(lead->leader);
}

}  // namespace dlog::node
