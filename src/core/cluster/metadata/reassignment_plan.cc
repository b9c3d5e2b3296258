#include "metadata/reassignment_plan.h"

#include <algorithm>
#include <string_view>

#include "base/assert.h"
#include "metadata/placement.h"

namespace dlog::metadata {

namespace {

bool adds_any(std::span<const NodeId> before, std::span<const NodeId> after,
              std::span<const NodeId> nodes) {
    return std::ranges::any_of(nodes, [&](NodeId node) {
        return std::ranges::count(after, node) > std::ranges::count(before, node);
    });
}

}  // namespace

DrainPlan plan_drain(const State& state, NodeId node, std::size_t scatter_width,
                     std::size_t moves_max, std::span<const NodeId> down) {
    DLOG_ASSERT(state.nodes().contains(node), node);
    DrainPlan plan;
    Placer placer(state, scatter_width, down);
    for (const auto& [name, topic] : state.topics()) {
        for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
            const std::vector<NodeId>& wanted = topic->partitions[i].wanted();
            if (std::ranges::find(wanted, node) == wanted.end()) continue;
            // Skip partitions that are regaining replicas after an unclean recovery:
            // RestoreReplicas replaces the node there.
            if (topic->partitions[i].awaits_replicas()) continue;
            const auto number = static_cast<std::int32_t>(i);
            if (wanted.size() > placer.node_count()) {
                plan.stuck.emplace_back(name, number);
            } else if (plan.moves.size() == moves_max) {
                ++plan.left;
            } else if (auto next = placer.move(wanted); adds_any(wanted, next, down)) {
                // The move could not finish, and the autopilot would cancel it.
                ++plan.left;
            } else {
                plan.moves.push_back(
                    {.topic = name, .partition = number, .replicas = std::move(next)});
            }
        }
    }
    return plan;
}

namespace {

struct Candidate {
    std::string_view topic;
    std::int32_t partition = 0;
    /// Null once a move has been planned.
    const std::vector<NodeId>* replicas = nullptr;
};

/// Returns the partitions that could move to the node, shuffled so that it gets some of every
/// topic.
std::vector<Candidate> candidates_for(const State& state, NodeId node, std::size_t node_count) {
    std::vector<Candidate> candidates;
    for (const auto& [name, topic] : state.topics()) {
        for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
            const PartitionState& partition = topic->partitions[i];
            const bool is_placeable =
                partition.replicas.size() <= node_count && !partition.awaits_replicas();
            if (!is_placeable || partition.is_moving() || partition.is_held_by(node)) continue;
            candidates.push_back({name, static_cast<std::int32_t>(i), &partition.replicas});
        }
    }
    Random random(mix_bits(placement_seed(state) + state.load_of(node).replicas));
    shuffle(candidates, random);
    return candidates;
}

}  // namespace

std::vector<Reassignment> plan_fill(const State& state, NodeId node, std::size_t scatter_width,
                                    std::size_t moves_max, std::span<const NodeId> down) {
    std::vector<Reassignment> moves;
    Placer placer(state, scatter_width, down);
    const std::size_t share = placer.share();
    std::vector<Candidate> candidates = candidates_for(state, node, placer.node_count());
    for (std::size_t copies = 1; copies <= kReplicationFactorMax; ++copies) {
        for (Candidate& one : candidates) {
            if (moves.size() == moves_max || placer.held_by(node) >= share) return moves;
            if (one.replicas == nullptr) continue;
            auto replicas = placer.move_to(node, *one.replicas, copies);
            if (!replicas) continue;
            one.replicas = nullptr;
            moves.push_back({.topic = std::string(one.topic),
                             .partition = one.partition,
                             .replicas = *std::move(replicas)});
        }
    }
    return moves;
}

}  // namespace dlog::metadata
