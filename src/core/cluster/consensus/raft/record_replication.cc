#include "consensus/raft/record_replication.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace dlog::consensus::raft {

namespace {

/// Limits the exponential backoff of copyset changes when no node can store records.
constexpr std::int64_t kPatienceGrowth = 16;

std::size_t count_in(const Voters& voters, std::span<const NodeId> nodes) {
    return static_cast<std::size_t>(
        std::ranges::count_if(nodes, [&](NodeId node) { return voters.find(node) != nullptr; }));
}

bool lacks(const Voters& voters, std::span<const NodeId> chosen, NodeId node) {
    return voters.find(node) != nullptr && count_in(voters, chosen) < voters.write_quorum;
}

}  // namespace

void Spread::begin() {
    copyset_.clear();
    sent_bytes_ = 0;
    settled_ = {};
    deadline_ = kNever;
    avoided_until_.clear();
}

bool Spread::has(NodeId node) const {
    return std::ranges::find(copyset_, node) != copyset_.end();
}

/// Returns true if the position `awaited_` is still uncommitted at the deadline. The copyset
/// members that have not stored it are then avoided for a while.
bool Spread::gives_up_waiting(Instant now, std::span<const Candidate> candidates,
                              LogPosition commit, LogPosition end) {
    if (commit == end) {
        deadline_ = kNever;
        return false;
    }
    const bool is_waiting = deadline_ != kNever && commit < awaited_;
    if (is_waiting && now < deadline_) return false;
    if (is_waiting) {
        for (const Candidate& candidate : candidates) {
            if (!has(candidate.node) || candidate.stored >= awaited_) continue;
            avoided_until_[candidate.node] = now + options_.avoidance;
        }
    }
    patience_ = is_waiting ? std::min(patience_ * 2, options_.patience * kPatienceGrowth)
                           : options_.patience;
    awaited_ = end;
    deadline_ = now + patience_;
    return is_waiting;
}

bool Spread::look(Instant now, const Configuration& configuration,
                  std::span<const Candidate> candidates, LogPosition commit, LogPosition end,
                  Random& random) {
    const bool is_overdue = gives_up_waiting(now, candidates, commit, end);
    const bool is_broken = std::ranges::any_of(candidates, [&](const Candidate& candidate) {
        return has(candidate.node) && !candidate.is_live;
    });
    const bool is_done = sent_bytes_ >= options_.stretch_bytes;
    if (!copyset_.empty() && !is_overdue && !is_broken && !is_done) return false;
    const std::vector<NodeId> before = copyset_;
    choose(now, configuration, candidates, is_done, random);
    sent_bytes_ = 0;
    settled_ = commit;
    return before != copyset_;
}

/// Chooses the replicas that store the next records, preferring nodes that are alive, were not slow
/// recently and do not lag. Among them the leader is first, since it has the records anyway, then
/// the current members unless `is_fresh`.
void Spread::choose(Instant now, const Configuration& configuration,
                    std::span<const Candidate> candidates, bool is_fresh, Random& random) {
    const auto rank = [&](const Candidate& candidate) {
        const auto avoided = avoided_until_.find(candidate.node);
        const bool is_avoided = avoided != avoided_until_.end() && now < avoided->second;
        const bool lags = !candidate.is_leader && candidate.stored < settled_;
        const bool is_kept = candidate.is_leader || (!is_fresh && has(candidate.node));
        return std::tuple(!candidate.is_live, is_avoided, lags, !candidate.is_leader, !is_kept,
                          random.below(UINT64_MAX), candidate.node);
    };
    std::vector<std::invoke_result_t<decltype(rank), const Candidate&>> order;
    order.reserve(candidates.size());
    for (const Candidate& candidate : candidates) order.push_back(rank(candidate));
    std::ranges::sort(order);
    std::vector<NodeId> chosen;
    for (const auto& ranked : order) {
        const NodeId node = std::get<NodeId>(ranked);
        if (lacks(configuration.voters, chosen, node) ||
            lacks(configuration.outgoing, chosen, node)) {
            chosen.push_back(node);
        }
    }
    std::ranges::sort(chosen);
    DLOG_ASSERT(count_in(configuration.voters, chosen) >= configuration.voters.write_quorum);
    copyset_ = std::move(chosen);
}

}  // namespace dlog::consensus::raft
