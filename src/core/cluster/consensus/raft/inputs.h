/// The input events of the Raft state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "consensus/raft/effects.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/message.h"

namespace dlog::consensus::raft {

/// The time returned by next_deadline() has been reached.
struct Tick {};
/// The FailureDetector reports that this peer's state has changed.
struct PeerChanged {
    NodeId peer;
};
/// Messages that were sent to the peer may be lost.
struct LinkReset {
    NodeId peer;
};
struct Received {
    NodeId from;
    Message message;
};
/// The requested write of the term and vote is durable.
struct BallotPersisted {
    Ballot ballot;
};
/// The log and its epochs are durable up to `position`.
struct Persisted {
    LogPosition position;
};
/// The leader appended records up to `end`. Allowed only while accepts_proposals() is true.
struct Proposed {
    Offset end;
};
/// A Load has completed: whole batches were read up to `end`.
struct Loaded {
    NodeId to;
    /// The term of the Load request that this input responds to.
    LeaderEpoch term;
    LogPosition from;
    Offset end;
    std::uint64_t bytes = 0;
};
/// The log reset requested by an Install is durable.
struct Installed {
    LogPosition start;
};
/// The log was truncated to `end` because later data could not be kept. Pending writes are
/// cancelled, and a leader resigns.
struct Lost {
    LogPosition end;
};
/// The leader's log is corrupt in an uncommitted range that followers need.
struct Unreadable {};
/// The log start offset advanced.
struct Trimmed {
    Offset start;
};
/// Makes the leader send an Append to its followers, because an offset that Appends carry, such as
/// the log start, has changed.
struct Remind {};
/// Requests a leadership transfer to the voter `to`.
struct HandOver {
    NodeId to;
};
/// Requests a membership change. A `write_quorum` of 0 means the majority. Ignored unless every new
/// voter is already a learner that has caught up.
struct ChangeVoters {
    std::vector<NodeId> nodes;
    std::size_t write_quorum = 0;
};
/// Sets the learners, which replicate the log but do not vote (§4.2.1).
struct SetLearners {
    std::vector<NodeId> nodes;
};
/// For a replica that lost its disk: updates the nodes that it asks for their terms
/// (`Recovered::refills_among`) after a membership change.
struct SetPossibleVoters {
    Configuration among;
};

using Input = std::variant<Tick, PeerChanged, LinkReset, Received, BallotPersisted, Persisted,
                           Proposed, Loaded, Installed, Lost, Unreadable, Trimmed, Remind, HandOver,
                           ChangeVoters, SetLearners, SetPossibleVoters>;

}  // namespace dlog::consensus::raft
