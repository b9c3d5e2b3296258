/// Leader election and voting (Raft dissertation §3.4, §3.6.1, §9.6).
#include <algorithm>

#include "consensus/quorum/quorums.h"
#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

bool Group::may_vote() const {
    return keeps_vote() && history_.configuration().find(self_) != nullptr;
}

VoteReply Group::grant(LeaderEpoch term, bool is_pre_vote) const {
    DLOG_ASSERT(keeps_vote(), term);
    return {
        .term = term, .is_pre_vote = is_pre_vote, .is_granted = true, .is_suspect = is_suspect()};
}

bool Group::is_bound_to_leader(const Step& step) const {
    if (role_ == Role::kLeader) return step.now < lease_until(step.peers);
    return leader_ && step.peers.of(*leader_).is_supported;
}

LeaderEpoch Group::next_term() const {
    const Configuration& configuration = history_.configuration();
    const Voter* self = configuration.find(self_);
    DLOG_ASSERT(self != nullptr, self_);
    LeaderEpoch term = ballot_.term + 1;
    if (history_.end().term != kNoEpoch && options_.clock_term != kNoEpoch) {
        const bool is_far_ahead = term > options_.clock_term + kClockMarginS;
        term = is_far_ahead ? term + options_.restart_skip : std::max(term, options_.clock_term);
    }
    const bool is_shared =
        configuration.voters.may_elect_disjoint() ||
        (configuration.is_joint() && configuration.outgoing.may_elect_disjoint());
    if (!is_shared) return term;
    const std::int32_t ahead = (self->slot - term.value % kSlots + kSlots) % kSlots;
    return term + ahead;
}

void Group::set_election_deadline(Instant now, Duration within) {
    if (!may_vote() && !is_asking_for_terms()) {
        election_deadline_ = kNever;
        return;
    }
    election_deadline_ = std::max(now, silent_until_) + Duration{random_.between(0, within.ns)};
}

void Group::set_retry_deadline(Instant now) {
    const Duration wait{random_.between(0, options_.election_retry.ns)};
    election_deadline_ = now + options_.election_retry + wait;
}

void Group::become_follower(Step& step, LeaderEpoch term, std::optional<NodeId> leader) {
    DLOG_ASSERT(ballot_.term <= term, ballot_.term, term);
    if (ballot_.term < term) {
        // A term without a vote need not be persisted: any entry accepted in that term records it.
        ballot_ = {.term = term, .vote = {}};
        is_ballot_persisted_ = true;
    }
    role_ = Role::kFollower;
    leader_ = leader;
    if (leader) options_.clock_term = kNoEpoch;
    verified_ = shared_end();
    followers_.clear();
    handover_to_.reset();
    is_handover_sent_ = false;
    handover_deadline_ = kNever;
    change_.reset();
    leader_incarnation_ = 0;
    if (leader && step.peers.of(*leader).is_supported) {
        leader_incarnation_ = step.peers.of(*leader).incarnation;
        election_deadline_ = kNever;
    } else {
        set_election_deadline(step.now, options_.election_retry * 2);
    }
}

void Group::request_pre_votes(Step& step) {
    role_ = Role::kPreCandidate;
    leader_.reset();
    votes_ = {};
    set_retry_deadline(step.now);
    const VoteRequest request{.term = next_term(), .log_end = history_.end(), .is_pre_vote = true};
    for (const NodeId node : history_.configuration().nodes()) {
        if (node != self_) step.send(node, request);
    }
    count_vote(step, self_, grant(request.term, true));
}

void Group::stand(Step& step, bool is_handover) {
    const std::optional<Configuration> change = change_;
    become_follower(step, next_term(), {});
    options_.clock_term = kNoEpoch;
    change_ = change;
    role_ = Role::kCandidate;
    is_handover_ = is_handover;
    ballot_.vote = self_;
    is_ballot_persisted_ = false;
    DLOG_ASSERT(!step.effects.ballot, ballot_.term);
    step.effects.ballot = ballot_;
    votes_ = {};
    set_retry_deadline(step.now);
}

