/// The leader side of Raft, with flexible quorums and leases (sections of the Raft dissertation).
/// Of N voters, W form a write quorum and N - W + 1 an election quorum, so the two always
/// intersect.
///
/// 1. The election winner starts its term with an epoch entry, which takes no offset and carries
///    the configuration (become_leader in group_election.cc).
/// 2. It probes each follower for the last common position, then pipelines Appends within a flow
///    control window. A follower that is behind the log start gets an Install (§3.5, §5.3).
/// 3. It commits the greatest position that W voters have persisted, in both voter sets of a joint
///    configuration, but only if that position is in its own term (§3.6.2, §4.3).
/// 4. A follower's response names the support period in which it promises not to vote
///    (failure_detector.h). The lease lasts while W voters, the leader included, are bound.
/// 5. The leader serves reads while it has the lease and has committed in its own term (§6.4.1).
///    After the activation period, it resigns when it finds the lease expired.
/// 6. For a leadership transfer it stops accepting proposals, waits for the target to catch up,
///    stops serving reads and sends TimeoutNow (§3.10).
/// 7. A membership change takes two elections: one for the joint configuration, and one for the
///    final configuration after the joint one is committed.
///
/// Invariants:
/// - A term has at most one leader. If election quorums can be disjoint (2W > N + 1), each voter
///   campaigns only for the terms of its own slot.
/// - A leader's log ends in its own term. A leader never truncates its log.
/// - A leader's commit position never decreases and never exceeds its log end.
/// - A new leader has every committed entry that any voter still has (group_rebuild.cc).
#include <algorithm>

#include "consensus/quorum/quorums.h"
#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

Instant Group::lease_until(const Peers& peers) const {
    const auto promised = [&](NodeId node) {
        if (node == self_) return kNever;
        const auto follower = followers_.find(node);
        if (follower == followers_.end() || follower->second.support() == 0) return Instant{};
        const PeerState& peer = peers.of(node);
        return peer.granted == follower->second.support() ? peer.granted_until : Instant{};
    };
    const auto of_set = [&](const Voters& voters) {
        // If the write quorum is all voters, no other leader can commit without this node.
        const bool takes_all = voters.write_quorum == voters.members.size();
        if (takes_all && voters.find(self_) != nullptr) return kNever;
        return reached_by_quorum(voters, promised);
    };
    const Configuration& configuration = history_.configuration();
    const Instant until = of_set(configuration.voters);
    return configuration.is_joint() ? std::min(until, of_set(configuration.outgoing)) : until;
}

bool Group::knows_commits() const {
    if (role_ != Role::kLeader) return false;
    return commit_.term == ballot_.term ||
           (reads_before_commit_ && commit_.end >= history_.epochs().back().start);
}

Instant Group::serves_reads_until(const Peers& peers) const {
    return knows_commits() && !is_handover_sent_ ? lease_until(peers) : Instant{};
}

void Group::check_support(Step& step) {
    if (role_ != Role::kLeader) return;
    if (activation_deadline_ <= step.now) activation_deadline_ = kNever;
    // A new leader has no lease until its followers respond, so allow a grace period.
    if (activation_deadline_ != kNever || step.now < lease_until(step.peers)) return;
    resign(step, ballot_.term);
}

void Group::resign(Step& step, LeaderEpoch term) {
    DLOG_ASSERT(role_ == Role::kLeader, ballot_.term, term);
    for (const auto& [node, follower] : followers_) step.send(node, Resigned{.term = ballot_.term});
    become_follower(step, term, {});
}

void Group::set_followers(LogPosition next) {
    std::vector<NodeId> nodes = history_.configuration().nodes();
    nodes.insert(nodes.end(), learners_.begin(), learners_.end());
    std::erase_if(followers_, [&](const auto& follower) {
        return std::ranges::find(nodes, follower.first) == nodes.end();
    });
    for (const NodeId node : nodes) {
        if (node != self_) followers_.try_emplace(node, next, start_of_vote(node));
    }
}

void Group::send_append(Step& step, NodeId node, LogPosition end, std::uint64_t bytes) {
    Progress& follower = followers_.at(node);
    const LogPosition previous = follower.next();
    const bool is_question = follower.state() == Progress::State::kProbe;
    Append append{.term = ballot_.term,
                  .previous = previous,
                  .end = end,
                  .commit = commit_,
                  .epochs = history_.epochs_between(previous, end),
                  .question = is_question ? follower.next_question() : 0};
    follower.sent(append, bytes, step.now + options_.flow.retry);
    step.send(node, std::move(append));
}

