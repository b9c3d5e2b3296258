// Timestamps that are piggybacked on Raft messages and ignored by the state machine
// (docs/decisions/0040-commit-timestamps.md):
//
// 1. A vote carries the voter's clock and the lease ceilings that it has granted for this
//    partition, and the candidate raises its clock above them. The first Append of its term passes
//    that time on.
// 2. A leader requests a lease ceiling when a read needs one. A follower grants it once it is
//    stored, in a response of the leader's term, which precedes any vote for a successor. Every
//    election quorum intersects the write quorum that granted it.
// 3. A follower with gaps in its commit index names the first, and the leader sends its entries.
// 4. If the write quorum is all voters, a leader serves provisional cuts without a lease ceiling
//    (snapshots/coverage.h). A successor commits nothing until every voter has responded, and
//    those responses carry the clocks, so it knows which cuts it must not repeat.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <variant>

#include "consensus/quorum/quorums.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "port/spawn.h"
#include "replicas/replica.h"

namespace dlog::replicas {

namespace raft = consensus::raft;

namespace {

bool needs_all(const consensus::Voters& voters) {
    return !voters.empty() && voters.write_quorum == voters.members.size();
}

bool needs_all(const consensus::Configuration& configuration) {
    return needs_all(configuration.voters) || needs_all(configuration.outgoing);
}

}  // namespace

TermTimes& Replica::term_times() {
    if (times_.term != group_.term()) times_ = {.term = group_.term()};
    return times_;
}

void Replica::add_times(NodeId to, raft::Message& message) {
    const partition::CommitTimes& commits = partition_->commit_times();
    const partition::HybridClock& clock = commits.clock();
    TermTimes& times = term_times();
    if (auto* append = std::get_if<raft::Append>(&message)) {
        if (!append->epochs.empty()) append->clock = clock.bound_of(partition_->key());
        if (times.requested > HybridTime{} && times.granted[to] < times.requested) {
            append->lease_ceiling = times.requested;
        }
        const auto refill = times.refills.find(to);
        if (refill == times.refills.end() || refill->second.empty()) return;
        append->refill = std::move(refill->second);
        times.refills.erase(refill);
    } else if (auto* reply = std::get_if<raft::AppendReply>(&message)) {
        // The clock is a valid grant too, because a vote carries it.
        const bool tells_clock =
            group_.commit().term != group_.term() && needs_all(group_.history().configuration());
        const HybridTime granted =
            std::max(times.promised, tells_clock ? clock.last() : HybridTime{});
        reply->lease_ceiling = std::min(granted, clock.stored().ceiling);
        reply->refill_start = commits.index().refill_start().value_or(kNoOffset);
    } else if (auto* vote = std::get_if<raft::VoteReply>(&message)) {
        if (vote->is_granted && !vote->is_pre_vote) vote->clock = clock.bound_of(partition_->key());
    }
}

void Replica::hear_leader_times(const raft::Append& append) {
    partition::CommitTimes& commits = partition_->commit_times();
    if (append.clock > HybridTime{}) commits.clock().observe(append.clock);
    if (append.lease_ceiling > HybridTime{}) {
        commits.clock().promise(partition_->key(), append.lease_ceiling);
        TermTimes& times = term_times();
        times.promised = std::max(times.promised, append.lease_ceiling);
        if (!std::exchange(is_granting_, true)) {
            services_.ports.spawn.spawn(grant_lease_ceiling(shared_from_this()));
        }
    }
    // Up to `previous`, this log has the same batches as the leader's.
    const bool is_match = changes_.empty() && applied_.contains(append.previous);
    if (append.refill.empty() || !is_match) return;
    // The response to Persisted requests the next part.
    if (commits.refill(as_bytes(append.refill), append.previous.end)) {
        feed(raft::Persisted{.position = stored_});
    }
}

port::Task<void> Replica::grant_lease_ceiling(std::shared_ptr<Replica> self) {
    const port::Gate::Hold hold = self->work_.enter();
    partition::HybridClock& clock = self->partition_->commit_times().clock();
    do {
        if (!co_await clock.cover({.ceiling = self->times_.promised})) {
            (void)co_await self->closing_.pause_for(self->services_.ports.clock, kDiskRetry);
        }
    } while (self->times_.promised > clock.stored().ceiling && !self->closing_.is_raised());
    self->is_granting_ = false;
    if (self->group_.role() != raft::Role::kFollower) co_return;
    self->feed(raft::Persisted{.position = self->stored_});
}

void Replica::hear_follower_times(NodeId from, const raft::AppendReply& reply) {
    if (needs_all(group_.history().configuration()) &&
        std::ranges::count(term_times().heard, from) == 0) {
        times_.heard.push_back(from);
        fence_provisional_cuts(
            std::max(reply.lease_ceiling, partition_->commit_times().clock().last()));
    }
    if (reply.lease_ceiling > HybridTime{}) {
        HybridTime& granted = term_times().granted[from];
        if (reply.lease_ceiling > granted) {
            granted = reply.lease_ceiling;
            partition_->progress().notify_all();
        }
    }
    if (reply.refill_start == kNoOffset || reply.refill_start >= reply.received.end) return;
    // An empty refill means that its entries are being read.
    if (!partition_->leadership().is_here || !term_times().refills.try_emplace(from).second) return;
    services_.ports.spawn.spawn(
        load_refill(shared_from_this(), from, reply.refill_start, reply.received.end));
}

port::Task<void> Replica::load_refill(std::shared_ptr<Replica> self, NodeId to, Offset from,
                                      Offset end) {
    const port::Gate::Hold hold = self->work_.enter();
    const LeaderEpoch term = self->group_.term();
    std::string entries = co_await self->partition_->commit_times().read_entries(from, end, true);
    if (self->group_.term() != term || self->group_.role() != raft::Role::kLeader) co_return;
    self->term_times().refills[to] = std::move(entries);
    self->feed(raft::Remind{});
}

HybridTime Replica::lease_ceiling() const {
    if (group_.role() != raft::Role::kLeader) return {};
    return consensus::reached_by_quorum(group_.history().configuration(), [this](NodeId node) {
        // The leader's own vote carries its clock, which each read raises and stores.
        if (node == services_.self) return kHybridTimeMax;
        const auto granted = times_.granted.find(node);
        const bool is_known = times_.term == group_.term() && granted != times_.granted.end();
        return is_known ? granted->second : HybridTime{};
    });
}

void Replica::extend_lease_ceiling(HybridTime time) {
    if (group_.role() != raft::Role::kLeader) return;
    TermTimes& times = term_times();
    const HybridTime wanted = partition_->commit_times().clock().lease_ceiling_for(time);
    const HybridTime granted = lease_ceiling();
    // Renew when half of the margin is used, so that continuous reads never wait.
    const bool is_due = std::max(times.requested, granted) < time + wanted.since(time) / 2;
    if (is_due) times.requested = wanted;
    // No timer repeats a request whose response is lost, so each read that must wait does.
    if (!is_due && time <= granted) return;
    feed(raft::Remind{});
}

bool Replica::needs_one_of(std::span<const std::int32_t> nodes) const {
    const consensus::Configuration& configuration = group_.history().configuration();
    return std::ranges::any_of(nodes, [&](std::int32_t id) {
        const auto is_needed = [id](const consensus::Voters& voters) {
            return needs_all(voters) && voters.find(NodeId(id)) != nullptr;
        };
        return NodeId(id) != services_.self &&
               (is_needed(configuration.voters) || is_needed(configuration.outgoing));
    });
}

void Replica::fence_provisional_cuts(HybridTime time) {
    if (time == HybridTime{}) return;
    TermTimes& times = term_times();
    times.fenced = std::max(times.fenced, time);
    // New snapshots must be later, even in an idle cluster.
    partition_->commit_times().clock().observe(time + 1);
}

void Replica::note_provisional_cut(HybridTime time) {
    TermTimes& times = term_times();
    times.provisional = std::max(times.provisional, time);
    times.provisional_end = partition_->high_watermark();
}

bool Replica::repeats_provisional_cut(HybridTime time) {
    TermTimes& times = term_times();
    if (times.provisional_end != partition_->high_watermark()) {
        fence_provisional_cuts(std::exchange(times.provisional, {}));
    }
    return time > times.fenced;
}

}  // namespace dlog::replicas
