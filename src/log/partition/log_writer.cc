#include "partition/log_writer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "storage/log.h"

namespace dlog::partition {

using port::DiskError;
using port::DiskResult;
using port::Task;

namespace {

/// Under write.caching a sync begins at this many bytes, or sooner (flush.bytes). Appends wait for
/// one that has much to write (docs/decisions/0015-short-syncs.md).
constexpr std::int64_t kUnsyncedBytesMax = 16 << 20;

}  // namespace

LogWriter::LogWriter(PartitionState& state)
    : state_(state),
      services_(state.services),
      log_(*state.log),
      persisted_start_(log_.log_start_offset()),
      marker_(services_, state.key) {}

// From memory to the files.

void LogWriter::start_writing() {
    if (is_writing_) return;
    is_writing_ = true;
    services_.ports.spawn.spawn(write_loop());
}

Task<void> LogWriter::write_loop() {
    const PartitionState::Work work = state_.begin_work();
    // Appends of the same turn of the loop go out together.
    co_await port::yield(services_.ports.spawn);
    while (log_.has_unwritten()) {
        const auto written = co_await write_pending();
        // The next append tries again, also one that came meanwhile: space may have returned.
        if (!written && log_.log_end_offset() == log_.written_offset()) break;
    }
    is_writing_ = false;
    if (pauses_wanted_ > 0) state_.progress.notify_all();
}

/// The caller is the only one who writes (`is_writing_`).
Task<DiskResult<void>> LogWriter::write_pending() {
    // Recovery knows a log of one segment without a checkpoint for a young one. Of a longer one
    // it could not tell a batch that was torn before it was acknowledged from one that was
    // damaged later, and would have to keep a hole where it lies: without one it does not grow.
    const bool is_young = log_.segments().size() == 1;
    DiskResult<void> written;
    if (log_.needs_checkpoint() || (!is_young && !state_.folder.has_checkpoint())) {
        written = co_await write_checkpoint(false);
    }
    storage::WritePlan plan = log_.take_writes();
    if (plan.empty()) co_return {};
    if (written && removes_segments(plan.steps)) written = co_await unmark();
    if (written) written = co_await state_.folder.perform(std::move(plan.steps));
    if (!written) {
        ++services_.metrics.write_failures;
        after_lost(log_.write_failed(), written.error(), "a write failed");
    } else {
        log_.written();
    }
    if (std::exchange(has_failed_sync_, false)) {
        after_lost(log_.sync_failed(), DiskError::kIo, "a sync failed");
    } else if (written) {
        after_written();
    }
    if (pauses_wanted_ > 0) state_.progress.notify_all();
    co_return written;
}

Task<void> LogWriter::pause_of_writes() {
    ++pauses_wanted_;
    while (log_.is_writing()) co_await state_.progress.wait();
    --pauses_wanted_;
}

Task<void> LogWriter::take_over() {
    ++pauses_wanted_;
    while (is_writing_) co_await state_.progress.wait();
    --pauses_wanted_;
    is_writing_ = true;
}

void LogWriter::hand_back() {
    DLOG_ASSERT(is_writing_ && !log_.is_writing());
    is_writing_ = false;
    if (log_.has_unwritten()) start_writing();
    state_.progress.notify_all();
}

void LogWriter::after_written() {
    if (services_.tail_bytes_held > services_.config.tail_bytes) services_.tail_grew.notify_all();
    if (!state_.config().write_caching) {
        start_syncing();
        return;
    }
    note_stored();
    if (state_.consensus != nullptr) state_.progress.notify_all();
    const auto flush_bytes =
        static_cast<std::uint64_t>(std::min(state_.config().flush_bytes, kUnsyncedBytesMax));
    // A finished segment is synced at once, as Kafka does: no number of them waits with open files.
    if (log_.unsynced_records() >= state_.config().flush_messages ||
        log_.unsynced_bytes() >= flush_bytes || log_.has_unsynced_sealed()) {
        start_syncing();
    } else if (!is_sync_scheduled_ && state_.config().flush_ms != INT64_MAX) {
        is_sync_scheduled_ = true;
        services_.ports.spawn.spawn(sync_later());
    }
}

void LogWriter::after_lost(const storage::LostRange& lost, DiskError error, std::string_view what) {
    DLOG_ASSERT(lost.begin_offset <= lost.end_offset, lost.begin_offset, lost.end_offset);
    const bool lost_committed = lost.begin_offset < state_.high_watermark;
    state_.lost_appends.note(log_.generation(), lost.begin_offset, error_of(error));
    state_.high_watermark = std::min(state_.high_watermark, lost.begin_offset);
    services_.ports.log.error(what, {{"folder", state_.folder.path()},
                                     {"error", port::disk_error_name(error)},
                                     {"lost_from_offset", lost.begin_offset},
                                     {"lost_to_offset", lost.end_offset},
                                     {"acknowledged", lost_committed}});
    if (state_.consensus != nullptr) state_.consensus->lost();
    state_.notify_readers();
}

// Syncing: from the files to stable storage.

void LogWriter::start_syncing() {
    // After a failed sync nothing may be called persisted before the log has gone back.
    if (is_syncing_ || has_failed_sync_) return;
    is_syncing_ = true;
    services_.ports.spawn.spawn(sync_loop());
}

Task<void> LogWriter::sync_loop() {
    const PartitionState::Work work = state_.begin_work();
    while (true) {
        const storage::SyncTarget target = log_.sync_target();
        if (target.segments.empty()) break;
        const std::uint64_t generation = log_.generation();
        const auto synced = co_await state_.folder.sync(target.segments);
        ++services_.metrics.synced_partitions;
        if (!synced) {
            // While a write is under way, the log cannot go back; the write loop does it then.
            if (log_.is_writing()) {
                has_failed_sync_ = true;
            } else {
                after_lost(log_.sync_failed(), synced.error(), "a sync failed");
                // Bytes that a failed sync left in the system's cache read as if they were safe,
                // and another sync would not write them again: they must be gone from the files
                // before this node or the next one looks there.
                if (log_.has_unwritten()) start_writing();
            }
            break;
        }
        if (generation == log_.generation() && marked_ != target.segments.back()) {
            co_await mark(target.segments.back());
        }
        if (generation == log_.generation()) log_.persisted(target);
        const Offset visible = state_.high_watermark;
        note_stored();
        // Under write.caching the high watermark was there before what was synced.
        if (visible == state_.high_watermark) state_.progress.notify_all();
        if (log_.checkpoint_need() == storage::CheckpointNeed::kNow) start_checkpoint();
        if (state_.config().write_caching) break;
    }
    is_syncing_ = false;
}

Task<void> LogWriter::sync_later() {
    const std::shared_ptr<Partition> partition = state_.owner.shared_from_this();
    co_await port::sleep_for(services_.ports.clock, milliseconds(state_.config().flush_ms));
    is_sync_scheduled_ = false;
    if (!state_.is_closed) start_syncing();
}

void LogWriter::note_stored() {
    if (state_.consensus != nullptr) {
        state_.consensus->stored();
    } else {
        state_.set_committed(state_.stored_offset());
    }
}

// The marker of the last segment. A `mark` that begins while `unmark` runs belongs to the log's new
// generation, so it names a segment that stays.

Task<void> LogWriter::mark(Offset segment) {
    is_marking_ = true;
    co_await marker_.write(segment);
    marked_ = segment;
    is_marking_ = false;
    state_.progress.notify_all();
}

Task<DiskResult<void>> LogWriter::unmark() {
    while (is_marking_) co_await state_.progress.wait();
    const auto removed = co_await marker_.remove();
    marked_.reset();
    co_return removed;
}

// Checkpoints.

void LogWriter::start_checkpoint() {
    if (is_checkpointing_ || state_.is_closed) return;
    services_.ports.spawn.spawn(checkpoint_once());
}

Task<void> LogWriter::checkpoint_once() {
    const PartitionState::Work work = state_.begin_work();
    (void)co_await write_checkpoint(false);
}

Task<DiskResult<void>> LogWriter::write_checkpoint(bool is_clean) {
    while (is_checkpointing_) co_await state_.progress.wait();
    is_checkpointing_ = true;
    const storage::LogImage image = log_.image(is_clean);
    const auto written = co_await state_.folder.write_checkpoint(storage::encode_checkpoint(image));
    is_checkpointing_ = false;
    if (written) {
        log_.checkpointed(image);
        persisted_start_ = std::max(persisted_start_, image.log_start_offset);
    } else {
        services_.ports.log.warn(
            "a checkpoint could not be written; a restart will scan more",
            {{"folder", state_.folder.path()}, {"error", port::disk_error_name(written.error())}});
    }
    state_.progress.notify_all();
    co_return written;
}

}  // namespace dlog::partition
