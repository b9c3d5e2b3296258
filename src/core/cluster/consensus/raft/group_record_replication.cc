/// The leader side of record-level replication (record_replication.h): which follower receives
/// which records.
#include <algorithm>

#include "consensus/raft/group_step.h"

namespace dlog::consensus::raft {

/// Returns the position up to which the follower may receive the log.
LogPosition Group::end_for(NodeId node) const {
    if (!spread_ || spread_->has(node) || handover_to_ == node) return history_.end();
    return std::max(commit_, followers_.at(node).next());
}

Load Group::load_for(NodeId node) const {
    const Progress& follower = followers_.at(node);
    Load load{.to = node,
              .term = ballot_.term,
              .from = follower.next(),
              .until = end_for(node).end,
              .bytes = options_.flow.message_bytes};
    if (!spread_) return load;
    if (load.from.end < follower.whole_until()) {
        load.extent = Extent::kWhole;
    } else if (load.from.end < commit_.end) {
        load.extent = Extent::kOutline;
        load.until = std::min(load.until, commit_.end);
    }
    return load;
}

/// Returns the offset since which `node` has continuously been a voter. It must copy all earlier
/// records in full, because it may replace voters that hold the required copies.
Offset Group::start_of_vote(NodeId node) const {
    if (!spread_) return {};
    const auto epochs = history_.epochs();
    for (std::size_t i = epochs.size(); i-- > 0;) {
        if (epochs[i].configuration.find(node) != nullptr) continue;
        return i + 1 < epochs.size() ? epochs[i + 1].start : kEndless;
    }
    return {};
}

/// True if all new voters have their copies, so that the outgoing voters can be removed.
bool Group::are_joiners_synced() const {
    if (!spread_) return true;
    const Configuration& configuration = history_.configuration();
    return std::ranges::all_of(configuration.voters.members, [&](const Voter& voter) {
        if (voter.node == self_ || configuration.outgoing.find(voter.node) != nullptr) return true;
        return followers_.at(voter.node).match().term == ballot_.term;
    });
}

void Group::choose_copyset(Step& step) {
    if (!spread_ || role_ != Role::kLeader) return;
    std::vector<Spread::Candidate> candidates;
    for (const NodeId node : history_.configuration().nodes()) {
        const bool is_self = node == self_;
        candidates.push_back({.node = node,
                              .stored = is_self ? persisted_ : followers_.at(node).match(),
                              .is_live = is_self || step.now < step.peers.of(node).granted_until,
                              .is_leader = is_self});
    }
    const bool is_new = spread_->look(step.now, history_.configuration(), candidates, commit_,
                                      history_.end(), random_);
    if (is_new) send_to_all(step);
}

}  // namespace dlog::consensus::raft
