/// The results of `Log::read` and of timestamp searches: where the requested bytes are.
#pragma once

#include <memory>
#include <variant>

#include "base/ids.h"
#include "base/time.h"
#include "storage/index.h"
#include "storage/segment.h"
#include "storage/tail_cache.h"

namespace dlog::storage {

/// There is nothing between `from` and `limit`.
struct NothingToRead {};
using MemoryRead = Tail::Read;
/// The bytes are in a segment file. Pass this to a FileFetch (file_fetch.h).
struct FileRead {
    ReadRequest request;
    Segment segment;  ///< size_bytes covers only the part that has been written.
    /// A batch boundary at or before the wanted batch.
    IndexEntry scan_from;
    /// The segment's index, which keeps growing if the segment is active. Null if the needed part
    /// is not in memory: load or rebuild it up to segment.size_bytes (for the active segment, up to
    /// `Log::active_index()->covers_from()`, then call `adopt_index_prefix`).
    std::shared_ptr<const SegmentIndex> index;
};
/// The requested offset is in a corrupt range.
struct CorruptRead {
    Corruption corruption;
};
using ReadPlan = std::variant<NothingToRead, MemoryRead, FileRead, CorruptRead>;

/// The plan of a timestamp search: scan `segment` from `from` for the first record at or after
/// `time`. If `needs_index`, first refine `from` with SegmentIndex::time_floor.
struct TimeScan {
    Offset segment;
    Offset from;
    Timestamp time;
    bool needs_index = false;
};

}  // namespace dlog::storage
