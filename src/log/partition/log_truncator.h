/// Cuts off the end of a follower's log where the leader's goes on otherwise, or begins it anew.
#pragma once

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

/// Belongs to one core. `Partition` describes the calls.
class LogCutter {
  public:
    LogCutter(PartitionState& state, LogWriter& writer, SegmentReader& segments,
              LogCleaner& cleaner);

    [[nodiscard]] port::Task<Result<void>> truncate_to(Offset end);
    [[nodiscard]] port::Task<Result<void>> reset_to(Offset start);
    /// True while records that were cut off could still come back: nothing may be appended.
    [[nodiscard]] bool is_cutting() const { return is_cutting_; }

  private:
    [[nodiscard]] port::Task<Result<void>> cut_off(Offset end);
    [[nodiscard]] port::Task<Result<void>> begin_anew(Offset start);
    [[nodiscard]] port::Task<Result<void>> store(Offset end);
    [[nodiscard]] port::Task<Result<storage::LogCut>> find_cut(Offset end);
    void lose_history(const storage::LostRange& lost);
    [[nodiscard]] port::Task<Result<void>> make_cuts_last();

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    LogWriter& writer_;
    SegmentReader& segments_;
    LogCleaner& cleaner_;
    bool is_cutting_ = false;
};

}  // namespace dlog::partition
