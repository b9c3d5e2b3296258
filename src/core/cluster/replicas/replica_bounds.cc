// Offsets that are piggybacked on Raft messages and ignored by the state machine: the log start
// offset and the offset up to which the log may be compacted.

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "consensus/quorum/quorums.h"
#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "port/spawn.h"
#include "replicas/replica.h"

namespace dlog::replicas {

namespace raft = consensus::raft;

void Replica::add_bounds(raft::Message& message) const {
    const Offset start = partition_->log_start_offset();
    if (auto* reply = std::get_if<raft::AppendReply>(&message)) {
        reply->log_start = start;
        reply->synced = synced_by(services_.self);
    } else if (auto* append = std::get_if<raft::Append>(&message)) {
        append->log_start = start;
        append->held_by_all = held_by_all();
        append->synced_by_quorum = synced_by_quorum_;
        append->purged_end = partition_->commit_times().purged_end();
    }
}

/// Batches from before `purged_end` may only continue a copy of the same state of the same log.
/// Other records may be ones whose tombstone or end marker would never arrive.
void Replica::check_purged_end(const raft::Append& append) {
    const raft::History& history = group_.history();
    if (append.term < group_.term() || !history.contains(append.previous)) return;
    const std::pair source(append.term, append.purged_end);
    if (history.end().end == history.start().end) copied_from_ = source;
    const Offset end = std::min(append.purged_end, append.end.end);
    if (end <= append.previous.end || history.contains({append.term_at(end - 1), end})) return;
    if (copied_from_ == source) return partition_->commit_times().purged(append.purged_end);
    is_outdated_ = true;
    services_.listener.leadership_changed(partition_);
}

/// An offset is meaningless for a diverged log. A follower therefore accepts offsets only from its
/// leader, and a leader only from its followers.
void Replica::receive_bounds(const raft::Received& received) {
    if (heard_in_ != group_.term()) {
        heard_in_ = group_.term();
        starts_.clear();
        syncs_.clear();
        latest_start_ = {};
        held_by_all_ = {};
    }
    if (const auto* append = std::get_if<raft::Append>(&received.message)) {
        if (append->term == heard_in_ && group_.leader() == received.from) {
            hear_leader(*append);
            hear_leader_times(*append);
        }
    } else if (const auto* reply = std::get_if<raft::AppendReply>(&received.message)) {
        const bool follows = group_.role() == raft::Role::kLeader && reply->term == heard_in_ &&
                             reply->is_accepted && group_.history().contains(reply->received);
        if (follows) hear_follower(received.from, *reply);
        if (follows) hear_follower_times(received.from, *reply);
    } else if (const auto* vote = std::get_if<raft::VoteReply>(&received.message)) {
        partition_->commit_times().clock().observe(vote->clock);
    }
}

void Replica::hear_leader(const raft::Append& append) {
    latest_start_ = std::max(latest_start_, append.log_start);
    held_by_all_ = append.held_by_all;
    // Trust the fsynced offset only up to `previous`: beyond it, this log may still have records
    // that the leader has lost.
    if (!applied_.contains(append.previous)) return;
    synced_by_quorum_ =
        std::max(synced_by_quorum_, std::min(append.synced_by_quorum, append.previous.end));
}

void Replica::hear_follower(NodeId from, const raft::AppendReply& reply) {
    latest_start_ = std::max(latest_start_, reply.log_start);
    const bool is_news = std::exchange(starts_[from], reply.log_start) != reply.log_start;
    if (is_news) partition_->progress().notify_all();
    if (reply.synced == Offset{} || reply.persisted.term != heard_in_) return;
    syncs_[from] = std::min(reply.synced, reply.persisted.end);
    count_syncs();
}

// The log start offset. Only leaders advance it, for DeleteRecords and retention. A replica adopts
// any higher one that it learns of, even a new leader that has not committed anything yet.

Offset Replica::start_of_quorum() const {
    return consensus::reached_by_quorum(group_.history().configuration(), [this](NodeId node) {
        if (node == services_.self) return partition_->log_start_offset();
        const auto start = starts_.find(node);
        return start == starts_.end() ? Offset{} : start->second;
    });
}

void Replica::follow_start() {
    const bool is_behind =
        partition_->log_start_offset() < std::min(latest_start_, partition_->high_watermark());
    if (!is_behind || is_moving_start_) return;
    is_moving_start_ = true;
    services_.ports.spawn.spawn(move_start(shared_from_this()));
}

port::Task<void> Replica::move_start(std::shared_ptr<Replica> self) {
    const port::Gate::Hold hold = self->work_.enter();
    const Offset start = std::min(self->latest_start_, self->partition_->high_watermark());
    const auto moved = co_await self->partition_->delete_records(start);
    port::Clock& clock = self->services_.ports.clock;
    if (!moved && !co_await self->closing_.pause_for(clock, kDiskRetry)) co_return;
    self->is_moving_start_ = false;
    // Report Persisted to the state machine again: that triggers a reply, which carries the new
    // start offset to the leader.
    if (moved) self->feed(raft::Persisted{.position = self->stored_});
    self->follow_start();
}

// The functions below compute the offset up to which the log may be compacted.

Offset Replica::held_by_all() const {
    if (group_.role() != raft::Role::kLeader) return held_by_all_;
    Offset least = tells_syncs() ? synced_by(services_.self) : stored_.end;
    for (const auto& [node, follower] : group_.followers()) {
        least = std::min(least, tells_syncs() ? synced_by(node) : follower.match().end);
    }
    return least;
}

/// Returns true if this replica reports its fsynced offset. Only logs that acknowledge before fsync
/// need to.
bool Replica::tells_syncs() const {
    return partition_->config().write_caching;
}

/// Returns the offset up to which `node` has fsynced the leader's log, as reported in this term.
Offset Replica::synced_by(NodeId node) const {
    if (node == services_.self) {
        return tells_syncs() ? std::min(partition_->synced_offset(), stable_end()) : Offset{};
    }
    const auto synced = syncs_.find(node);
    return heard_in_ != group_.term() || synced == syncs_.end() ? Offset{} : synced->second;
}

/// Applies Raft's commit rule to fsyncs: only a position in the leader's own term counts (Ongaro's
/// dissertation, §3.6.2).
void Replica::count_syncs() {
    if (group_.role() != raft::Role::kLeader || !tells_syncs()) return;
    const Offset reached = consensus::reached_by_quorum(
        group_.history().configuration(), [this](NodeId node) { return synced_by(node); });
    if (reached < applied_.start().end) return;
    const raft::LogPosition synced = applied_to(reached);
    if (synced.term != group_.term() || synced.end <= synced_by_quorum_) return;
    synced_by_quorum_ = synced.end;
    feed(raft::Remind{});
    partition_->progress().notify_all();
}

}  // namespace dlog::replicas
