/// Decides which files of an earlier backup an incremental backup reuses.
#pragma once

#include <cstddef>
#include <cstdint>

#include "backup/destination.h"
#include "backup/manifest.h"
#include "backup/source.h"

namespace dlog::backup {

/// Frequent backups of a low-traffic partition create many small segments. Once a partition ends
/// with this many, they are refetched as one segment.
inline constexpr std::size_t kSmallSegmentsMax = 32;
inline constexpr std::uint64_t kSmallSegmentBytes = 256 << 10;

/// Returns the initial state of a partition for which nothing is saved yet.
[[nodiscard]] SavedPartition nothing_saved(std::int32_t number, Offset start, Timestamp now);

/// Returns the part of `earlier` that is reusable for a log that starts at `start`. It ends before
/// the first file that is missing from `sizes`.
[[nodiscard]] SavedPartition reusable_part(SavedPartition earlier, Offset start,
                                           const FileSizes& sizes, bool is_compacted);

/// Returns true if a restore could resurrect a deleted key, because older saved segments may hold
/// its record while newer ones lack its tombstone. Compaction removes a tombstone
/// `delete.retention.ms` after the key's older records (KIP-534).
[[nodiscard]] bool may_lack_deletions(const SavedPartition& saved, Timestamp now,
                                      std::int64_t delete_retention_ms);

}  // namespace dlog::backup
