/// The rules of a rescue (unclean_recovery.h): whether a group needs one, which replica survives, and what
/// each replica does when it learns of it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/history.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/unclean_recovery.h"

namespace dlog::consensus::raft {

/// The terms after a rescue lie at least this far above the known ones. Replicas that are away may
/// have had more elections, and Kafka's clients ignore a leader whose epoch is lower than one that
/// they have seen (KIP-320).
inline constexpr std::int32_t kRescueTermGap = 100'000;

/// The state of one replica, as it tells whoever considers a rescue.
struct ReplicaReport {
    NodeId node;
    RescueId rescue;
    LeaderEpoch term = kNoEpoch;
    /// The last epochs of its log; never empty.
    std::vector<TermStart> epochs;
    Offset end;
    Configuration configuration;
    /// False if it is closed, or has forgotten what it answered for.
    bool may_vote = false;
    /// The leader that it hears, or itself.
    std::optional<NodeId> leader = {};
    /// It leads, and hears enough voters to commit.
    bool may_commit = false;
    /// Where the oldest transaction begins that has no end in its log.
    Offset open_transaction = kNoOffset;

    [[nodiscard]] LogPosition position() const { return {epochs.back().term, end}; }
};

/// The report of a closed replica with this log.
[[nodiscard]] ReplicaReport report_of(NodeId node, const GroupState& state, const History& history);

struct Diagnosis {
    /// False if the group has a leader that commits, or can elect one by itself.
    bool needs_rescue = false;
    /// False if the survivor is certain to have every committed record.
    bool may_lose = false;
    /// The replica with the latest log (§3.6.1), among the reports.
    const ReplicaReport* survivor = nullptr;
};
/// `reports` are those of all replicas that live, at least one. `current` is the group's id.
[[nodiscard]] Diagnosis diagnose(std::span<const ReplicaReport> reports, RescueId current);

/// The rescue by `survivor`, in a term above `known` and above those of all reports. Returns
/// nothing if there are no terms left.
[[nodiscard]] std::optional<Rescue> plan_rescue(RescueId id, const ReplicaReport& survivor,
                                                std::span<const ReplicaReport> reports,
                                                LeaderEpoch known);

/// How a replica with another id takes its place in the rescued group.
struct Adoption {
    /// To be on stable storage before the replica takes part again.
    GroupState state;
    /// If false, the log has to go first: the replica copies the new leader's.
    bool keeps_log = false;
    /// The survivor lacks the records from here on. The log's end if it lacks none.
    Offset lost_from;
};
struct Adopter {
    NodeId self;
    /// The voters that it assumes until it has heard a leader.
    Configuration voters;
    /// False if records that both logs have may have been compacted apart.
    bool may_keep_log = true;
};
/// The survivor becomes the only voter. Another replica keeps its log only if the survivor has all
/// of it, so no replica ever cuts off what it took for committed. It has no vote until it has
/// caught up.
[[nodiscard]] Adoption adopt(const Rescue& rescue, const GroupState& state, History history,
                             const Adopter& adopter);

}  // namespace dlog::consensus::raft
