/// Detects tombstones and transaction markers that the source's compaction removed before they were
/// copied (KIP-534). A mirror that continued without them would keep deleted keys.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/ids.h"
#include "mirror/clusters.h"
#include "mirror/reader.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

inline constexpr std::string_view kMissedTombstones =
    "the mirror lagged for longer than delete.retention.ms, and the source has compacted away "
    "tombstones or transaction markers that it lacks; delete the topic at the target, so that the "
    "mirror copies it again";

/// Returns true if compaction has removed records from the batches fetched at offset `from`.
[[nodiscard]] bool has_gaps(const Page& page, Offset from);

/// Compaction keeps the winning record of every key that is not deleted. So a tombstone was missed
/// if a key has a value in the mirror, and the source has neither that record nor one that
/// supersedes it. Checks one partition at a time. Belongs to one core.
class TombstoneCheck {
  public:
    struct Finding {
        bool has_missed = false;
        /// The first offset of the last fetch from the source that had offset gaps, if any.
        Offset last_gap = kNoOffset;
    };

    /// Reads both logs once for each group of at most `keys_max` keys. A key takes about 60 bytes
    /// of memory.
    explicit TombstoneCheck(Sites& sites, std::size_t keys_max = 1 << 21)
        : sites_(sites), keys_max_(keys_max) {}

    [[nodiscard]] port::Task<Result<Finding>> run(Place source, Place copy);

  private:
    Sites& sites_;
    const std::size_t keys_max_;
    bool is_busy_ = false;
    port::Notifier finished_;
};

}  // namespace dlog::mirror
