/// The configuration of a Raft group: its voters, its quorum sizes and membership changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"

namespace dlog::consensus {

/// The number of voter slots (see Voter). It limits the combined size of the old and new voter sets
/// during a membership change.
inline constexpr int kSlots = 32;
inline constexpr std::size_t kVotersMax = kSlots / 2;

/// A voting node and its slot, a number that is unique in the configuration. If two election
/// quorums can be disjoint, each slot has its own terms, so that two candidates never win the same
/// term.
struct Voter {
    NodeId node;
    std::uint8_t slot = 0;
    bool operator==(const Voter&) const = default;
};

/// A set of N voters, sorted by node id, of which W must store an entry to commit it. An election
/// needs N - W + 1 votes, so that it intersects every write quorum (Howard, Malkhi and Spiegelman,
/// "Flexible Paxos", 2016).
struct Voters {
    std::vector<Voter> members;
    std::size_t write_quorum = 0;

    [[nodiscard]] bool empty() const { return members.empty(); }
    [[nodiscard]] std::size_t election_quorum() const { return members.size() - write_quorum + 1; }
    /// True if two election quorums of these voters can be disjoint.
    [[nodiscard]] bool may_elect_disjoint() const {
        return 2 * election_quorum() <= members.size();
    }
    [[nodiscard]] const Voter* find(NodeId node) const;
    bool operator==(const Voters&) const = default;
};

/// The voters of a group. During a membership change it also has the old voters, and both sets must
/// agree (joint consensus, Raft dissertation §4.3).
struct Configuration {
    Voters voters;
    /// The old voters during a membership change; otherwise empty.
    Voters outgoing;

    [[nodiscard]] bool is_joint() const { return !outgoing.empty(); }
    [[nodiscard]] const Voter* find(NodeId node) const;
    /// Returns the voters of both sets, sorted and without duplicates.
    [[nodiscard]] std::vector<NodeId> nodes() const;
    bool operator==(const Configuration&) const = default;
};

/// Builds a configuration of at most kVotersMax distinct `nodes`. A `write_quorum` of 0 means the
/// majority.
[[nodiscard]] Configuration make_configuration(std::span<const NodeId> nodes,
                                               std::size_t write_quorum = 0);

/// Returns the joint configuration for a change from `current`, which must not be joint, to
/// `nodes`. A remaining voter keeps its slot. A new voter gets a slot that is free in both sets.
[[nodiscard]] Configuration joint_configuration(const Configuration& current,
                                                std::span<const NodeId> nodes,
                                                std::size_t write_quorum = 0);

/// Validates an untrusted configuration: voters are distinct and sorted, slots are distinct, and
/// quorums are within bounds.
[[nodiscard]] bool is_valid(const Configuration& configuration);

}  // namespace dlog::consensus
