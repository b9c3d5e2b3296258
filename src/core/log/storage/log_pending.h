/// The changes of a Log that are not durable yet. Only `Log` uses these types.
#pragma once

#include <cstddef>
#include <memory>

#include "base/ids.h"
#include "storage/index.h"

namespace dlog::storage {

/// The index of a segment that was sealed after the persisted position.
struct SealedIndex {
    Offset segment;
    std::shared_ptr<const SegmentIndex> index;
    bool is_written = false;
};

/// The changes made by the write plan in progress.
struct PendingPlan {
    Offset last_created;
    std::size_t repair_count = 0;
};

/// A checkpoint with an earlier first segment or a later end describes truncated data.
struct CutBounds {
    Offset first_segment;
    Offset end;
};

}  // namespace dlog::storage