LogPosition Group::install_position() const {
    const bool skips = history_.start().end < install_start_ && install_start_ <= commit_.end;
    return skips ? history_.first_position_at(install_start_) : history_.start();
}

void Group::send_to(Step& step, NodeId node) {
    Progress& follower = followers_.at(node);
    if (!follower.may_send(options_.flow)) return;
    const LogPosition next = follower.next();
    if (!history_.contains(next) || (next.end == Offset{0} && next.end < install_position().end)) {
        const LogPosition start = install_position();
        DLOG_ASSERT(next < start, next.term, next.end);
        follower.installing(start, step.now + options_.flow.retry * 10);
        const auto epoch = std::ranges::find(history_.epochs(), start.term, &Epoch::term);
        step.send(
            node,
            Install{.term = ballot_.term, .start = start, .configuration = epoch->configuration});
        return;
    }
    const LogPosition end = end_for(node);
    if (follower.state() == Progress::State::kProbe) {
        send_append(step, node, next, 0);
    } else if (next.end < end.end) {
        step.effects.loads.push_back(load_for(node));
        follower.load();
    } else if (next < end || follower.commit_sent() < commit_) {
        send_append(step, node, end, 0);
    }
}

void Group::probe_again(Step& step, NodeId node) {
    Progress& follower = followers_.at(node);
    // If the follower's position is unknown, assume that it is almost caught up; its response
    // reports its log end.
    const bool is_known = follower.match() != LogPosition{};
    follower.probe(is_known ? std::max(follower.match(), history_.start()) : history_.end());
    send_to(step, node);
}

void Group::send_to_all(Step& step) {
    for (const auto& [node, follower] : followers_) send_to(step, node);
}

void Group::on(Step& step, const Remind& /*remind*/) {
    if (role_ != Role::kLeader) return;
    for (auto& [node, follower] : followers_) {
        follower.resend_commit();
        send_to(step, node);
    }
}

void Group::on(Step& step, const Proposed& proposed) {
    DLOG_ASSERT(role_ == Role::kLeader, ballot_.term, proposed.end);
    history_.extend(proposed.end);
    send_to_all(step);
}

void Group::on(Step& step, const Loaded& loaded) {
    const auto at = followers_.find(loaded.to);
    if (role_ != Role::kLeader || loaded.term != ballot_.term || at == followers_.end()) return;
    Progress& follower = at->second;
    if (follower.loading() != loaded.from) return;
    follower.loaded();
    DLOG_ASSERT(loaded.from.end < loaded.end && loaded.end <= history_.end().end, loaded.end);
    // During the read, the follower may have acknowledged the records or the log start may have
    // moved.
    if (follower.next() == loaded.from && history_.contains(loaded.from)) {
        send_append(step, loaded.to, history_.position_at(loaded.end), loaded.bytes);
        if (spread_) spread_->sent(loaded.bytes);
    }
    send_to(step, loaded.to);
}

void Group::receive(Step& step, NodeId from, const AppendReply& reply) {
    if (reply.term > ballot_.term) {
        if (role_ == Role::kLeader) resign(step, reply.term);
        return;
    }
    if (role_ != Role::kLeader || reply.term < ballot_.term) {
        return step.send(from, Resigned{.term = reply.term});
    }
    const auto at = followers_.find(from);
    if (at == followers_.end()) return;
    Progress& follower = at->second;
    const bool has_lost = reply.is_refilling && !follower.is_refilling();
    follower.set_refilling(reply.is_refilling);
    if (has_lost && follower.state() == Progress::State::kReplicate) {
        // The follower may have lost records that it acknowledged.
        probe_again(step, from);
    } else if (reply.is_accepted && follower.state() == Progress::State::kInstall &&
               reply.received == follower.next() && reply.received < history_.start()) {
        // Retention has overtaken the Install, so send another.
        follower.probe(reply.received);
    } else if (reply.is_accepted) {
        // A follower in this term cannot have a position that the leader's log lacks.
        if (!history_.contains(reply.received) || reply.persisted > reply.received) return;
        follower.accepted(reply, step.now + options_.flow.retry);
        advance_commit(step);
        if (role_ != Role::kLeader) return;
        advance_transfer(step);
        finish_change(step);
        if (role_ != Role::kLeader) return;
    } else {
        const LogPosition next =
            reply.received < history_.start() ? reply.received : history_.nearest(reply.received);
        if (!follower.is_answer(reply)) {
            follower.resend_commit();
            return send_to(step, from);
        }
        if (next >= reply.refused) return;
        const bool is_probe = follower.state() == Progress::State::kProbe;
        if (is_probe && next < follower.match()) step.effects.forgetful = from;
        follower.refused(next);
    }
    send_to(step, from);
}

