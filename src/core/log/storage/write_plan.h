/// The file operations that a Log, which does no I/O itself, asks its caller to execute.
#pragma once

#include <cstdint>
#include <memory>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "storage/index.h"

namespace dlog::storage {

/// Create the segment's .log file, or truncate it if it exists.
struct CreateSegment {
    Offset segment;
};
/// Write the parts consecutively to the segment's .log, starting at `position`.
struct WriteBytes {
    Offset segment;
    std::uint64_t position = 0;
    std::vector<Buffer> parts;
    std::uint64_t size_bytes = 0;
};
/// Write the .index and .timeindex of a full segment. No sync is needed and failures are harmless,
/// because a missing or corrupt index is rebuilt on demand. An incomplete index (`is_complete`) may
/// be skipped.
struct SealSegment {
    Offset segment;
    std::shared_ptr<const SegmentIndex> index;
};
/// Truncate the segment's .log to this size, and sync it before the next write. Otherwise a power
/// loss could mix the truncated bytes with their successors, which would look like corruption.
struct TruncateSegment {
    Offset segment;
    std::uint64_t size_bytes = 0;
};
/// Remove the segment's files if they exist.
struct RemoveSegment {
    Offset segment;
};
/// Remove the segment's .index and .timeindex if they exist. They may describe truncated data.
struct RemoveIndexes {
    Offset segment;
};
/// Rename the segment's .log to <name>.aside. It cannot be part of the log, but an operator may
/// need it.
struct SetAsideSegment {
    Offset segment;
};
using WriteStep = std::variant<CreateSegment, WriteBytes, SealSegment, TruncateSegment,
                               RemoveSegment, RemoveIndexes, SetAsideSegment>;

/// Steps to execute in order. Report the result with `written` or `write_failed` before the next
/// plan.
struct WritePlan {
    std::vector<WriteStep> steps;
    std::uint64_t size_bytes = 0;
    [[nodiscard]] bool empty() const { return steps.empty(); }
};

/// A log position up to which the caller is about to fsync.
struct SyncTarget {
    Offset end_offset;
    std::vector<Offset> segments;  ///< The .log files to sync. Empty if there is nothing to do.
    std::uint64_t mark_id = 0;
};

/// A range of lost appends. Its offsets will be reused for other records.
struct LostRange {
    Offset begin_offset;
    Offset end_offset;
};

}  // namespace dlog::storage
