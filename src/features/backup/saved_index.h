/// Saves a partition's commit index, and finds the cut at an earlier time in the saved copy
/// (docs/formats/commit-index.md).
#pragma once

#include <expected>
#include <string>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "backup/save_partition.h"
#include "base/hybrid_time.h"
#include "port/task.h"
#include "storage/timestamps/cut.h"

namespace dlog::backup {

/// Extends the index files of `saved` to its end, and stores `cut` in it. The partition's records
/// must have been saved up to the cut, because this also notes how far they may be compacted. The
/// names of new files begin with `directory`.
[[nodiscard]] port::Task<Result<void>> save_index(Saving* saving,
                                                  const transfer::TopicDefinition* topic,
                                                  SavedPartition* saved, Cut cut,
                                                  std::string directory);

/// The relation between a partition's commit timestamps and its history at a given time.
enum class History : std::uint8_t {
    kExact,
    /// The cut's records have lost their timestamps, and may be later than the time.
    kUnstamped,
    /// Records were copied into the partition after that time, or the backup has no index.
    kUnknown,
};

struct FoundCut {
    History history = History::kUnknown;
    /// Meaningless if the history is unknown.
    Cut cut = {};
    /// The timestamp of the first saved batch after the cut, or 0.
    HybridTime next_time = {};
};

using CutSearch = std::expected<FoundCut, storage::CommitGap>;

/// Returns the cut at `time`, or that of the backup's snapshot if `time` is later.
[[nodiscard]] port::Task<Result<CutSearch>> find_saved_cut(Destination at,
                                                           const SavedPartition* saved,
                                                           HybridTime time);

/// Fails unless the file is intact and describes the offsets that the manifest gives.
[[nodiscard]] port::Task<Result<storage::CommitPage>> read_index_file(Destination at,
                                                                      IndexFile file);

}  // namespace dlog::backup
