/// Confirms reads of topics that have `read.quorum` (docs/decisions/0076-read-quorums.md). No clock
/// is trusted, unlike in a read under the leader's lease.
///
/// 1. After the read has arrived, the serving replica collects the log ends of the voters,
///    beginning with its own. It sends no request if its own end suffices, as with R = 1.
/// 2. A leader reports its commit position instead. That also caps the other ends up to its term,
///    so no read waits for uncommitted records (ReadIndex, Raft dissertation §6.4).
/// 3. The read is served once the replica's high watermark covers the ends of R voters.
///
/// W voters held each acknowledged write before step 1. If R + W > N, one of them is among the R
/// (Gifford, "Weighted Voting for Replicated Data", 1979).
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/epoch_history.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

struct ReplicaEnd {
    NodeId node;
    consensus::raft::LogPosition position;
    /// The replica leads, and `position` is its commit position, which covers earlier terms.
    bool is_leader = false;
};

struct ReadQuorum {
    std::size_t replicas = 1;
    /// The topic's settings promise R + W > N. While the voters or their write quorum change,
    /// that can take more than `replicas` confirmations.
    bool intersects_writes = false;
};

/// True if a replica that has committed up to `commit` may serve the read. `ends` has at most one
/// entry per node.
[[nodiscard]] bool is_confirmed(const consensus::Configuration& configuration, ReadQuorum quorum,
                                std::span<const ReplicaEnd> ends,
                                consensus::raft::LogPosition commit);

struct QuorumRead {
    TopicId topic;
    PartitionId partition;
    /// Receives kReplicaNotAvailable without enough confirmations, and kNotLeaderOrFollower if this
    /// node has no replica. Clients retry both. A confirmed read leaves it unchanged.
    protocol::ErrorCode* error = nullptr;
};

/// Sets the error of each read that may not be served, within 500 ms. Call it on any core, after
/// the client's request has arrived and before the partitions are read. It sends one RPC per core
/// and node. Reads of topics without a read quorum succeed at once.
[[nodiscard]] port::Task<void> confirm_reads(node::Core* home, std::span<QuorumRead> reads);

[[nodiscard]] port::Task<std::optional<Buffer>> serve_ends_call(node::Core& core, Buffer request);

}  // namespace dlog::snapshots
