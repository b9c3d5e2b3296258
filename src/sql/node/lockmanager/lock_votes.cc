#include "lockmanager/lock_votes.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::lockmanager {

using contract::Lock;

std::optional<LockVote> LockVotes::vote(std::int64_t run, std::int64_t round,
                                        std::span<const Lock> claims, Instant now) {
    expire(now);
    if (leases_.contains(run) && leases_.at(run).round >= round) return std::nullopt;
    leases_[run] = {.round = round, .end = now + kLease};
    LockVote vote;
    vote.is_mature = now - start_ >= kLease;
    vote.refused = table_.replace_claims(run, claims);
    return vote;
}

void LockVotes::expire(Instant now) {
    std::erase_if(leases_, [&](const auto& lease) {
        if (now < lease.second.end) return false;
        table_.replace_claims(lease.first, {});
        return true;
    });
}

std::vector<Lock> LockVotes::begin_round(Instant now) {
    claimed_ = table_.held();
    round_start_ = now;
    // The other nodes drop every lock that this round does not claim.
    std::erase_if(
        won_, [&](const auto& won) { return !std::ranges::binary_search(claimed_, won.first); });
    return claimed_;
}

void LockVotes::end_round(std::span<const LockVote> votes, std::size_t node_count) {
    DLOG_ASSERT(votes.size() < node_count, votes.size(), node_count);
    rejected_.clear();
    for (std::size_t i = 0; i < claimed_.size(); ++i) {
        std::size_t accepted = 1;
        std::size_t by_mature = round_start_ - start_ >= kLease ? 1 : 0;
        for (const LockVote& vote : votes) {
            if (std::ranges::binary_search(vote.refused, static_cast<std::int32_t>(i))) continue;
            ++accepted;
            if (vote.is_mature) ++by_mature;
        }
        const std::size_t counted = won_.contains(claimed_[i]) ? accepted : by_mature;
        if (accepted == node_count || counted > node_count / 2) {
            won_[claimed_[i]] = round_start_;
        } else if (accepted <= votes.size()) {
            rejected_.push_back(claimed_[i]);
        }
    }
}

LockVotes::Standing LockVotes::standing(const Lock& lock) const {
    if (won_.contains(lock)) return Standing::kWon;
    return std::ranges::binary_search(rejected_, lock) ? Standing::kRefused : Standing::kUndecided;
}

std::vector<Lock> LockVotes::take_lost(Instant now) {
    std::vector<Lock> lost;
    std::erase_if(won_, [&](const auto& won) {
        if (now - won.second < kValid) return false;
        lost.push_back(won.first);
        return true;
    });
    return lost;
}

}  // namespace dlog::lockmanager
