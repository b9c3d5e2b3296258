/// Coming back with an empty disk. The node has forgotten its votes and what it answered for, so
/// that it could help to elect a leader that lacks records it once held. It takes part again in two
/// steps (after the recovery in Liskov and Cowling, "Viewstamped Replication Revisited", 2012,
/// §4.3). A node that joins a group which others have begun may have been a voter of it once, and
/// some nodes may still count it as one: it takes the second step. So does a node that answered
/// from memory and may have lost its last records with the power. It does not wait for ever.
#include <algorithm>

#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

/// First it follows nobody and asks the other voters for their terms: a leader whom it once voted
/// against must not get its word again.
void Group::ask_for_terms(Step& step) {
    DLOG_ASSERT(is_asking_for_terms());
    set_retry_deadline(step.now);
    const VoteRequest question{.term = kNoEpoch, .log_end = {}, .is_pre_vote = true};
    for (const NodeId node : refill_->among.nodes()) {
        if (node != self_) step.send(node, question);
    }
}

/// A node without a vote answers too. A node that came later may be the only one that heard of a
/// term: that of a leader which needed no vote but its own. A node whose own disk is new reports
/// the terms that it has heard of by now. It has forgotten earlier ones, and waiting for them would
/// never end.
void Group::tell_term(Step& step, NodeId from, const VoteRequest& request) {
    const bool is_question = request.is_pre_vote && request.term == kNoEpoch;
    if (is_question) step.send(from, VoteReply{.term = ballot_.term, .is_pre_vote = true});
}

void Group::hear_term(Step& step, NodeId from, LeaderEpoch term) {
    if (!is_asking_for_terms()) return;
    if (std::ranges::find(refill_->answered, from) == refill_->answered.end()) {
        refill_->answered.push_back(from);
    }
    if (ballot_.term < term) ballot_ = {.term = term, .vote = {}};
    follow_once_answered(step);
}

/// A node that replaced a voter was added by a leader of that election's term, or of a later one,
/// and knows the term: nodes that have left need not be asked.
void Group::on(Step& step, const SetPossibleVoters& possible) {
    if (!is_asking_for_terms() || refill_->among == possible.among) return;
    refill_->among = possible.among;
    ask_for_terms(step);
    follow_once_answered(step);
}

void Group::follow_once_answered(Step& step) {
    const Configuration& configuration = refill_->among;
    if (!have_answered(configuration.voters) || !have_answered(configuration.outgoing)) return;
    refill_->is_following = true;
    // A record that only one replica may hold was never promised to outlive it. A learner's vote is
    // not needed yet, so it catches up first.
    const bool needs_one = configuration.voters.write_quorum == 1 && !configuration.is_joint();
    if (needs_one && configuration.find(self_) != nullptr) refill_.reset();
    become_follower(step, ballot_.term, {});
}

/// Whether a voter has answered for each election that this node may have had a part in.
bool Group::have_answered(const Voters& voters) const {
    const auto others = std::ranges::count_if(
        voters.members, [&](const Voter& voter) { return voter.node != self_; });
    const auto answered = std::ranges::count_if(
        refill_->answered, [&](NodeId node) { return voters.find(node) != nullptr; });
    return answered >= std::min(others, static_cast<std::ptrdiff_t>(voters.write_quorum));
}

/// Then it follows, and votes as soon as it has all that the leader has told it of as committed,
/// some of the leader's own term among it: whatever it had answered for is part of that.
void Group::finish_refill(Step& step) {
    if (!refill_ || is_asking_for_terms()) return;
    const LogPosition told = refill_->told;
    if (!leader_ || told.term != ballot_.term || commit_ < told || persisted_ < told) return;
    if (!refill_->is_newcomer) return begin_voting(step);
    if (!is_ballot_persisted_) return;
    is_ballot_persisted_ = false;
    step.effects.ballot = ballot_;
}

void Group::begin_voting(Step& step) {
    refill_.reset();
    if (leader_) return answer(step);
    set_election_deadline(step.now, options_.election_retry * 2);
}

/// The others are to choose a leader first, who has what this one lacks.
void Group::doubt_memory() {
    const Configuration& configuration = history_.configuration();
    const bool is_promised = configuration.voters.write_quorum > 1 || configuration.is_joint();
    if (refill_ || !is_promised || history_.end().term == kNoEpoch) return;
    refill_ = Refill{.is_following = true, .is_of_memory = true};
}

/// When they have not, too many have lost their power with it: what is left has to do.
void Group::trust_memory(Instant now) {
    if (refill_ && refill_->is_of_memory && election_deadline_ <= now) refill_.reset();
}

}  // namespace dlog::consensus::raft
