/// Copies a range of a partition into the two objects of a remote segment.
#pragma once

#include <cstdint>
#include <vector>

#include "partition/partition.h"
#include "port/task.h"
#include "storage/aborted_transactions.h"
#include "tiers/node/manager/context.h"
#include "tiers/remote_segment.h"

namespace dlog::tiermanager {

struct UploadRequest {
    tiers::SegmentId id;
    Offset limit;  ///< A batch boundary after the start, and at most `uploadable_end`.
    /// The segment ends before `limit` once it has this size.
    std::uint64_t size_bytes = 0;
    /// All aborted transactions that overlap the range, sorted by marker offset. They must be taken
    /// before the batches are read, because compaction removes both.
    std::vector<storage::AbortedTransaction> aborted = {};
};

/// Streams the batches with about 1 MiB of memory, within the node's bandwidth limit. It does not
/// list the segment. It fails soon after the replica has lost its leadership or the node stops.
/// Either object may exist after an error.
[[nodiscard]] port::Task<Result<tiers::RemoteSegment>> upload_segment(Context* context,
                                                                      partition::PartitionPtr log,
                                                                      UploadRequest request);

}  // namespace dlog::tiermanager
