/// Finds where a restore ends each partition: at the backup's snapshot, or at an earlier time.
#pragma once

#include <optional>
#include <vector>

#include "backup/destination.h"
#include "backup/ending.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::backup {

struct RestorePoint {
    /// Includes the whole millisecond. Without a time, the point is the backup's snapshot.
    std::optional<Timestamp> time = {};
    /// Compares `time` with record timestamps, even where there are commit timestamps.
    bool uses_record_time = false;
};

struct RestoredPartition {
    const SavedTopic* topic = nullptr;
    const SavedPartition* saved = nullptr;
};

/// Returns the endings in the order of `partitions`. Fails if the state at that time is unknown,
/// because a crash has lost commit timestamps or compaction has removed records.
[[nodiscard]] port::Task<Result<std::vector<Ending>>> find_endings(
    Destination at, std::vector<RestoredPartition> partitions, RestorePoint point);

}  // namespace dlog::backup
