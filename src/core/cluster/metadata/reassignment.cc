#include "metadata/reassignment.h"

#include <algorithm>
#include <expected>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "metadata/assignment.h"
#include "metadata/controller.h"
#include "metadata/settings/quorums.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

/// Returns the nodes in `nodes` that are not in `others`.
Nodes without(std::span<const NodeId> nodes, std::span<const NodeId> others) {
    Nodes left;
    for (const NodeId node : nodes) {
        if (!contains(others, node)) left.push_back(node);
    }
    return left;
}

bool is_same_set(std::span<const NodeId> a, std::span<const NodeId> b) {
    return std::set<NodeId>(a.begin(), a.end()) == std::set<NodeId>(b.begin(), b.end());
}

const PartitionState* find_partition(const TopicState* topic, std::int32_t number) {
    if (topic == nullptr || number < 0) return nullptr;
    const auto index = static_cast<std::size_t>(number);
    return index < topic->partitions.size() ? &topic->partitions[index] : nullptr;
}

/// With record-level replication, a new replica takes over the records of a departing one, so
/// lowering the replica count would leave some records under-replicated. This applies as soon as a
/// larger target has been set.
std::expected<void, Rejection> check_spread(const TopicState& topic,
                                            const PartitionState& partition, std::size_t factor) {
    const std::size_t most = std::max(partition.replicas.size(), partition.target_replicas.size());
    if (factor >= most || !effective_topic_config(topic.spec(), {}).spreads_records) return {};
    return reject(ErrorCode::kInvalidReplicaAssignment,
                  "The topic has replication.mode=record: its partitions need at least " +
                      std::to_string(most) + " replicas.");
}

/// Rejects a reassignment that adds so many replicas that write.quorum would no longer be a
/// majority. A partition that already has such a quorum, because it is larger than its siblings,
/// can still move.
std::expected<void, Rejection> check_quorum_stays_majority(const TopicState& topic,
                                                           const PartitionState& partition,
                                                           std::size_t factor) {
    const auto is_valid_for = [&](std::size_t replicas) {
        return check_new_quorum({}, topic.configs, replicas).has_value();
    };
    const std::size_t present = std::max(partition.replicas.size(), partition.full_replicas.size());
    if (is_valid_for(factor) || !is_valid_for(present)) return {};
    return reject(ErrorCode::kInvalidReplicaAssignment,
                  "The topic's write.quorum would be below the majority of " +
                      std::to_string(factor) + " replicas: set write.quorum=majority first.");
}

/// Rejects a reassignment after which reads could miss acknowledged writes.
std::expected<void, Rejection> check_quorums_still_intersect(const TopicState& topic,
                                                             const PartitionState& partition,
                                                             std::size_t factor) {
    const TopicConfig config = effective_topic_config(topic.spec(), {});
    const std::size_t present = std::max(partition.replicas.size(), partition.full_replicas.size());
    if (do_quorums_intersect(config, factor) || !do_quorums_intersect(config, present)) return {};
    return reject(ErrorCode::kInvalidReplicaAssignment,
                  "The topic's read.quorum and write.quorum would no longer overlap with " +
                      std::to_string(factor) + " replicas: set read.quorum=majority first.");
}

std::expected<void, Rejection> check_target(const State& state, const TopicState& topic,
                                            const PartitionState& partition, const Nodes& target) {
    if (auto check = check_replicas(state, target, partition.holders()); !check) return check;
    // Pass is_clustered as true: a standalone node would have rejected the setting.
    if (auto check = check_replication(topic.configs, target.size(), true); !check) {
        return reject(ErrorCode::kInvalidReplicaAssignment, std::move(check.error()));
    }
    DLOG_TRY(check_quorum_stays_majority(topic, partition, target.size()));
    DLOG_TRY(check_quorums_still_intersect(topic, partition, target.size()));
    return check_spread(topic, partition, target.size());
}

std::expected<PartitionState, Rejection> altered(const State& state, const Reassignment& asked,
                                                 const TopicPtr& topic, bool may_change_factor) {
    const PartitionState* partition = find_partition(topic.get(), asked.partition);
    if (partition == nullptr) {
        return reject(ErrorCode::kUnknownTopicOrPartition,
                      topic == nullptr ? "There is no topic with this name."
                                       : "The topic has no such partition.");
    }
    if (asked.expected && asked.expected != std::pair(topic->id, partition->revision)) {
        return reject(ErrorCode::kInvalidUpdateVersion, "The partition was reassigned meanwhile.");
    }
    if (!asked.replicas) {
        if (partition->target_replicas.empty()) {
            return reject(ErrorCode::kNoReassignmentInProgress,
                          "The partition is not being reassigned.");
        }
        if (auto check = check_spread(*topic, *partition, partition->replicas.size()); !check) {
            return std::unexpected(std::move(check.error()));
        }
        return retargeted(*partition, partition->replicas);
    }
    if (auto check = check_target(state, *topic, *partition, *asked.replicas); !check) {
        return std::unexpected(std::move(check.error()));
    }
    if (!may_change_factor && asked.replicas->size() != partition->assigned().size()) {
        return reject(ErrorCode::kInvalidReplicationFactor,
                      "The replication factor is changed from " +
                          std::to_string(partition->assigned().size()) + " to " +
                          std::to_string(asked.replicas->size()) + ".");
    }
    PartitionState next = retargeted(*partition, *asked.replicas);
    // An explicit reassignment cancels the automatic restoration of replicas after an unclean
    // recovery.
    next.full_replicas.clear();
    return next;
}

}  // namespace

