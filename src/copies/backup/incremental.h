/// Decides which files of an earlier backup a new one takes over.
#pragma once

#include <cstddef>
#include <cstdint>

#include "backup/destination.h"
#include "backup/manifest.h"
#include "backup/source.h"

namespace dlog::backup {

/// Frequent backups of a quiet partition make many small segments. If the partition ends with this
/// many, they are fetched again as one.
inline constexpr std::size_t kSmallSegmentsMost = 32;
inline constexpr std::uint64_t kSmallSegmentBytes = 256 << 10;

/// A partition of which nothing is saved yet.
[[nodiscard]] SavedPartition nothing_saved(std::int32_t number, Offset start, Timestamp now);

/// Returns the part of `earlier` that is still of use for a log that starts at `start`. It ends
/// before the first file that `sizes` lacks.
[[nodiscard]] SavedPartition reusable_part(SavedPartition earlier, Offset start,
                                           const FileSizes& sizes, bool is_compacted);

/// Compaction removes a key's deletion `delete.retention.ms` after the key's older records
/// (KIP-534). Returns true if older segments may have such a record while newer ones lack its
/// deletion, so that a restore would bring the key back.
[[nodiscard]] bool may_lack_deletions(const SavedPartition& saved, Timestamp now,
                                      std::int64_t delete_retention_ms);

}  // namespace dlog::backup
