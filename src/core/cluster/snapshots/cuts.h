/// Takes snapshots, and cuts any partitions of the cluster at them. Callable on any core.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/time.h"
#include "port/task.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

struct CutsRequest {
    /// The caller checks privileges.
    std::vector<PartitionRef> partitions;
    /// May come from a client. Without one, or if its time is in the future, a new snapshot is
    /// taken, which includes every write that was acknowledged or read before the call. Compare
    /// the returned time: that of an earlier snapshot is in the future if only a failed node had
    /// it.
    std::optional<Snapshot> snapshot = {};
    /// By default, a new snapshot has the time of the latest write, so that reads of an idle
    /// cluster write nothing. Set this if the time is shown or stored as a point in time.
    bool wants_current_time = false;
    Instant deadline;
    /// Called on the caller's core, at least once per second while a partition is unavailable.
    std::function<bool()> is_cancelled = {};
};

struct Cuts {
    Snapshot snapshot;
    /// In the order of the request. Empty if the snapshot has the time 0.
    std::vector<Cut> cuts = {};
};

/// Never waits for an open transaction. Retries during elections, until the deadline.
[[nodiscard]] port::Task<Result<Cuts>> find_cuts(node::Core* home, CutsRequest request);

}  // namespace dlog::snapshots
