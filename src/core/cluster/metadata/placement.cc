#include "metadata/placement.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "metadata/assignment.h"

namespace dlog::metadata {

namespace {

/// Derives the copysets (the node combinations that may hold a partition) from the history of nodes
/// joining and leaving. It builds as few copysets as the scatter width allows for the nodes that
/// predate all topics, and then makes the smallest change for each later event. Returns nullopt
/// while there are fewer nodes than replicas.
std::optional<consensus::Copysets> replay(const State& state, consensus::CopysetRules rules,
                                          Random& random) {
    std::optional<consensus::Copysets> copysets;
    std::vector<consensus::Site> sites;
    std::size_t seen = 0;
    for (const MembershipChange& change : state.membership()) {
        if (change.joins) {
            sites.push_back({.node = change.node, .rack = change.rack});
        } else {
            std::erase_if(sites,
                          [&](const consensus::Site& site) { return site.node == change.node; });
        }
        if (++seen < state.founding_changes()) continue;
        if (sites.size() < rules.replication_factor) {
            copysets.reset();
        } else if (!copysets) {
            copysets.emplace(sites, rules, random);
        } else if (change.joins) {
            copysets->add(sites.back(), random);
        } else {
            copysets->remove(change.node, random);
        }
    }
    return copysets;
}

}  // namespace

std::uint64_t placement_seed(const State& state) {
    // Hash the cluster id with FNV-1a.
    std::uint64_t hash = 0xcbf29ce484222325ULL;
    for (const char c : state.cluster_id()) {
        hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3ULL;
    }
    return mix_bits(hash);
}

Placer::Placer(const State& state, std::size_t scatter_width, std::span<const NodeId> down)
    : state_(state),
      scatter_width_(scatter_width),
      down_(down.begin(), down.end()),
      random_(mix_bits(placement_seed(state) + state.partition_count())) {
    for (const auto& [id, node] : state.nodes()) {
        if (node.status != NodeStatus::kActive) continue;
        const NodeLoad load = state.load_of(id);
        held_[id] = load.replicas;
        leads_[id] = load.preferred_leads;
    }
}

const consensus::Copysets& Placer::sets_of(std::size_t factor) {
    DLOG_ASSERT(factor >= 1 && factor <= node_count(), factor, node_count());
    const auto known = copysets_.find(factor);
    if (known != copysets_.end()) return known->second;
    const std::size_t width = scatter_width_ == 0 ? 2 * (factor - 1) : scatter_width_;
    Random random(mix_bits(placement_seed(state_) + factor));
    auto copysets = replay(state_, {.replication_factor = factor, .scatter_width = width}, random);
    DLOG_ASSERT(copysets.has_value(), factor, node_count());
    return copysets_.emplace(factor, *std::move(copysets)).first->second;
}

const std::vector<consensus::Copyset>& Placer::copysets(std::size_t factor) {
    return sets_of(factor).sets();
}

void Placer::count(std::span<const NodeId> replicas) {
    for (const NodeId node : replicas) ++held_[node];
    ++leads_[replicas.front()];
}

void Placer::lead_first(std::vector<NodeId>& replicas) const {
    const auto burden = [this](NodeId node) {
        return std::tuple{contains(down_, node), leads_.at(node), held_.at(node)};
    };
    std::iter_swap(replicas.begin(), std::ranges::min_element(replicas, {}, burden));
}

void Placer::avoid_down(std::vector<NodeId>& replicas, std::span<const NodeId> held) const {
    for (NodeId& replica : replicas) {
        if (!contains(down_, replica) || contains(held, replica)) continue;
        const auto cost = [&](const auto& entry) {
            const NodeId node = entry.first;
            const std::string& rack = state_.nodes().at(node).rack;
            const bool shares_rack =
                !rack.empty() && std::ranges::any_of(replicas, [&](NodeId kept) {
                    return kept != replica && state_.nodes().at(kept).rack == rack;
                });
            return std::tuple{contains(down_, node) || contains(replicas, node), shares_rack,
                              entry.second};
        };
        const auto best = std::ranges::min_element(held_, {}, cost);
        if (!std::get<0>(cost(*best))) replica = best->first;
    }
}

std::vector<NodeId> Placer::place(std::size_t factor) {
    // A node that is down counts as full, so that a copyset without one is chosen if it exists.
    constexpr std::size_t kFull = std::size_t{1} << 40;
    std::map<NodeId, std::size_t> loads;
    if (!down_.empty()) loads = held_;
    for (auto& [node, load] : loads) load += contains(down_, node) ? kFull : 0;
    std::vector<NodeId> replicas = sets_of(factor).place(down_.empty() ? held_ : loads, random_);
    avoid_down(replicas, {});
    lead_first(replicas);
    count(replicas);
    return replicas;
}

/// Returns the copyset (containing `with`, if given) that needs the fewest new replicas. Ties go to
/// the least loaded copyset, so that the most loaded nodes shed replicas.
const consensus::Copyset& Placer::nearest(std::span<const NodeId> replicas,
                                          std::optional<NodeId> with) {
    const auto cost = [&](const consensus::Copyset& set) {
        std::size_t copied = 0;
        std::size_t load = 0;
        bool adds_down = false;
        for (const NodeId node : set) {
            if (!contains(replicas, node)) ++copied;
            adds_down |= contains(down_, node) && !contains(replicas, node);
            load += held_.at(node);
        }
        return std::tuple{with && !contains(set, *with), adds_down, copied, load};
    };
    return *std::ranges::min_element(copysets(replicas.size()), {}, cost);
}

std::vector<NodeId> Placer::move_into(const consensus::Copyset& set,
                                      std::span<const NodeId> replicas) {
    std::vector<NodeId> moved(replicas.begin(), replicas.end());
    const auto stays = [&](NodeId node) { return contains(set, node); };
    const bool is_leader_gone = !stays(moved.front());
    for (const NodeId node : set) {
        if (contains(moved, node)) continue;
        *std::ranges::find_if_not(moved, stays) = node;
    }
    avoid_down(moved, replicas);
    if (is_leader_gone) lead_first(moved);
    for (const NodeId node : replicas) {
        const auto found = held_.find(node);
        if (found == held_.end()) continue;
        --found->second;
        if (node == replicas.front()) --leads_[node];
    }
    count(moved);
    return moved;
}

std::vector<NodeId> Placer::move(std::span<const NodeId> replicas) {
    return move_into(nearest(replicas, {}), replicas);
}

std::size_t Placer::share() const {
    std::size_t sum = 0;
    for (const auto& [node, held] : held_) sum += held;
    return held_.empty() ? 0 : sum / held_.size();
}

std::optional<std::vector<NodeId>> Placer::move_to(NodeId node, std::span<const NodeId> replicas,
                                                   std::size_t copies) {
    DLOG_ASSERT(held_.contains(node) && !contains(replicas, node), node);
    const consensus::Copyset& set = nearest(replicas, node);
    DLOG_ASSERT(contains(set, node), node);
    std::size_t copied = 0;
    std::size_t held_by_takers = 0;
    for (const NodeId taker : set) {
        if (contains(replicas, taker)) continue;
        if (contains(down_, taker)) return std::nullopt;
        ++copied;
        held_by_takers += held_.at(taker);
    }
    if (copied != copies) return std::nullopt;
    std::size_t held_by_givers = 0;
    for (const NodeId giver : replicas) {
        if (contains(set, giver)) continue;
        const auto held = held_.find(giver);
        if (held == held_.end()) return std::nullopt;
        held_by_givers += held->second;
    }
    // Move only if it lowers the sum of the squared node loads.
    if (held_by_givers <= held_by_takers + copies) return std::nullopt;
    return move_into(set, replicas);
}

}  // namespace dlog::metadata
