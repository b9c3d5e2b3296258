/// Snapshots and cuts, as a node's components see them (docs/decisions/0041-snapshots.md).
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "partition/committed_range.h"
#include "protocol/error_code.h"
#include "storage/timestamps/cut.h"

namespace dlog::snapshots {

struct Snapshot {
    HybridTime time;
    /// The ids of the nodes whose clocks `time` does not include. Empty for time travel.
    std::vector<std::int32_t> unpolled_nodes = {};
};

struct PartitionRef {
    TopicId topic;
    PartitionId partition;
    /// Unless it is negative, the cut fails with `node::kOutdatedDefinition` if the topic has a
    /// later version, and waits for a pending change that may commit before the snapshot.
    std::int64_t definition_version = -1;
    bool wants_last_batch = false;
};

/// The part of a partition that a snapshot sees: the records in `range`, except those of aborted
/// and excluded transactions. The markers of its transactions are below the high watermark.
struct Cut {
    partition::CommittedRange range;
    /// Sorted, and all before `range.end`. Each hides its producer's batches from its first offset.
    std::vector<storage::TransactionStart> excluded = {};
    /// False if the records at the cut were copied.
    bool has_commit_times = true;
    NodeId leader = {};
    /// If requested, the last batch with records, or else one without. Empty if the range is.
    std::string last_batch = {};
};

/// A crash has lost a partition's timestamps around the snapshot (SQLSTATE 72000).
inline constexpr protocol::ErrorCode kInGap = protocol::ErrorCode::kSnapshotNotFound;
/// The snapshot may lack a write that only its unpolled nodes knew of (SQLSTATE 40001).
inline constexpr protocol::ErrorCode kNotCovered = protocol::ErrorCode::kInconsistentVoterSet;

struct Error {
    /// `kInGap`, `kNotCovered`, `node::kOutdatedDefinition`, kUnknownTopicOrPartition, or the
    /// reason why a leader or coordinator was unavailable.
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    /// One sentence that names the partition, without a full stop.
    std::string message;
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::snapshots
