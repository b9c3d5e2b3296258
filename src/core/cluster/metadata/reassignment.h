/// Partition reassignment (AlterPartitionReassignments, KIP-455). A decision records the target
/// replicas; the partition's Raft group then changes its voters, and the reassignment finishes when
/// they match the target.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "metadata/controller.h"
#include "metadata/state.h"

namespace dlog::metadata {

struct Reassignment {
    std::string topic;
    std::int32_t partition = 0;
    /// If unset, the ongoing reassignment is cancelled.
    std::optional<std::vector<NodeId>> replicas;
    /// If set, the topic's id and the partition's revision must still be these.
    std::optional<std::pair<TopicId, std::int32_t>> expected = {};

    bool operator==(const Reassignment&) const = default;
};

/// Returns `partition` with `target` as its target replicas. A node that may already be a voter but
/// is not in the target stays listed until it has left the Raft group.
[[nodiscard]] PartitionState retargeted(const PartitionState& partition,
                                        const std::vector<NodeId>& target);

struct AlterPartitionReassignments {
    std::vector<Reassignment> partitions;
    /// If false, a reassignment that changes the replication factor is rejected (KIP-860).
    bool allow_replication_factor_change = true;
};

/// One result per requested partition, in order: kNone; kUnknownTopicOrPartition;
/// kNoReassignmentInProgress; kInvalidReplicaAssignment; kInvalidReplicationFactor; kInvalidRequest
/// for a duplicate partition; kInvalidUpdateVersion unless it is as expected.
using AlterPartitionReassignmentsReply = std::vector<Rejection>;

[[nodiscard]] Decision<AlterPartitionReassignmentsReply> decide(
    const State& state, const AlterPartitionReassignments& request);

/// Reports that the partition's Raft group has finished changing its voters to `replicas`, in any
/// order. `revision` is the version of the partition's assignment that its leader knew. Replies:
/// kNone, also if there was nothing to finish; kUnknownTopicId for a deleted topic;
/// kUnknownTopicOrPartition; kInvalidUpdateVersion if the revision is stale;
/// kInvalidReplicaAssignment if these are not the target replicas.
struct FinishReassignment {
    TopicId topic;
    std::int32_t partition = 0;
    std::vector<NodeId> replicas;
    std::int32_t revision = 0;
};
[[nodiscard]] Decision<Rejection> decide(const State& state, const FinishReassignment& request);

struct OngoingReassignment {
    std::string topic;
    std::int32_t partition = 0;
    std::vector<NodeId> replicas;  ///< All replicas, old and new; the target replicas come first.
    std::vector<NodeId> adding;
    std::vector<NodeId> removing;

    bool operator==(const OngoingReassignment&) const = default;
};

struct ListedTopic {
    std::string name;
    std::vector<std::int32_t> partitions;
};

/// Returns the ongoing reassignments in request order, or, without `topics`, all of them ordered by
/// topic name. Partitions that are unknown or not being reassigned are omitted.
[[nodiscard]] std::vector<OngoingReassignment> list_reassignments(
    const State& state, const std::optional<std::vector<ListedTopic>>& topics);

}  // namespace dlog::metadata