PartitionState retargeted(const PartitionState& partition, const Nodes& target) {
    PartitionState next = partition;
    const bool is_reordering = is_same_set(target, partition.replicas);
    if (is_reordering) {
        next.replicas = target;
        next.target_replicas.clear();
    } else {
        next.target_replicas = target;
    }
    next.leaving_replicas =
        without(without(partition.holders(), next.replicas), next.target_replicas);
    if (next != partition) ++next.revision;
    return next;
}

Decision<AlterPartitionReassignmentsReply> decide(const State& state,
                                                  const AlterPartitionReassignments& request) {
    Decision<AlterPartitionReassignmentsReply> decision;
    std::set<std::pair<std::string_view, std::int32_t>> named;
    for (const Reassignment& asked : request.partitions) {
        if (!named.emplace(asked.topic, asked.partition).second) {
            decision.reply.push_back(
                {ErrorCode::kInvalidRequest, "The partition is named twice in the request."});
            continue;
        }
        const TopicPtr topic = state.topic(asked.topic);
        auto next = altered(state, asked, topic, request.allow_replication_factor_change);
        if (!next) {
            decision.reply.push_back(std::move(next.error()));
            continue;
        }
        if (*next != *find_partition(topic.get(), asked.partition)) {
            decision.records.emplace_back(partition_record(topic->id, asked.partition, *next));
        }
        decision.reply.emplace_back();
    }
    DLOG_ASSERT(decision.reply.size() == request.partitions.size(), decision.reply.size());
    return decision;
}

Decision<Rejection> decide(const State& state, const FinishReassignment& request) {
    const auto refused = [](ErrorCode code, std::string message) {
        return Decision<Rejection>{.records = {}, .reply = {code, std::move(message)}};
    };
    const TopicPtr topic = state.topic(request.topic);
    if (topic == nullptr) {
        return refused(ErrorCode::kUnknownTopicId, "There is no topic with this id.");
    }
    const PartitionState* partition = find_partition(topic.get(), request.partition);
    if (partition == nullptr) {
        return refused(ErrorCode::kUnknownTopicOrPartition, "The topic has no such partition.");
    }
    if (!is_same_set(request.replicas, partition->wanted())) {
        return refused(ErrorCode::kInvalidReplicaAssignment, "These are not the target replicas.");
    }
    if (!partition->is_moving()) return {};
    if (request.revision != partition->revision) {
        return refused(ErrorCode::kInvalidUpdateVersion,
                       "The partition is at revision " + std::to_string(partition->revision) +
                           ", not " + std::to_string(request.revision) + ".");
    }
    PartitionState finished{.replicas = partition->wanted(),
                            .revision = partition->revision + 1,
                            .first_quorum = kNoFirstQuorum,
                            .rescue = partition->rescue};
    if (!is_same_set(finished.replicas, partition->full_replicas)) {
        finished.full_replicas = partition->full_replicas;
    }
    return {.records = {partition_record(topic->id, request.partition, finished)}, .reply = {}};
}

namespace {

void add_ongoing(std::vector<OngoingReassignment>& list, const TopicState& topic,
                 std::int32_t number) {
    const PartitionState* partition = find_partition(&topic, number);
    if (partition == nullptr || partition->target_replicas.empty()) return;
    const Nodes all = partition->holders();
    list.push_back({.topic = topic.name,
                    .partition = number,
                    .replicas = all,
                    .adding = without(partition->target_replicas, partition->replicas),
                    .removing = without(all, partition->target_replicas)});
}

}  // namespace

std::vector<OngoingReassignment> list_reassignments(
    const State& state, const std::optional<std::vector<ListedTopic>>& topics) {
    std::vector<OngoingReassignment> list;
    if (!topics) {
        for (const auto& [name, topic] : state.topics()) {
            for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
                add_ongoing(list, *topic, static_cast<std::int32_t>(i));
            }
        }
        return list;
    }
    for (const ListedTopic& asked : *topics) {
        const TopicPtr topic = state.topic(asked.name);
        if (topic == nullptr) continue;
        for (const std::int32_t number : asked.partitions) add_ongoing(list, *topic, number);
    }
    return list;
}

}  // namespace dlog::metadata
