/// A rescue: a group that has lost its quorum begins again from the log of one replica, the
/// survivor. This is Kafka's unclean leader election (KIP-460) for a Raft group. It may lose
/// committed records, so it is decided outside of the group. The rules are in unclean_recovery_rules.h.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace dlog::consensus::raft {

/// Drawn at random for each rescue; 0 in a group that never had one. Every message carries it, and
/// a replica ignores messages with another id than its own. So replicas that have missed a rescue
/// cannot disturb the new group, whatever terms they reach among themselves.
using RescueId = StrongId<struct RescueTag, std::int64_t>;

struct TermStart {
    LeaderEpoch term;
    Offset start;
    bool operator==(const TermStart&) const = default;
};

struct Rescue {
    RescueId id;
    /// The id of the group that the survivor's log comes from.
    RescueId previous;
    NodeId survivor;
    /// The survivor begins no earlier term than this.
    LeaderEpoch term = kNoEpoch;
    /// The last epochs of the survivor's log and its end. Other replicas find by them where their
    /// own logs differ. Without epochs they keep nothing.
    std::vector<TermStart> epochs = {};
    Offset end;

    bool operator==(const Rescue&) const = default;
};

}  // namespace dlog::consensus::raft
