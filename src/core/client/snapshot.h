/// Snapshots: one timestamp, and the cut of each partition at it
/// (docs/decisions/0041-snapshots.md).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/hybrid_time.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "client/ranges.h"
#include "port/task.h"

namespace dlog::client {

struct Snapshot {
    HybridTime time;
    /// The nodes whose clocks `time` does not include. Empty for time travel.
    std::vector<std::int32_t> unpolled_nodes = {};
};

struct Cuts {
    Snapshot snapshot;
    /// The visible records are those in [`first`, `end`), except those of aborted transactions and
    /// of the transactions in `excluded`.
    TopicRanges ranges;
    /// The median of the nodes' clocks.
    Timestamp wall_time = {};
};

/// The broker errors for a timestamp that a crash has lost in some partition, and for a snapshot
/// that may lack a write of its unpolled nodes, or whose time no reachable node has reached.
inline constexpr protocol::ErrorCode kSnapshotInGap = protocol::ErrorCode::kSnapshotNotFound;
inline constexpr protocol::ErrorCode kSnapshotNotCovered =
    protocol::ErrorCode::kInconsistentVoterSet;

/// Returns the cuts at `snapshot`. Without one, it takes a new snapshot, which includes every write
/// that was acknowledged before the call. It never waits for an open transaction. The markers of
/// the visible transactions are below the high watermarks.
///
/// Fails with `ErrorKind::kUnsupported` on Apache Kafka.
[[nodiscard]] port::Task<Result<Cuts>> list_cuts(Cluster& cluster, TopicSizes topics,
                                                 std::optional<Snapshot> snapshot,
                                                 Instant deadline);

/// Returns the filter with which a `Fetcher` reads `cut` under `Isolation::kReadCut`.
[[nodiscard]] CutFilter filter_of(const RangeResponse& cut);

/// Whether the broker can return and read cuts, which Apache Kafka cannot.
[[nodiscard]] bool has_cuts(const Connection& connection);

}  // namespace dlog::client
