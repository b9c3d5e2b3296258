/// Decides whether a snapshot that lacks some nodes' clocks still has all writes to a log that were
/// acknowledged before it.
///
/// If a log's write quorum is all its voters and one has failed, the leader gets no lease ceiling,
/// and its last batches cannot commit. It then serves a *provisional* cut, which ends at the high
/// watermark at most. That cut repeats until the log commits again, and fails afterwards.
#pragma once

#include <cstdint>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/epoch_history.h"
#include "partition/partition.h"
#include "port/task.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

/// True if no batch from `cut_end` on can have been committed before the poll. A write quorum of
/// one of these epochs would have stored it and raised its clocks, and a polled election quorum
/// intersects that. Earlier epochs count too, because the voters may have changed since the poll.
[[nodiscard]] bool has_polled_quorums(std::span<const consensus::raft::Epoch> epochs,
                                      Offset cut_end, std::span<const std::int32_t> unpolled_nodes);

/// Call it on the partition's core, at a leader with a lease. A cut that has the whole committed
/// log needs no quorum.
[[nodiscard]] bool is_covered(node::Core& owner, const partition::Partition& log, Offset cut_end,
                              const Snapshot& snapshot);

enum class Finality : std::uint8_t { kFinal, kProvisional };

/// Like `CommitTimes::advance_to`, but does not wait for an unpolled voter that has failed.
[[nodiscard]] port::Task<partition::Result<Finality>> advance_log(node::Core* owner,
                                                                  partition::PartitionPtr log,
                                                                  const Snapshot* snapshot,
                                                                  Instant deadline);

/// Call it in the turn in which a cut is served. Returns false if an earlier cut at this snapshot
/// may have differed.
[[nodiscard]] bool confirm_cut(node::Core& owner, const partition::Partition& log,
                               const Snapshot& snapshot, Finality finality);

}  // namespace dlog::snapshots
