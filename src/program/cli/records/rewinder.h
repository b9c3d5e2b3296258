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

/// The state to go back to: as SQL's AT (TIMESTAMP), or as AT (VERSION) in one partition.
struct RewindPoint {
    std::optional<Timestamp> time;
    Offset offset = kNoOffset;
    std::optional<std::int32_t> partition;  ///< May be left out if there is only one.
};

struct PartitionRewind {
    std::int32_t partition = 0;
    std::vector<KeyChange> changes;
};

struct TopicRewind {
    std::string topic;
    TopicSettings settings;
    std::vector<PartitionRewind> partitions;  ///< Only those with changes.
    /// True if only min.compaction.lag.ms says that the keys to delete had no values at that point.
    bool trusts_lag = false;
    /// True if a key to delete may have had a value before the log's start.
    bool trusts_start = false;
    /// False if the point lies before the first record of each partition.
    bool had_records = false;
};

/// The state of one rewind. Errors of the kind kRefused have a hint on a second line.
struct Rewind {
    client::Cluster& cluster;
    /// Gets the size of each piece that is read.
    std::function<void(std::size_t bytes)> on_read;
    /// For the keys that have changed. Planning fails if they need more.
    std::size_t memory_bytes_left = 0;
    /// If false, planning aborts the open transaction of an earlier rewind, which may have been
    /// killed.
    bool is_dry = false;
    std::vector<TopicRewind> topics = {};
    Duration planning_time = {};
    /// Set it to abort the transaction. It has no effect on one that is committing.
    bool is_stopped = false;
    /// True if writing has failed, and the transaction may have been committed all the same.
    bool is_in_doubt = false;
};

/// Fills `topics` and writes no record. Covers every write that was acknowledged before the call.
[[nodiscard]] port::Task<client::Result<void>> plan_rewind(Rewind* rewind,
                                                           std::vector<std::string> topics,
                                                           RewindPoint point);
/// Writes all changes or none. Fails if one of their keys has been written since the plan.
[[nodiscard]] port::Task<client::Result<void>> write_rewind(Rewind* rewind);

}  // namespace dlog::cli
