/// The recovery of a replica that may have forgotten records which it acknowledged
/// (group_rebuild.cc).
#pragma once

#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/message.h"

namespace dlog::consensus::raft {

struct Refill {
    /// The nodes that may have voted in the same elections as this replica.
    Configuration among;
    /// The nodes that have reported their term.
    std::vector<NodeId> answered;
    bool is_following = false;
    /// The greatest commit position received from a leader.
    LogPosition told;
    /// The replica joined an existing group. It must persist its term and vote before it starts
    /// voting.
    bool is_newcomer = false;
    /// The replica was a member, and records that it acknowledged may be missing from its log.
    bool is_suspect = false;

    /// True if the replica remembers its votes and the group's configuration.
    [[nodiscard]] bool keeps_vote() const { return among.voters.empty() && !is_newcomer; }
};

/// True if `request` only asks for the receiver's term, for a replica that lost its disk.
[[nodiscard]] inline bool asks_for_term(const VoteRequest& request) {
    return request.is_pre_vote && request.term == kNoEpoch;
}

/// Returns the response of a member that has lost its log and cannot vote. `term` is its own term.
[[nodiscard]] inline VoteReply abstention(const VoteRequest& request, LeaderEpoch term) {
    if (asks_for_term(request)) return {.term = term, .is_pre_vote = true};
    return {.term = request.term, .is_pre_vote = request.is_pre_vote, .is_suspect = true};
}

}  // namespace dlog::consensus::raft
