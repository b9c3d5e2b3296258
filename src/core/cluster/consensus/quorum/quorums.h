/// Quorum arithmetic: the result of an election, and the value that a write quorum has reached.
#pragma once

#include <algorithm>
#include <functional>
#include <span>
#include <vector>

#include "base/assert.h"
#include "consensus/quorum/configuration.h"

namespace dlog::consensus {

/// True if `nodes` include an election quorum of every voter set.
[[nodiscard]] bool is_election_quorum(const Configuration& configuration,
                                      std::span<const NodeId> nodes);

/// The responses to a candidate whose log is at least as up to date as the responder's.
struct Votes {
    /// The nodes that granted their vote.
    std::vector<NodeId> granted;
    /// The nodes in `granted` whose logs are not suspect.
    std::vector<NodeId> intact;
    /// All of `granted`, and the nodes that abstained because they have lost their log.
    std::vector<NodeId> responded;
};

/// An election quorum must grant its votes, as in Raft. That proves that the candidate has all
/// committed records only if that quorum is intact. Otherwise every voter must have responded, so
/// that no voter has a record that the candidate lacks. This applies to each voter set.
[[nodiscard]] bool is_elected(const Configuration& configuration, const Votes& votes);

/// Returns the greatest `value_of(node)` that a write quorum of `voters` has reached. For log
/// positions, this is the commit position. For lease expiry times, it is the time until which every
/// election quorum includes a voter that has promised not to vote.
template <class ValueOf>
[[nodiscard]] auto reached_by_quorum(const Voters& voters, const ValueOf& value_of) {
    DLOG_ASSERT(!voters.empty());
    std::vector<std::invoke_result_t<const ValueOf&, NodeId>> values;
    values.reserve(voters.members.size());
    for (const Voter& voter : voters.members) values.push_back(value_of(voter.node));
    std::ranges::sort(values, std::greater<>());
    return values[voters.write_quorum - 1];
}

/// Returns the minimum of the quorum value over both voter sets of a joint configuration.
template <class ValueOf>
[[nodiscard]] auto reached_by_quorum(const Configuration& configuration, const ValueOf& value_of) {
    const auto reached = reached_by_quorum(configuration.voters, value_of);
    if (!configuration.is_joint()) return reached;
    return std::min(reached, reached_by_quorum(configuration.outgoing, value_of));
}

}  // namespace dlog::consensus