void Group::advance_commit(Step& step) {
    DLOG_ASSERT(role_ == Role::kLeader, ballot_.term);
    const auto held = [&](NodeId node) {
        if (node == self_) return persisted_;
        const auto follower = followers_.find(node);
        return follower == followers_.end() ? LogPosition{} : follower->second.match();
    };
    const LogPosition reached = reached_by_quorum(history_.configuration(), held);
    // Entries of earlier terms are committed only together with an entry of this term (§3.6.2).
    if (reached.term != ballot_.term || reached <= commit_) return;
    commit_ = reached;
    send_to_all(step);
    finish_change(step);
}

/// True if this leader could win an election among the voters that are alive and replicating from
/// it. Otherwise a new election would only cost it the leadership.
bool Group::may_win(const Step& step, const Configuration& configuration) const {
    const auto follows = [&](const Voter& voter) {
        if (voter.node == self_) return true;
        const auto follower = followers_.find(voter.node);
        return follower != followers_.end() && !follower->second.is_refilling() &&
               follower->second.match().term != kNoEpoch && step.peers.of(voter.node).is_supported;
    };
    const auto is_enough = [&](const Voters& voters) {
        const auto count = std::ranges::count_if(voters.members, follows);
        return static_cast<std::size_t>(count) >= voters.election_quorum();
    };
    return is_enough(configuration.voters) &&
           (!configuration.is_joint() || is_enough(configuration.outgoing));
}

void Group::finish_change(Step& step) {
    const Configuration& configuration = history_.configuration();
    if (!configuration.is_joint() || commit_.term != ballot_.term || handover_to_) return;
    if (!may_win(step, configuration)) return;
    if (!are_joiners_synced()) return;
    if (configuration.voters.find(self_) != nullptr) {
        change_ = Configuration{.voters = configuration.voters, .outgoing = {}};
        return stand(step, true);
    }
    // This leader is being removed, so transfer leadership to a remaining voter to finish the
    // change.
    const auto most =
        std::ranges::max_element(configuration.voters.members, {},
                                 [&](const Voter& v) { return followers_.at(v.node).match(); });
    on(step, HandOver{.to = most->node});
}

void Group::on(Step& step, const HandOver& handover) {
    const bool is_possible = accepts_proposals() && handover.to != self_ &&
                             history_.configuration().find(handover.to) != nullptr;
    if (!is_possible) return;
    handover_to_ = handover.to;
    handover_deadline_ = step.now + options_.handover;
    advance_transfer(step);
}

void Group::advance_transfer(Step& step) {
    if (!handover_to_ || is_handover_sent_) return;
    if (followers_.at(*handover_to_).match() != history_.end()) return;
    is_handover_sent_ = true;
    step.send(*handover_to_, TimeoutNow{.term = ballot_.term});
}

void Group::on(Step& step, const ChangeVoters& change) {
    const Configuration& configuration = history_.configuration();
    if (!accepts_proposals() || configuration.is_joint()) return;
    Configuration joint = joint_configuration(configuration, change.nodes, change.write_quorum);
    if (joint.voters == configuration.voters) return;
    // New voters must already be replicating from this leader, or they could be asked to elect a
    // node that they do not know.
    bool are_ready = true;
    for (const Voter& voter : joint.voters.members) {
        const auto learner = followers_.find(voter.node);
        if (configuration.find(voter.node) != nullptr) continue;
        const bool is_ready = learner != followers_.end() && !learner->second.is_refilling() &&
                              learner->second.match().term != kNoEpoch;
        if (is_ready) continue;
        are_ready = false;
        // The learner's last response may be stale, so probe it again.
        if (learner != followers_.end()) on(step, LinkReset{.peer = voter.node});
    }
    if (!are_ready || !may_win(step, joint)) return;
    change_ = std::move(joint);
    stand(step, true);
}

void Group::on(Step& step, const SetLearners& learners) {
    learners_ = learners.nodes;
    if (role_ != Role::kLeader) return;
    set_followers(history_.end());
    send_to_all(step);
}

}  // namespace dlog::consensus::raft
