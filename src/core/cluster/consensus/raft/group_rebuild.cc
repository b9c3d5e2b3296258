/// Rebuild of a replica that lost its disk. The node has lost its votes and acknowledged records,
/// so it could help elect a leader that lacks committed records. It rejoins in two steps: it learns
/// the current term, then catches up before it votes (based on Liskov and Cowling, "Viewstamped
/// Replication Revisited", 2012, §4.3).
///
/// A node that joins an existing group runs step 2 only: it may have been a voter before, and some
/// nodes may still count it as one.
///
/// A suspect replica, which may have lost the end of its log, also runs step 2 only. It remembers
/// its votes and keeps voting, but its vote counts only if every voter responds (`is_elected`). No
/// timeout ends that (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST
/// 2018). So that a replica without a vote cannot block such an election, it abstains.
#include <algorithm>

#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

/// Step 1: query the other voters for their terms before following any leader. This replica must
/// not acknowledge a leader that it voted to replace.
void Group::request_terms(Step& step) {
    DLOG_ASSERT(is_asking_for_terms());
    set_retry_deadline(step.now);
    const VoteRequest question{.term = kNoEpoch, .log_end = {}, .is_pre_vote = true};
    for (const NodeId node : refill_->among.nodes()) {
        if (node != self_) step.send(node, question);
    }
}

/// Reports this replica's term to a node that is being rebuilt, even though this replica cannot
/// vote. If it joined later, it may be the only one to know the term of a leader that needed only
/// its own vote. If it lost its disk too, it reports the latest term seen since, or the requester
/// would wait forever.
///
/// Only a replica that has lost its log abstains from an election. One that merely joins may be
/// asked by a candidate with an outdated configuration, which must not succeed.
void Group::abstain(Step& step, NodeId from, const VoteRequest& request) {
    const bool has_lost_log = is_suspect() || !refill_->among.voters.empty();
    const bool agrees =
        has_lost_log && request.log_end >= shared_end() && !is_bound_to_leader(step);
    if (agrees || asks_for_term(request)) step.send(from, abstention(request, ballot_.term));
}

void Group::hear_term(Step& step, NodeId from, LeaderEpoch term) {
    if (!is_asking_for_terms()) return;
    if (std::ranges::find(refill_->answered, from) == refill_->answered.end()) {
        refill_->answered.push_back(from);
    }
    if (ballot_.term < term) ballot_ = {.term = term, .vote = {}};
    follow_once_answered(step);
}

/// Updates the nodes that a rebuilding replica asks for their terms. Nodes that have left the group
/// need not be asked, because their replacements know a term at least as high as any that they
/// voted in.
void Group::on(Step& step, const SetPossibleVoters& possible) {
    if (!is_asking_for_terms() || refill_->among == possible.among) return;
    refill_->among = possible.among;
    request_terms(step);
    follow_once_answered(step);
}

void Group::follow_once_answered(Step& step) {
    const Configuration& configuration = refill_->among;
    if (!have_answered(configuration.voters) || !have_answered(configuration.outgoing)) return;
    refill_->is_following = true;
    // With a write quorum of 1, records are not guaranteed to survive a lost disk anyway, so a
    // rebuilt voter may vote at once. A non-voting replica (learner) still catches up first.
    const bool needs_one = configuration.voters.write_quorum == 1 && !configuration.is_joint();
    if (needs_one && configuration.find(self_) != nullptr) refill_.reset();
    become_follower(step, ballot_.term, {});
}

/// True if the nodes that have reported their term include a member of every election quorum that
/// this node may have been part of.
bool Group::have_answered(const Voters& voters) const {
    const auto others = std::ranges::count_if(
        voters.members, [&](const Voter& voter) { return voter.node != self_; });
    const auto answered = std::ranges::count_if(
        refill_->answered, [&](NodeId node) { return voters.find(node) != nullptr; });
    return answered >= std::min(others, static_cast<std::ptrdiff_t>(voters.write_quorum));
}

/// Step 2: follow the leader, and resume voting after persisting up to a commit position in the
/// leader's own term. That prefix includes every committed record that this replica acknowledged.
void Group::finish_refill(Step& step) {
    if (!refill_ || is_asking_for_terms()) return;
    if (role_ == Role::kLeader) {
        // Its election proved that the log is complete, but the log must be durable too.
        if (persisted_.term == ballot_.term) refill_.reset();
        return;
    }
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

void Group::suspect_log() {
    if (!refill_) refill_ = Refill{.is_following = true};
    refill_->is_suspect = true;
}

}  // namespace dlog::consensus::raft
