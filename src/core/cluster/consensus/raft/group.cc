#include "consensus/raft/group.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

Group::Group(NodeId self, GroupOptions options, Recovered recovered, Random random)
    : self_(self),
      options_(options),
      random_(random),
      rescue_(recovered.rescue),
      ballot_(recovered.ballot),
      history_(std::move(recovered.history)),
      persisted_(history_.end()),
      commit_(recovered.commit),
      silent_until_(recovered.silent_until),
      yields_until_(recovered.yields_until),
      verified_(recovered.commit) {
    DLOG_ASSERT(history_.start() <= commit_ && history_.contains(commit_), commit_.term,
                commit_.end);
    // The last log entry may have a later term than the persisted term and vote.
    if (ballot_.term < history_.end().term) ballot_ = {.term = history_.end().term, .vote = {}};
    const bool is_alone = history_.configuration().nodes().size() == 1;
    const bool has_lost_disk = !recovered.refills_among.voters.empty();
    if (has_lost_disk || recovered.is_newcomer) {
        refill_ = Refill{.among = std::move(recovered.refills_among),
                         .is_following = !has_lost_disk,
                         .is_newcomer = recovered.is_newcomer};
    }
    if (recovered.is_suspect) suspect_log();
    if (recovered.spreads_records) spread_.emplace(options_.spread);
    set_election_deadline(recovered.started_at, is_alone ? Duration{} : options_.election_stagger);
}

Effects Group::step(Instant now, const Peers& peers, const Input& input) {
    Step step{.now = now, .peers = peers, .effects = {}};
    const LogPosition commit = commit_;
    std::visit([&](const auto& one) { on(step, one); }, input);
    finish_refill(step);
    choose_copyset(step);
    const bool may_go_back = answers_from_memory_ || std::holds_alternative<Lost>(input);
    DLOG_ASSERT(commit <= commit_ || (may_go_back && role_ != Role::kLeader), commit.end,
                commit_.end);
    DLOG_ASSERT(commit_ <= history_.end(), commit_.end, history_.end().end);
    DLOG_ASSERT(role_ != Role::kLeader || history_.end().term == ballot_.term, ballot_.term);
    for (Outgoing& outgoing : step.effects.messages) {
        std::visit([this](auto& message) { message.rescue = rescue_; }, outgoing.message);
    }
    return std::move(step.effects);
}

Instant Group::next_deadline() const {
    if (role_ != Role::kLeader) return election_deadline_;
    Instant next = std::min(handover_deadline_, activation_deadline_);
    if (spread_) next = std::min(next, spread_->deadline());
    for (const auto& [node, follower] : followers_) next = std::min(next, follower.deadline());
    return next;
}

void Group::on(Step& step, const Tick& /*tick*/) {
    if (role_ != Role::kLeader) {
        if (!may_vote() && !is_asking_for_terms()) election_deadline_ = kNever;
        if (election_deadline_ > step.now) return;
        return is_asking_for_terms() ? request_terms(step) : request_pre_votes(step);
    }
    for (auto& [node, follower] : followers_) {
        if (follower.deadline() <= step.now) probe_again(step, node);
    }
    if (handover_deadline_ <= step.now) {
        // The leadership transfer timed out. If TimeoutNow was sent, its target may still campaign
        // at any time, so this leader must start a new term to prevent that.
        const bool may_stand = is_handover_sent_;
        handover_to_.reset();
        handover_deadline_ = kNever;
        if (may_stand) return stand(step, true);
        finish_change(step);
    }
    check_support(step);
}

