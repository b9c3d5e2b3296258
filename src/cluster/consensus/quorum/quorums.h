/// Quorum arithmetic: the result of an election, and the value that a write quorum has reached.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "base/assert.h"
#include "consensus/quorum/configuration.h"

namespace dlog::consensus {

enum class Verdict : std::uint8_t { kPending, kWon, kLost };

/// Counts votes. An election is won with an election quorum in every voter set, and lost as soon as
/// one set can no longer reach its quorum.
[[nodiscard]] Verdict tally(const Configuration& configuration, std::span<const NodeId> granted,
                            std::span<const NodeId> refused);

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