void Group::count_vote(Step& step, NodeId from, const VoteReply& vote) {
    DLOG_ASSERT(vote.is_granted || vote.is_suspect, from);
    if (std::ranges::count(votes_.responded, from) > 0) return;
    votes_.responded.push_back(from);
    if (vote.is_granted) votes_.granted.push_back(from);
    if (!vote.is_suspect) votes_.intact.push_back(from);
    if (!is_elected(history_.configuration(), votes_)) return;
    if (role_ == Role::kPreCandidate) {
        stand(step, false);
    } else {
        become_leader(step);
    }
}

void Group::become_leader(Step& step) {
    DLOG_ASSERT(role_ == Role::kCandidate && is_ballot_persisted_, ballot_.term);
    role_ = Role::kLeader;
    leader_ = self_;
    activation_deadline_ = step.now + options_.activation;
    is_handover_sent_ = false;
    const LogPosition before = history_.end();
    history_.begin_epoch({.term = ballot_.term,
                          .start = before.end,
                          .configuration = change_ ? *change_ : history_.configuration()});
    change_.reset();
    step.write({.keep = before,
                .epochs = {history_.epochs().back()},
                .from = before.end,
                .end = history_.end()});
    followers_.clear();
    if (spread_) spread_->begin();
    set_followers(before);
    send_to_all(step);
}

void Group::receive(Step& step, NodeId from, const VoteRequest& request) {
    if (!keeps_vote()) {
        // A vote request suggests that the leader has resigned. This replica is being rebuilt from
        // that leader, so contact it to find out.
        if (leader_ && leader_ != self_) answer(step);
        return abstain(step, from, request);
    }
    const bool is_behind = request.term < ballot_.term || request.log_end < history_.end() ||
                           (request.is_pre_vote && request.term == ballot_.term);
    const bool is_bound =
        step.now < silent_until_ || (!request.is_handover && is_bound_to_leader(step));
    // This replica has promised its leader not to vote, so contact the leader. If it no longer
    // leads, it replies with Resigned, which releases the promise.
    if (is_bound && leader_ && leader_ != self_) answer(step);
    if (request.is_pre_vote) {
        const VoteReply refusal{.term = ballot_.term, .is_pre_vote = true};
        return step.send(from, is_behind || is_bound ? refusal : grant(request.term, true));
    }
    if (!is_bound && ballot_.term < request.term) become_follower(step, request.term, {});
    const bool is_free = !ballot_.vote || *ballot_.vote == from;
    if (is_behind || is_bound || ballot_.term != request.term || !is_free || leader_) {
        step.send(from, VoteReply{.term = ballot_.term});
        return;
    }
    if (ballot_.vote && is_ballot_persisted_) {
        step.send(from, grant(ballot_.term, false));
        return;
    }
    if (ballot_.vote) return;
    ballot_.vote = from;
    is_ballot_persisted_ = false;
    step.effects.ballot = ballot_;
    set_election_deadline(step.now, options_.election_retry * 2);
}

void Group::receive(Step& step, NodeId from, const VoteReply& reply) {
    if (!keeps_vote()) return hear_term(step, from, reply.term);
    if (!reply.is_granted && !reply.is_suspect) {
        const bool is_asking = role_ == Role::kPreCandidate || role_ == Role::kCandidate;
        if (is_asking && reply.term > ballot_.term) become_follower(step, reply.term, {});
        return;
    }
    const bool is_mine =
        reply.is_pre_vote
            ? role_ == Role::kPreCandidate && reply.term == next_term()
            : role_ == Role::kCandidate && is_ballot_persisted_ && reply.term == ballot_.term;
    if (is_mine) count_vote(step, from, reply);
}

void Group::receive(Step& step, NodeId from, const TimeoutNow& now) {
    if (now.term != ballot_.term || leader_ != from || role_ != Role::kFollower) return;
    if (may_vote() && step.now >= silent_until_) stand(step, true);
}

void Group::receive(Step& step, NodeId from, const Resigned& resigned) {
    if (resigned.term != ballot_.term || leader_ != from) return;
    leader_.reset();
    set_election_deadline(step.now, options_.election_stagger);
}

}  // namespace dlog::consensus::raft
