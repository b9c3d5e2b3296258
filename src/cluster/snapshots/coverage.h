/// Decides whether a snapshot that lacks some nodes' clocks still has all writes to a log that were
/// acknowledged before it.
#pragma once

#include <cstdint>
#include <span>

#include "base/ids.h"
#include "consensus/raft/epoch_history.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::partition {
class Partition;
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

}  // namespace dlog::snapshots
