/// Unclean recovery restarts a Raft group that has lost its quorum from the log of one replica, the
/// survivor. It corresponds to Kafka's unclean leader election (KIP-460). It can lose committed
/// records, so it is decided outside the group (`dlog cluster recover`). The functions named here
/// are in unclean_recovery_rules.h.
///
/// 1. Each live replica reports its term, last epochs, log end and configuration (report_of).
/// 2. `diagnose` checks whether the group can still elect a leader and commit. It picks the replica
///    with the most up-to-date log as the survivor (Raft dissertation §3.6.1).
/// 3. `plan_recovery` records the decision: a new id, the survivor, its last epochs, and a term at
///    least kRecoveryTermGap above every known term.
/// 4. The survivor keeps its log and starts an epoch in which it is the only voter (adopt).
/// 5. Another replica keeps its log only if it is a prefix of the survivor's. Otherwise it discards
///    the log and copies the new leader's. It cannot vote until it has caught up.
///
/// Invariants:
/// - Every message carries the recovery id, and replicas ignore other ids. A replica that missed
///   the recovery cannot disturb the new group, whatever its term.
/// - A replica persists its adopted state before it rejoins the group.
/// - A replica keeps all of its records or none. It never truncates a committed suffix.
/// - Equal positions imply equal logs only under the same recovery id (§3.5).
/// - No committed record is lost if the replicas that can vote include an election quorum.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace dlog::consensus::raft {

/// Identifies an unclean recovery. It is random, and 0 in a group that never had one.
using RecoveryId = StrongId<struct RecoveryTag, std::int64_t>;

struct TermStart {
    LeaderEpoch term;
    Offset start;
    bool operator==(const TermStart&) const = default;
};

struct UncleanRecovery {
    RecoveryId id;
    /// The id of the previous unclean recovery, as known to the replica that the group restarts
    /// from (the survivor).
    RecoveryId previous;
    NodeId survivor;
    /// The minimum term in which the surviving replica starts to lead.
    LeaderEpoch term = kNoEpoch;
    /// The last epochs and the end of the survivor's log. Other replicas use them to find where
    /// their logs diverge. If `epochs` is empty, they keep nothing.
    std::vector<TermStart> epochs = {};
    Offset end;

    bool operator==(const UncleanRecovery&) const = default;
};

}  // namespace dlog::consensus::raft
