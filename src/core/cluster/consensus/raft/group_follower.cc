/// The follower side of log replication (Raft dissertation §3.5, §3.6).
#include <algorithm>

#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

namespace {

/// Validates an Append from a peer: its positions and epochs must be consistent.
bool is_well_formed(const Append& append) {
    LogPosition at = append.previous;
    for (const Epoch& epoch : append.epochs) {
        if (epoch.term <= at.term || epoch.start < at.end) return false;
        if (!consensus::is_valid(epoch.configuration)) return false;
        at = {epoch.term, epoch.start};
    }
    return append.end.term == at.term && at.end <= append.end.end && append.end.term <= append.term;
}

}  // namespace

bool Group::follow(Step& step, NodeId from, LeaderEpoch term) {
    if (is_asking_for_terms()) return false;
    if (term < ballot_.term) {
        step.send(from, AppendReply{.term = ballot_.term});
        return false;
    }
    // A term has at most one leader (§3.4), so a second one violates the protocol.
    if (term == ballot_.term && leader_ && *leader_ != from) return false;
    if (term == ballot_.term && role_ == Role::kLeader) return false;
    const bool is_known = term == ballot_.term && leader_ == from;
    if (!is_known || role_ != Role::kFollower) become_follower(step, term, from);
    return !is_installing_;
}

/// Returns the position up to which every leader's log matches this one. That is the commit
/// position (§3.6.3), or the log start if replicas acknowledge before fsync.
LogPosition Group::shared_end() const {
    return answers_from_memory_ ? history_.start() : commit_;
}

void Group::answer(Step& step, std::uint64_t question) {
    DLOG_ASSERT(leader_ && *leader_ != self_, self_);
    const PeerState& leader = step.peers.of(*leader_);
    step.send(*leader_, AppendReply{.term = ballot_.term,
                                    .is_accepted = true,
                                    .question = question,
                                    .received = verified_,
                                    .persisted = std::min(persisted_, verified_),
                                    .support = leader.is_supported ? leader.support : 0,
                                    .is_refilling = is_refilling()});
}

void Group::reject(Step& step, const Append& append) {
    DLOG_ASSERT(leader_ && !history_.contains(append.previous), append.previous.end);
    step.send(*leader_, AppendReply{.term = ballot_.term,
                                    .question = append.question,
                                    .refused = append.previous,
                                    .received = history_.nearest(append.previous),
                                    .is_refilling = is_refilling()});
}

void Group::receive(Step& step, NodeId from, const Append& append) {
    if (!is_well_formed(append) || !follow(step, from, append.term)) return;
    if (append.previous > shared_end() && !history_.contains(append.previous)) {
        return reject(step, append);
    }
    const bool is_news = append.end > shared_end() && !history_.contains(append.end);
    if (is_news && !take_entries(step, append)) return;
    verified_ = std::max({verified_, shared_end(), std::min(append.end, history_.end())});
    if (refill_) refill_->told = std::max(refill_->told, append.commit);
    const LogPosition commit = std::min(append.commit, verified_);
    if (commit > commit_ && history_.contains(commit)) commit_ = commit;
    const bool is_asked = append.question != 0 || append.previous != append.end;
    if (!is_news && is_asked) answer(step, append.question);
}

/// Returns false if the logs diverge before this log's start, where nothing can be truncated. That
/// happens only if a majority has lost acknowledged records.
bool Group::take_entries(Step& step, const Append& append) {
    DLOG_ASSERT(role_ == Role::kFollower, ballot_.term);
    // Find the greatest position that both logs contain.
    LogPosition keep = std::max(append.previous, shared_end());
    LogPosition at = append.previous;
    for (std::size_t i = 0; i <= append.epochs.size(); ++i) {
        const bool is_last = i == append.epochs.size();
        const Offset end = is_last ? append.end.end : append.epochs[i].start;
        if (history_.contains(at)) keep = std::max(keep, history_.nearest({at.term, end}));
        if (!is_last) at = {append.epochs[i].term, append.epochs[i].start};
    }
    DLOG_ASSERT(shared_end() <= keep && history_.contains(keep), shared_end().end, keep.end);
    const bool is_apart = std::ranges::any_of(append.epochs, [&](const Epoch& epoch) {
        return epoch.term > keep.term && epoch.start < keep.end;
    });
    if (is_apart) return false;
    history_.truncate(keep);
    commit_ = std::min(commit_, keep);
    persisted_ = std::min(persisted_, keep);
    verified_ = std::min(verified_, keep);
    WriteLog write{.keep = keep, .epochs = {}, .from = keep.end, .end = append.end};
    for (const Epoch& epoch : append.epochs) {
        if (epoch.term <= keep.term) continue;
        history_.extend(epoch.start);
        history_.begin_epoch(epoch);
        write.epochs.push_back(epoch);
    }
    history_.extend(append.end.end);
    DLOG_ASSERT(history_.end() == append.end, history_.end().end, append.end.end);
    step.write(std::move(write));
    return true;
}

void Group::receive(Step& step, NodeId from, const Install& install) {
    if (!consensus::is_valid(install.configuration) || !follow(step, from, install.term)) return;
    // Ignore a late Install (log reset) for data that has since arrived: the reset would drop
    // acknowledged records.
    if (install.start <= shared_end() || history_.contains(install.start)) return answer(step);
    history_ = History(Epoch{.term = install.start.term,
                             .start = install.start.end,
                             .configuration = install.configuration});
    persisted_ = {};
    commit_ = verified_ = history_.start();
    is_installing_ = true;
    step.effects.install = install;
}

}  // namespace dlog::consensus::raft
