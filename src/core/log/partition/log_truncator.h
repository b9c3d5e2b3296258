/// Truncates a follower's log where it diverges from the leader's, or resets it.
#pragma once

#include "base/buffer.h"
#include "base/ids.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

class LogCleaner;
class LogWriter;
class SegmentReader;
struct PartitionState;
struct ShardServices;

/// Owned by one core. Methods are documented in `Partition`.
class LogTruncator {
  public:
    LogTruncator(PartitionState& state, LogWriter& writer, SegmentReader& segments,
                 LogCleaner& cleaner);

    [[nodiscard]] port::Task<Result<void>> truncate_to(Offset end);
    [[nodiscard]] port::Task<Result<void>> reset_to(Offset start, Buffer state);
    /// True while a crash could restore truncated records. Appends are not allowed meanwhile.
    [[nodiscard]] bool is_cutting() const { return is_cutting_; }

  private:
    [[nodiscard]] port::Task<Result<void>> cut_off(Offset end);
    [[nodiscard]] port::Task<Result<void>> restart_empty(Offset start, Buffer state);
    [[nodiscard]] port::Task<Result<void>> store(Offset end);
    [[nodiscard]] port::Task<Result<storage::Truncation>> find_cut(Offset end);
    void note_truncation(const storage::LostRange& lost);
    [[nodiscard]] port::Task<Result<void>> sync_truncations();

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogWriter& writer_;
    SegmentReader& segments_;
    LogCleaner& cleaner_;
    bool is_cutting_ = false;
};

}  // namespace dlog::partition
