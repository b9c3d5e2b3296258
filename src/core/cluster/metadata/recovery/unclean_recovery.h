/// Controller decisions for partitions that have lost their quorum
/// (consensus/raft/unclean_recovery.h). An unclean recovery leaves a partition with one replica.
/// Ordinary reassignments restore the others as their nodes come back.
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

/// Returns every node that may have records of the partition, without duplicates.
[[nodiscard]] std::vector<NodeId> recovery_candidates(const PartitionState& partition);

struct PartitionRecovery {
    TopicId topic;
    std::int32_t partition = 0;
    /// The version of the partition's assignment and the surviving node's start counter, as of when
    /// the replicas were queried. If that node has restarted since, it may have a different disk.
    std::int32_t revision = 0;
    LeaderEpoch survivor_epoch;
    consensus::raft::UncleanRecovery rescue;
};
/// Replies for each partition, in order: kNone; kUnknownTopicOrPartition; kInvalidUpdateVersion if
/// the partition or the survivor has changed meanwhile.
struct RescuePartitions {
    std::vector<PartitionRecovery> partitions;
};
[[nodiscard]] Decision<std::vector<Rejection>> decide(const State& state,
                                                      const RescuePartitions& request);

/// Moves recovered partitions towards their full replica set: adds replicas whose nodes are `up`,
/// and replaces those whose nodes were removed or are draining. Always replies kNone.
struct RestoreReplicas {
    /// Must list only partitions that have elected a leader since their unclean recovery, because a
    /// restored replica discards the records that this leader lacks.
    std::vector<std::pair<TopicId, std::int32_t>> partitions;
    std::set<NodeId> up;
};
[[nodiscard]] Decision<Rejection> decide(const State& state, const RestoreReplicas& request);

}  // namespace dlog::metadata
