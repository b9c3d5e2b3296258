/// The Raft messages between the replicas of a group. Records are sent separately, in the same
/// frame.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/unclean_recovery.h"

namespace dlog::consensus::raft {

/// Requests a vote or a pre-vote (Raft dissertation §3.4, §9.6).
struct VoteRequest {
    /// The term that the sender campaigns for.
    LeaderEpoch term;
    LogPosition log_end;
    /// A pre-vote does not change any replica's term.
    bool is_pre_vote = false;
    /// The current leader requested this election (§3.10), so voters may ignore their promise not
    /// to vote against it.
    bool is_handover = false;
    RecoveryId rescue = {};
    bool operator==(const VoteRequest&) const = default;
};

struct VoteReply {
    /// The requested term if the voter grants its vote or abstains, otherwise its current term.
    LeaderEpoch term;
    bool is_pre_vote = false;
    bool is_granted = false;
    /// The voter may have lost records that it acknowledged. If it grants no vote, it abstains.
    bool is_suspect = false;
    RecoveryId rescue = {};
    /// The candidate must stamp its appends above this. The Raft state machine ignores it.
    HybridTime clock = {};
    bool operator==(const VoteReply&) const = default;
};

/// Replicates the entries after `previous` up to `end`: the epochs that begin in that range and the
/// records of [previous.end, end.end) (AppendEntries, §3.5). Without entries it only announces the
/// commit position.
struct Append {
    LeaderEpoch term;
    LogPosition previous;
    LogPosition end;
    LogPosition commit;
    std::vector<Epoch> epochs;
    /// The log start offset. The partition sets and reads it; the Raft state machine ignores it.
    Offset log_start;
    /// Every replica has persisted the log before this offset. Like `log_start`, the Raft state
    /// machine ignores it.
    Offset held_by_all;
    /// A write quorum has fsynced the log before this offset. The Raft state machine ignores it. It
    /// is 0 unless its replicas acknowledge before fsync.
    Offset synced_by_quorum = {};
    /// If not 0, this Append is a probe that tests whether the follower has the position
    /// `previous`, and this is its id. The response echoes the id.
    std::uint64_t question = 0;
    RecoveryId rescue = {};
    // The Raft state machine ignores the fields below (replicas/replica_times.cc).
    /// The encoded commit index entries of the records.
    std::string times = {};
    /// The encoded entries that the follower requested with `AppendReply::refill_start`.
    std::string refill = {};
    /// With `epochs`: the leader's clock.
    HybridTime clock = {};
    /// If not 0, the lease ceiling that the leader requests.
    HybridTime lease_ceiling = {};
    /// The batches may lack tombstones and end markers before this offset.
    Offset purged_end = {};

    /// Returns the term of the entry at `offset`, which must be between `previous` and `end`.
    [[nodiscard]] LeaderEpoch term_at(Offset offset) const {
        LeaderEpoch found = previous.term;
        for (const Epoch& epoch : epochs) {
            if (epoch.start <= offset) found = epoch.term;
        }
        return found;
    }
    bool operator==(const Append&) const = default;
};

struct AppendReply {
    LeaderEpoch term;
    /// False if the follower lacks `previous`. `received` is then a hint for the next probe.
    bool is_accepted = false;
    std::uint64_t question = 0;
    /// In a rejection, the `previous` of the rejected Append.
    LogPosition refused;
    /// The follower's log matches the leader's up to `received`, and is durable up to `persisted`.
    LogPosition received;
    LogPosition persisted;
    /// The follower's persisted log start offset. The Raft state machine ignores it.
    Offset log_start;
    /// The follower has synced the log before this offset. Input for `Append::synced_by_quorum`.
    Offset synced = {};
    /// Identifies the period in which the follower promises not to vote against the leader
    /// (failure_detector.h); 0 for no promise.
    std::uint64_t support = 0;
    /// The follower may have lost records that it acknowledged, and has not caught up yet.
    bool is_refilling = false;
    RecoveryId rescue = {};
    // The Raft state machine ignores the fields below (replicas/replica_times.cc).
    /// The lease ceiling that the follower has granted in this term.
    HybridTime lease_ceiling = {};
    /// The first offset whose timestamp the follower lacks, if any.
    Offset refill_start = kNoOffset;
    bool operator==(const AppendReply&) const = default;
};

/// Resets a follower's log to `start`, because the leader no longer has the entries that it lacks.
/// If the group has a snapshot, the follower starts from that (InstallSnapshot, §5.3).
struct Install {
    LeaderEpoch term;
    LogPosition start;
    Configuration configuration;
    RecoveryId rescue = {};
    /// The log's state at `start`, or empty (partition/tiered_log.h). The Raft state machine
    /// ignores it.
    std::string state = {};
    bool operator==(const Install&) const = default;
};

/// Makes the receiver start an election immediately (leadership transfer, §3.10).
struct TimeoutNow {
    LeaderEpoch term;
    RecoveryId rescue = {};
    bool operator==(const TimeoutNow&) const = default;
};

/// Announces that the sender no longer leads in `term`. Followers may then vote although its node
/// is alive.
struct Resigned {
    LeaderEpoch term;
    RecoveryId rescue = {};
    bool operator==(const Resigned&) const = default;
};

using Message =
    std::variant<VoteRequest, VoteReply, Append, AppendReply, Install, TimeoutNow, Resigned>;

/// Returns the id of the last unclean recovery that the sender adopted (unclean_recovery.h).
[[nodiscard]] inline RecoveryId rescue_of(const Message& message) {
    return std::visit([](const auto& one) { return one.rescue; }, message);
}

/// True for an Append that only announces the commit position and needs no response.
[[nodiscard]] inline bool is_news(const Message& message) {
    const auto* append = std::get_if<Append>(&message);
    return append != nullptr && append->previous == append->end && append->question == 0 &&
           append->lease_ceiling == HybridTime{};
}

}  // namespace dlog::consensus::raft
