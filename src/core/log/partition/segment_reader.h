/// Reads a partition's segment files, using their indexes and verifying checksums.
#pragma once

#include <memory>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/index.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"

namespace dlog::partition {

struct PartitionState;
struct ShardServices;

/// Owned by one core. Any call fails with kReplaced if compaction replaced a segment meanwhile, and
/// the caller then plans its read again.
class SegmentReader {
  public:
    explicit SegmentReader(PartitionState& state);

    /// Returns the verified batches of `plan`, as bytes or as a file range. Returns kCorrupt if
    /// verification fails.
    [[nodiscard]] port::Task<Result<storage::FileSlice>> fetch(storage::FileRead plan);
    [[nodiscard]] port::Task<Result<port::FilePtr>> open(Offset segment);
    /// Returns the segment's index from the cache or its file, or rebuilds it from the segment.
    [[nodiscard]] port::Task<Result<std::shared_ptr<const storage::SegmentIndex>>> index_for(
        storage::Segment segment);
    /// Call every few seconds, so that a verification is not trusted for more than about a minute.
    void expire_verified();
    /// Counts the corruption and logs its location.
    void report(const storage::Corruption& corruption);

  private:
    [[nodiscard]] port::Task<Result<storage::SegmentIndex>> build_index(storage::SegmentIndex from,
                                                                        storage::IndexEntry end);
    [[nodiscard]] port::Task<Result<Buffer>> read_bytes(storage::NeedBytes need);
    [[nodiscard]] Error failed_read(Offset segment, port::DiskError error);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    Instant aged_at_;
};

}  // namespace dlog::partition
