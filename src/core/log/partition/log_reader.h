/// Reads a partition's log from memory, from segment files, or, if this replica lacks the records,
/// from other replicas or tiered storage.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/decode_offload.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

class SegmentReader;
class TieredLog;
struct PartitionState;
struct ShardServices;

/// Owned by one core. Methods are documented at their counterparts in `Partition`.
class LogReader {
  public:
    LogReader(PartitionState& state, SegmentReader& segments, TieredLog& tier);

    [[nodiscard]] std::optional<Result<ReadResult>> read_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read(ReadRequest request);
    [[nodiscard]] port::Task<Result<Buffer>> read_records(ReadRequest request);
    /// Reads the local log as stored, including placeholder batches and batches emptied by
    /// compaction.
    [[nodiscard]] port::Task<Result<ReadResult>> read_held(ReadRequest request);

    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_for_timestamp(Timestamp time,
                                                                           Offload offload,
                                                                           Offset from);
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_of_max_timestamp(Offload offload,
                                                                              Offset from);

    /// Returns the error for a client that needs corrupt records. A client gives up or skips them
    /// after kCorrupt, so the error is retriable while a repair from another replica is likely.
    [[nodiscard]] Error reject_corrupt();

    /// Records that the latest batch, which ends at `end`, is a placeholder (header without
    /// records).
    void note_outline(Offset end) { outlined_to_ = end; }
    /// Call after a repair. It resets the period during which reads of corrupt data get a retriable
    /// error.
    void note_repaired() { repaired_until_ = {}; }

  private:
    [[nodiscard]] std::optional<Result<ReadResult>> read_held_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_for_client(ReadRequest request);
    [[nodiscard]] bool needs_tier(Offset from, std::optional<Error> local_error) const;
    [[nodiscard]] port::Task<Result<ReadResult>> read_skipping_empty(ReadRequest request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_file(ReadRequest request);
    [[nodiscard]] Offset limit_of(const ReadRequest& request) const;
    [[nodiscard]] Result<void> add_aborted(const ReadRequest& request, ReadResult& result) const;
    [[nodiscard]] port::Task<Result<TimestampOffset>> scan_segment(storage::TimeScan scan,
                                                                   Offload offload);
    [[nodiscard]] port::Task<Result<TimestampOffset>> scan_time(Timestamp time, Offset first,
                                                                Offset end, Offload offload);

    // The functions below serve reads under replication.mode=record (log_reader_remote.cc).
    [[nodiscard]] bool may_be_outlined(Offset from) const;
    [[nodiscard]] port::Task<Result<Buffer>> read_replicas(ReadRequest request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_spread(ReadRequest request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_whole(ReadRequest request);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    SegmentReader& segments_;
    TieredLog& tier_;
    Offset outlined_to_;  ///< There are no placeholder batches after this offset.
    Instant repaired_until_{
        /// Until this time, reads of corrupt data get a retriable error. 0 if there was no such
        /// read.
        0};
};

}  // namespace dlog::partition
