/// Decisions on partitions that have lost their quorum (consensus/raft/unclean_recovery.h). A rescue leaves a
/// partition with one replica. It gets the others back by ordinary moves, as their nodes come up.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "consensus/raft/unclean_recovery.h"
#include "metadata/controller.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Every node that may have records of the partition, each once.
[[nodiscard]] std::vector<NodeId> rescue_candidates(const PartitionState& partition);

struct PartitionRescue {
    TopicId topic;
    std::int32_t partition = 0;
    /// The partition's revision and the survivor's start when the replicas were asked. A survivor
    /// that has started since may have another disk.
    std::int32_t revision = 0;
    LeaderEpoch survivor_epoch;
    consensus::raft::Rescue rescue;
};
/// Replies for each partition, in order: kNone; kUnknownTopicOrPartition; kInvalidUpdateVersion if
/// the partition or the survivor has changed meanwhile, or the feature level is too low.
struct RescuePartitions {
    std::vector<PartitionRescue> partitions;
};
[[nodiscard]] Decision<std::vector<Refusal>> decide(const State& state,
                                                    const RescuePartitions& request);

/// Moves rescued partitions towards their full replicas: it adds those whose nodes are `up`, and
/// replaces those whose nodes were removed or are being drained. Replies kNone.
struct RestoreReplicas {
    /// Only partitions that have a leader since their rescue: a replica that is added gives up the
    /// records which that leader lacks.
    std::vector<std::pair<TopicId, std::int32_t>> partitions;
    std::set<NodeId> up;
};
[[nodiscard]] Decision<Refusal> decide(const State& state, const RestoreReplicas& request);

}  // namespace dlog::metadata
