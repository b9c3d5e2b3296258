/// Finds the cuts of partitions at their leaders. For the partitions of one core and the time T:
///
/// 1. Make each log final up to T: raise the clock, obtain a lease ceiling, and wait until the
///    appends up to T are committed.
/// 2. Compute each cut from the commit index. Without open transactions, it is the result.
/// 3. Push the excluded transactions that are open, in one round for all partitions (push.h). One
///    that is undecided now commits after T, so it stays excluded.
/// 4. Wait for the markers of those that have committed up to T, and repeat from step 2. The cut is
///    computed last, because a coordinator forgets a transaction once its markers are written.
/// 5. Check that this replica still has its lease, so that it has those markers, and that the
///    snapshot covers the partition (coverage.h).
///
/// Before step 2, the topic's definition must be the expected one
/// (snapshots/definitions/verdict.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "port/task.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

/// Returns a result for each partition, all of which `leader` should lead. The snapshot's time must
/// come from a node's clock.
[[nodiscard]] port::Task<std::vector<Result<Cut>>> cut_at_leader(
    node::Core* home, NodeId leader, const Snapshot* snapshot, std::vector<PartitionRef> partitions,
    Instant deadline);

/// The RPC handler for `cut_at_leader`. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_cuts_call(node::Core& core, Buffer request);

/// Returns an error whose message is the partition's name followed by `problem`.
[[nodiscard]] Error error_in(const node::Core& core, PartitionRef partition,
                             protocol::ErrorCode code, const std::string& problem);

}  // namespace dlog::snapshots
