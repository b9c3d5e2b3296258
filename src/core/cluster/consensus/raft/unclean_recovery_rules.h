/// The rules of unclean recovery (unclean_recovery.h): whether a group needs it, which replica
/// survives, and how each replica adopts the result.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/unclean_recovery.h"

namespace dlog::consensus::raft {

/// The minimum jump in terms at an unclean recovery. Unreachable replicas may have held more
/// elections, and Kafka clients ignore a leader whose epoch is lower than one that they have seen
/// (KIP-320).
inline constexpr std::int32_t kRecoveryTermGap = 100'000;

/// The state of one replica, as reported for planning an unclean recovery.
struct ReplicaReport {
    NodeId node;
    RecoveryId rescue;
    LeaderEpoch term = kNoEpoch;
    /// The last epochs of its log; never empty.
    std::vector<TermStart> epochs;
    Offset end;
    Configuration configuration;
    /// False if the replica is closed or may have lost acknowledged records.
    bool may_vote = false;
    /// The leader that the replica is in contact with, which may be itself.
    std::optional<NodeId> leader = {};
    /// The replica is the leader and reaches enough voters to commit.
    bool may_commit = false;
    /// The first offset of the oldest transaction that has no end marker in this log.
    Offset open_transaction = kNoOffset;

    [[nodiscard]] LogPosition position() const { return {epochs.back().term, end}; }
};

/// Builds the report of a closed replica.
[[nodiscard]] ReplicaReport report_of(NodeId node, const GroupState& state, const History& history);

struct Diagnosis {
    /// False if the group has a leader that commits, or can elect one by itself.
    bool needs_recovery = false;
    /// False if the survivor is certain to have every committed record.
    bool may_lose = false;
    /// The report with the most up-to-date log (§3.6.1).
    const ReplicaReport* survivor = nullptr;
};
/// `reports` must have one entry per live replica, and at least one. `current` is the group's
/// current recovery id.
[[nodiscard]] Diagnosis diagnose(std::span<const ReplicaReport> reports, RecoveryId current);

/// Plans a recovery from `survivor`, in a term above `known` and all reported terms. Returns
/// nullopt if the terms are exhausted.
[[nodiscard]] std::optional<UncleanRecovery> plan_recovery(RecoveryId id,
                                                           const ReplicaReport& survivor,
                                                           std::span<const ReplicaReport> reports,
                                                           LeaderEpoch known);

/// The changes that a replica makes to join the recovered group.
struct Adoption {
    /// Must be persisted before the replica rejoins.
    GroupState state;
    /// If false, the replica first deletes its log, then copies the new leader's.
    bool keeps_log = false;
    /// The first offset of this replica's log that the surviving replica lacks, or the log end if
    /// it lacks none.
    Offset lost_from;
};
struct Adopter {
    NodeId self;
    /// The configuration that the replica assumes until a leader contacts it.
    Configuration voters;
    /// False if compaction may have changed the common prefix of the two logs differently.
    bool may_keep_log = true;
};
/// The survivor becomes the only voter. Another replica keeps its log only if the survivor has all
/// of it, so it never truncates records that it considered committed. It cannot vote until it has
/// caught up.
[[nodiscard]] Adoption adopt(const UncleanRecovery& rescue, const GroupState& state,
                             History history, const Adopter& adopter);

}  // namespace dlog::consensus::raft
