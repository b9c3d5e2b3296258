/// Brings a partition's log from memory to its files, from there to stable storage, and notes in
/// the checkpoint how far that went.
#pragma once

#include <optional>
#include <string_view>

#include "base/ids.h"
#include "partition/segment_marker.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"

namespace dlog::partition {

struct PartitionState;
struct ShardServices;

/// Belongs to one core. Three loops move bytes, each at most once at a time. Each ends when it has
/// nothing to do and is started by the step before it.
class LogWriter {
  public:
    explicit LogWriter(PartitionState& state);

    /// Each starts its loop unless that runs.
    void start_writing();
    void start_syncing();
    void start_checkpoint();

    /// Writes a checkpoint of the log as it is now, after one that is under way. `is_clean`: the
    /// log ends with it, and the next start need not look for more.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_checkpoint(bool is_clean);
    /// The log's start that the next start of the node finds.
    [[nodiscard]] Offset persisted_start() const { return persisted_start_; }

    /// Returns at a moment when no write is under way, however many follow each other.
    [[nodiscard]] port::Task<void> pause_of_writes();
    /// From its return to `hand_back` nobody but the caller writes, by `write_pending`.
    [[nodiscard]] port::Task<void> take_over();
    void hand_back();
    /// Writes what the log has in memory for the files, or a first part of it.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_pending();

  private:
    [[nodiscard]] port::Task<void> write_loop();
    [[nodiscard]] port::Task<void> sync_loop();
    [[nodiscard]] port::Task<void> sync_later();
    [[nodiscard]] port::Task<void> checkpoint_once();
    [[nodiscard]] port::Task<void> mark(Offset segment);
    [[nodiscard]] port::Task<port::DiskResult<void>> unmark();
    void after_written();
    void after_lost(const storage::LostRange& lost, port::DiskError error, std::string_view what);
    void note_stored();

    PartitionState& state_;
    ShardServices& services_;
    storage::Log& log_;
    Offset persisted_start_;
    SegmentMarker marker_;
    std::optional<Offset> marked_;  ///< The segment that this writer has last put into the marker.
    bool is_marking_ = false;
    int pauses_wanted_ = 0;  ///< By those who wait for a moment between two writes.
    bool is_writing_ = false;
    bool is_syncing_ = false;
    bool is_checkpointing_ = false;
    bool is_sync_scheduled_ = false;
    bool has_failed_sync_ = false;  ///< The log goes back once the write under way has ended.
};

}  // namespace dlog::partition
