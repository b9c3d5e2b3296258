/// The I/O actions that a Raft group requests from its driver, the code that accesses the disk and
/// network.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/message.h"

namespace dlog::consensus::raft {

/// The current term and vote. A vote is persisted before it is sent (§3.8).
struct Ballot {
    LeaderEpoch term = kNoEpoch;
    std::optional<NodeId> vote;
    bool operator==(const Ballot&) const = default;
};

/// Asks the driver to truncate the log after `keep`, then append `epochs` and the records of [from,
/// end.end) from the message being handled. The driver confirms this write, or a later one, with a
/// Persisted input.
struct WriteLog {
    LogPosition keep;
    std::vector<Epoch> epochs;
    Offset from;
    LogPosition end;
    bool operator==(const WriteLog&) const = default;
};
/// The part of a batch that a follower receives under record-level replication
/// (record_replication.h).
enum class Extent : std::uint8_t {
    kAsHeld,   ///< the batch as the leader stores it
    kOutline,  ///< only a placeholder batch: enough other replicas hold the records
    kWhole,    ///< the records, even if the leader must fetch them from other replicas
};

/// Asks the driver to read whole batches for a follower, from `from` up to at most `until`: at
/// least one batch, then as many as fit in `bytes`. The driver responds with a Loaded input.
struct Load {
    NodeId to;
    LeaderEpoch term;
    LogPosition from;
    Offset until;
    std::uint64_t bytes = 0;
    Extent extent = Extent::kAsHeld;
    bool operator==(const Load&) const = default;
};
/// A message to send. For an Append, the driver attaches the records of [previous.end, end.end),
/// which it has just read and reported as Loaded.
struct Outgoing {
    NodeId to;
    Message message;
};

struct Effects {
    std::optional<Ballot> ballot;
    std::optional<WriteLog> write;
    std::optional<Install> install;
    std::vector<Load> loads;
    std::vector<Outgoing> messages;
    /// A follower that has lost records which it had reported as persisted.
    std::optional<NodeId> forgetful;
};

}  // namespace dlog::consensus::raft
