/// The results that a Log returns to the code that performs its I/O.
#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "storage/segment.h"

namespace dlog::storage {

struct Appended {
    Offset base_offset;
    Offset next_offset;
    Timestamp log_append_time = kNoTimestamp;  ///< under message.timestamp.type=LogAppendTime
    /// The batch is a duplicate and was not appended. The offsets are the original ones. If those
    /// are no longer known, `base_offset` is kNoOffset and `next_offset` is an upper bound.
    bool is_duplicate = false;
};

struct Retired {
    std::vector<Segment> segments;  ///< To be removed once a checkpoint without them is on disk.
    Offset log_start_offset;
    std::uint64_t size_bytes = 0;
};

enum class CheckpointNeed : std::uint8_t {
    kNone,  ///< nothing has changed since the last checkpoint
    kSome,  ///< worth writing at the next interval
    kNow,   ///< a segment was sealed or dropped, or recovery would have much to scan
};

}  // namespace dlog::storage
