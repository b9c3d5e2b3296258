/// Reads a partition's log: from memory, from its files, and from other replicas what this one
/// lacks.
#pragma once

#include <optional>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/decoding.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

class SegmentReader;
struct PartitionState;
struct ShardServices;

/// Belongs to one core. `Partition` describes the calls that have its names.
class LogReader {
  public:
    LogReader(PartitionState& state, SegmentReader& segments);

    [[nodiscard]] std::optional<Result<ReadResult>> read_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read(ReadRequest request);
    [[nodiscard]] port::Task<Result<Buffer>> read_records(ReadRequest request);
    /// Reads the log as this replica has it: outlines and emptied batches included.
    [[nodiscard]] port::Task<Result<ReadResult>> read_held(ReadRequest request);

    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_for_timestamp(Timestamp time,
                                                                           Offload offload);
    [[nodiscard]] port::Task<Result<TimestampOffset>> offset_of_max_timestamp(Offload offload);

    /// The latest batch, which ends at `end`, is an outline.
    void note_outline(Offset end) { outlined_to_ = end; }
    /// Damage was mended: the next that is met has as much time again.
    void note_mended() { mended_until_ = {}; }

  private:
    [[nodiscard]] std::optional<Result<ReadResult>> read_held_now(const ReadRequest& request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_behind_emptied(ReadRequest request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_file(ReadRequest request);
    [[nodiscard]] Error refuse_damaged();
    [[nodiscard]] ReadResult empty_read() const;
    [[nodiscard]] Offset limit_of(const ReadRequest& request) const;
    void add_aborted(const ReadRequest& request, ReadResult& result) const;
    [[nodiscard]] port::Task<Result<TimestampOffset>> scan_time(storage::TimeScan scan,
                                                                Offload offload);

    // Where records are spread over the replicas, in log_reader_spread.cc.
    [[nodiscard]] bool may_be_outlined(Offset from) const;
    [[nodiscard]] port::Task<Result<ReadResult>> read_spread(ReadRequest request);
    [[nodiscard]] port::Task<Result<ReadResult>> read_whole(ReadRequest request);

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    SegmentReader& segments_;
    Offset outlined_to_;  ///< No batch behind it is an outline.
    Instant mended_until_{
        0};  ///< Readers of damage are to ask again until then; 0: there were none.
};

}  // namespace dlog::partition
