/// Reads keyed topics to plan their rewind, and writes the planned records in one transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "cli/records/rewind_plan.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::cli {

/// The point to rewind to: a time, like SQL's AT (TIMESTAMP), or an offset in one partition, like
/// AT (VERSION).
struct RewindPoint {
    std::optional<Timestamp> time;
    /// Compares `time` with record timestamps, even where there are commit timestamps.
    bool uses_record_time = false;
    Offset offset = kNoOffset;
    std::optional<std::int32_t> partition;  ///< Optional if the topic has one partition.
};

struct PartitionRewind {
    std::int32_t partition = 0;
    std::vector<KeyChange> changes;
};

struct TopicRewind {
    std::string topic;
    TopicSettings settings;
    std::vector<PartitionRewind> partitions;  ///< Only partitions with changes.
    /// True if the plan relies on min.compaction.lag.ms to conclude that the keys to delete had no
    /// value at the rewind point.
    bool trusts_lag = false;
    /// True if a key to delete may have had a value before the log start offset.
    bool trusts_start = false;
    /// True if the cluster has commit timestamps, but a changed partition has none of that time.
    bool lacks_commit_times = false;
    /// False if the rewind point precedes the first record of every partition.
    bool had_records = false;
};

/// The state of one rewind. kRefused errors have a hint on a second line.
struct Rewind {
    client::Cluster& cluster;
    /// Called with the size of each chunk read.
    std::function<void(std::size_t bytes)> on_read;
    /// The remaining memory budget for changed keys. Planning fails if it is exceeded.
    std::size_t memory_bytes_left = 0;
    /// True for a dry run. Otherwise planning aborts any transaction that a killed rewind left
    /// open.
    bool is_dry = false;
    std::vector<TopicRewind> topics = {};
    Duration planning_time = {};
    /// Set this to abort the transaction. It has no effect once the commit has started.
    bool is_stopped = false;
    /// True if the write failed but the transaction may still have committed.
    bool is_in_doubt = false;
};

/// Fills `topics` and writes no record. Covers every write that was acknowledged before the call.
[[nodiscard]] port::Task<client::Result<void>> plan_rewind(Rewind* rewind,
                                                           std::vector<std::string> topics,
                                                           RewindPoint point);
/// Writes all changes or none. Fails if one of their keys has been written since the plan.
[[nodiscard]] port::Task<client::Result<void>> write_rewind(Rewind* rewind);

}  // namespace dlog::cli
