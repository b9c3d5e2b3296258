/// Detects tombstones and transaction markers that the source's compaction removed before they were
/// copied (KIP-534). A copy that continued without them would keep deleted keys.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/ids.h"
#include "mirror/reader.h"
#include "mirror/sites.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

inline constexpr std::string_view kMissedTombstones =
    "the copy was behind for longer than delete.retention.ms, and the source has compacted away "
    "tombstones or transaction markers that it lacks; delete the topic at the target, so that the "
    "mirror copies it again";

/// Returns true if compaction has removed records from a page that was read at `from`.
[[nodiscard]] bool has_gaps(const Page& page, Offset from);

/// Compaction keeps the winner of every key that is not deleted. So a tombstone was missed if a key
/// has a value in the copy, and the source has neither that record nor one that replaces it. The
/// check handles one partition at a time. Belongs to one core.
class TombstoneCheck {
  public:
    struct Finding {
        bool has_missed = false;
        /// The first offset of the source's last page with gaps, if it has one.
        Offset last_gap = kNoOffset;
    };

    /// It reads both logs once for each share of at most `keys_max` keys, of about 60 bytes each.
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
