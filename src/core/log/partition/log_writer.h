/// Writes a partition's log to its segment files, syncs them, and records the recovery point in the
/// checkpoint.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "partition/partition_types.h"
#include "partition/segment_marker.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

class CommitTimes;
struct PartitionState;
struct ShardServices;

/// Owned by one core. Runs three loops (write, sync, checkpoint), at most one instance of each. A
/// loop exits when it is idle, and the preceding stage restarts it.
class LogWriter {
  public:
    LogWriter(PartitionState& state, CommitTimes& times);

    /// Each starts its loop unless it is already running.
    void start_writing();
    void start_syncing();
    void start_checkpoint();
    /// Makes the log sync up to `end` as soon as that is written, even under write.caching.
    void request_sync(Offset end) { requested_sync_ = end; }
    /// Waits until the log is durable up to `end`. Fails if it is rolled back or closed meanwhile.
    [[nodiscard]] port::Task<Result<void>> sync_to(Offset end);

    /// Checkpoints the current log state, after any checkpoint in progress. `is_clean` marks a
    /// clean shutdown: the log ends at this checkpoint.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_checkpoint(bool is_clean);
    /// Returns the log start offset that would survive a restart.
    [[nodiscard]] Offset persisted_start() const { return persisted_start_; }

    /// Waits until no write is in progress. It returns even under continuous appends.
    [[nodiscard]] port::Task<void> wait_for_write_gap();
    /// Gives the caller exclusive write access, through `write_pending`, until `hand_back`.
    [[nodiscard]] port::Task<void> take_over();
    void hand_back();
    /// Writes the unwritten batches, or a first part of them, to the segment files.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_pending();

  private:
    [[nodiscard]] port::Task<void> write_loop();
    /// True if a checkpoint must precede the next write.
    [[nodiscard]] bool needs_checkpoint() const;
    [[nodiscard]] port::Task<port::DiskResult<void>> perform(std::vector<storage::WriteStep> steps);
    [[nodiscard]] port::Task<void> sync_loop();
    [[nodiscard]] port::Task<void> sync_later();
    [[nodiscard]] port::Task<void> checkpoint_once();
    [[nodiscard]] port::Task<void> mark(Offset segment);
    [[nodiscard]] port::Task<port::DiskResult<void>> unmark();
    [[nodiscard]] bool is_sync_requested() const;
    void after_written();
    void after_lost(const storage::LostRange& lost, port::DiskError error, std::string_view what);
    void note_stored();

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    CommitTimes& times_;
    Offset persisted_start_;
    Offset requested_sync_;
    SegmentMarker marker_;
    std::optional<Offset> marked_;  ///< The segment that the last-segment marker file names.
    /// Truncated segments to sync before the next write. At first it has the last segment, which a
    /// killed process may have truncated.
    std::vector<Offset> truncated_;
    bool is_marking_ = false;
    int pauses_wanted_ = 0;  ///< The number of callers waiting for a gap between writes.
    bool is_writing_ = false;
    bool is_syncing_ = false;
    bool is_checkpointing_ = false;
    bool is_sync_scheduled_ = false;
    bool has_failed_sync_ = false;  ///< Roll back the log when the current write ends.
};

}  // namespace dlog::partition
