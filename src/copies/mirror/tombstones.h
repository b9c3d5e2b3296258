/// Detects tombstones and transaction markers that the source's compaction removed before they were
/// copied (KIP-534). A copy that continued without them would keep deleted keys.
#pragma once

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

/// Compaction keeps a record of every key that is not deleted. So a tombstone was missed if a key
/// has a value in the copy and no record at the source. The check reads both logs and keeps a hash
/// of each key in memory, so it handles one partition at a time. Belongs to one core.
class TombstoneCheck {
  public:
    explicit TombstoneCheck(Sites& sites) : sites_(sites) {}

    [[nodiscard]] port::Task<Result<bool>> has_missed(Place source, Place copy);

  private:
    Sites& sites_;
    bool is_busy_ = false;
    port::Notifier finished_;
};

}  // namespace dlog::mirror