void Group::on(Step& step, const PeerChanged& changed) {
    if (role_ == Role::kLeader) {
        const auto follower = followers_.find(changed.peer);
        if (follower != followers_.end() &&
            follower->second.support() != step.peers.of(changed.peer).granted) {
            on(step, LinkReset{.peer = changed.peer});
        }
        check_support(step);
        // Try to finish a pending membership change now: without client writes, no later event
        // would.
        if (role_ == Role::kLeader) finish_change(step);
        return;
    }
    const PeerState& peer = step.peers.of(changed.peer);
    if (leader_ != changed.peer) return;
    if (peer.is_supported && leader_incarnation_ == 0) {
        leader_incarnation_ = peer.incarnation;
        election_deadline_ = kNever;
    }
    if (peer.is_supported && peer.incarnation == leader_incarnation_) return;
    leader_.reset();
    const Duration head_start{step.now < yields_until_ ? options_.election_stagger.ns * 3 / 2 : 0};
    set_election_deadline(step.now + head_start, options_.election_stagger);
}

void Group::on(Step& step, const LinkReset& reset) {
    const auto follower = followers_.find(reset.peer);
    if (role_ != Role::kLeader || follower == followers_.end()) return;
    if (follower->second.state() != Progress::State::kInstall) probe_again(step, reset.peer);
}

void Group::on(Step& step, const Received& received) {
    if (received.from == self_ || rescue_of(received.message) != rescue_) return;
    std::visit([&](const auto& message) { receive(step, received.from, message); },
               received.message);
}

void Group::on(Step& step, const BallotPersisted& persisted) {
    if (persisted.ballot != ballot_ || is_ballot_persisted_) return;
    is_ballot_persisted_ = true;
    if (refill_ && refill_->is_newcomer) return begin_voting(step);
    DLOG_ASSERT(ballot_.vote.has_value(), ballot_.term);
    if (*ballot_.vote != self_) {
        step.send(*ballot_.vote, grant(ballot_.term, false));
        return;
    }
    if (role_ != Role::kCandidate) return;
    const VoteRequest request{
        .term = ballot_.term, .log_end = history_.end(), .is_handover = is_handover_};
    for (const NodeId node : history_.configuration().nodes()) {
        if (node != self_) step.send(node, request);
    }
    count_vote(step, self_, grant(ballot_.term, false));
}

void Group::on(Step& step, const Persisted& persisted) {
    // Ignore the confirmation of a write whose records have since been truncated.
    if (!history_.contains(persisted.position)) return;
    persisted_ = std::max(persisted_, persisted.position);
    if (role_ == Role::kLeader) {
        advance_commit(step);
    } else if (leader_) {
        answer(step);
    }
}

void Group::on(Step& step, const Installed& installed) {
    if (!is_installing_ || installed.start != history_.start()) return;
    is_installing_ = false;
    on(step, Persisted{.position = installed.start});
}

void Group::on(Step& step, const Lost& lost) {
    DLOG_ASSERT(history_.contains(lost.end), lost.end.term, lost.end.end);
    DLOG_ASSERT(!is_installing_);
    // Stop leading or campaigning: the votes for this replica were granted for a log that it no
    // longer has.
    if (role_ == Role::kLeader) {
        resign(step, ballot_.term);
    } else if (role_ != Role::kFollower) {
        become_follower(step, ballot_.term, {});
    }
    const bool has_answered = persisted_ > lost.end;
    history_.truncate(lost.end);
    persisted_ = std::min(persisted_, lost.end);
    verified_ = std::min(verified_, lost.end);
    commit_ = std::min(commit_, lost.end);
    if (!answers_from_memory_ || !has_answered) return;
    suspect_log();
    if (!leader_) return set_election_deadline(step.now, options_.election_stagger);
    answer(step);
}

/// Resigns leadership after a record proved unreadable, so that a replica that can read it may
/// lead. The record stays in this log, because an acknowledged record must not be forgotten.
void Group::on(Step& step, const Unreadable& /*unreadable*/) {
    if (role_ != Role::kLeader) return;
    resign(step, ballot_.term);
    election_deadline_ = step.now + options_.election_retry * kElectionPatience;
}

void Group::on(Step& /*step*/, const Trimmed& trimmed) {
    DLOG_ASSERT(trimmed.start <= commit_.end, trimmed.start, commit_.end);
    history_.trim(std::max(trimmed.start, history_.start().end));
}

}  // namespace dlog::consensus::raft
