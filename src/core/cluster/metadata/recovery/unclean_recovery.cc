#include "metadata/recovery/unclean_recovery.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>

#include "base/assert.h"
#include "metadata/assignment.h"
#include "metadata/reassignment.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

const PartitionState* find_partition_by_id(const State& state, TopicId id, std::int32_t number) {
    const TopicPtr topic = state.topic(id);
    const bool is_there =
        topic != nullptr && number >= 0 && std::cmp_less(number, topic->partitions.size());
    return is_there ? &topic->partitions[static_cast<std::size_t>(number)] : nullptr;
}

PartitionState rescued(const PartitionState& partition,
                       const consensus::raft::UncleanRecovery& rescue) {
    Nodes full = partition.full_replicas;
    if (full.empty()) {
        full =
            contains(partition.replicas, rescue.survivor) ? partition.replicas : partition.wanted();
    }
    if (!contains(full, rescue.survivor)) full.back() = rescue.survivor;
    if (full.size() == 1) full.clear();
    return {.replicas = {rescue.survivor},
            .revision = partition.revision + 1,
            .first_quorum = kNoFirstQuorum,
            .rescue = rescue,
            .full_replicas = std::move(full)};
}

/// Computes the next replicas of recovered partitions, and spreads the new ones over the nodes.
class Restorer {
  public:
    Restorer(const State& state, const std::set<NodeId>& up) : state_(state), up_(up) {}

    [[nodiscard]] PartitionState next(const PartitionState& partition) {
        Nodes full = partition.full_replicas;
        for (NodeId& node : full) {
            if (!is_active(node)) node = take_substitute(full).value_or(node);
        }
        Nodes target;
        for (const NodeId node : full) {
            const bool may_join = is_active(node) && up_.contains(node);
            if (may_join || contains(partition.replicas, node)) target.push_back(node);
        }
        PartitionState next = target.empty() ? partition : retargeted(partition, target);
        next.full_replicas = next.replicas == full && !next.is_moving() ? Nodes() : full;
        return next;
    }

  private:
    [[nodiscard]] bool is_active(NodeId node) const {
        const auto found = state_.nodes().find(node);
        return found != state_.nodes().end() && found->second.status == NodeStatus::kActive;
    }

    /// Returns the node with the fewest replicas, preferring a rack that the partition does not use
    /// yet.
    std::optional<NodeId> take_substitute(const Nodes& full) {
        std::optional<std::tuple<bool, std::size_t, NodeId>> best;
        for (const NodeId node : up_) {
            if (!is_active(node) || contains(full, node)) continue;
            const std::string& rack = state_.nodes().at(node).rack;
            const bool shares_rack = !rack.empty() && std::ranges::any_of(full, [&](NodeId other) {
                return is_active(other) && state_.nodes().at(other).rack == rack;
            });
            const std::tuple rank(shares_rack, state_.load_of(node).replicas + taken_[node], node);
            if (!best || rank < *best) best = rank;
        }
        if (!best) return std::nullopt;
        ++taken_[std::get<NodeId>(*best)];
        return std::get<NodeId>(*best);
    }

    const State& state_;
    const std::set<NodeId>& up_;
    std::map<NodeId, std::size_t> taken_;
};

}  // namespace

std::vector<NodeId> recovery_candidates(const PartitionState& partition) {
    Nodes nodes = partition.assigned();
    for (const NodeId node : partition.holders()) {
        if (!contains(nodes, node)) nodes.push_back(node);
    }
    return nodes;
}

Decision<std::vector<Rejection>> decide(const State& state, const RescuePartitions& request) {
    Decision<std::vector<Rejection>> decision;
    std::set<std::pair<TopicId, std::int32_t>> named;
    for (const PartitionRecovery& asked : request.partitions) {
        DLOG_ASSERT(asked.rescue.id != consensus::raft::RecoveryId{}, asked.partition);
        const PartitionState* const partition =
            find_partition_by_id(state, asked.topic, asked.partition);
        Rejection& reply = decision.reply.emplace_back();
        if (partition == nullptr) {
            reply = {ErrorCode::kUnknownTopicOrPartition, "There is no such partition."};
        } else if (partition->revision != asked.revision ||
                   state.epoch_of(asked.rescue.survivor) != asked.survivor_epoch ||
                   !named.emplace(asked.topic, asked.partition).second) {
            reply = {ErrorCode::kInvalidUpdateVersion,
                     "The partition's replicas changed; try again."};
        } else {
            decision.records.emplace_back(
                partition_record(asked.topic, asked.partition, rescued(*partition, asked.rescue)));
        }
    }
    return decision;
}

Decision<Rejection> decide(const State& state, const RestoreReplicas& request) {
    Decision<Rejection> decision;
    Restorer restorer(state, request.up);
    for (const auto& [topic, number] : request.partitions) {
        const PartitionState* const partition = find_partition_by_id(state, topic, number);
        if (partition == nullptr || !partition->awaits_replicas()) continue;
        const PartitionState next = restorer.next(*partition);
        if (next != *partition)
            decision.records.emplace_back(partition_record(topic, number, next));
    }
    return decision;
}

}  // namespace dlog::metadata
