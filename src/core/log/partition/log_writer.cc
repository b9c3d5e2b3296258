#include "partition/log_writer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/log.h"
#include "partition/commit_times.h"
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

/// Under write.caching a sync starts at this many unsynced bytes, or earlier (flush.bytes), because
/// a large sync blocks appends (docs/decisions/0015-short-syncs.md).
constexpr std::int64_t kUnsyncedBytesMax = 16 << 20;
constexpr Duration kDiskProbeAge = milliseconds(100);

}  // namespace

LogWriter::LogWriter(PartitionState& state, CommitTimes& times)
    : state_(state),
      services_(state.services),
      log_(*state.log),
      times_(times),
      persisted_start_(log_.log_start_offset()),
      marker_(services_, state.key) {
    if (const storage::Segment& last = log_.segments().back(); !last.is_empty())
        truncated_.push_back(last.base_offset);
}

// The write loop moves batches from memory to the segment files.

void LogWriter::start_writing() {
    if (is_writing_) return;
    is_writing_ = true;
    services_.ports.spawn.spawn(write_loop());
}

Task<void> LogWriter::write_loop() {
    const PartitionState::Work work = state_.begin_work();
    // Yield, so that appends from the same event loop iteration are written together.
    co_await port::yield(services_.ports.spawn);
    while (log_.has_unwritten()) {
        const auto written = co_await write_pending();
        // Stop after a failure unless more was appended. The next append retries, since space may
        // have been freed.
        if (!written && log_.log_end_offset() == log_.written_offset()) break;
    }
    is_writing_ = false;
    if (pauses_wanted_ > 0) state_.progress.notify_all();
}

bool LogWriter::needs_checkpoint() const {
    // Write a checkpoint before the log gets a second segment. Without one, recovery of a
    // multi-segment log cannot distinguish an unacknowledged torn write from corruption, and would
    // have to leave an offset gap. A single segment is simply treated as a new log.
    const bool is_young = log_.segments().size() == 1;
    return log_.needs_checkpoint() || times_.needs_checkpoint() ||
           (!is_young && !state_.dir.has_checkpoint());
}

/// The caller must have exclusive write access (`is_writing_`).
Task<DiskResult<void>> LogWriter::write_pending() {
    DiskResult<void> written;
    // More batches may be appended during each wait, so check both conditions again after it.
    while (written) {
        if (needs_checkpoint()) {
            written = co_await write_checkpoint(false);
        } else if (!times_.is_covered()) {
            // Recovery bounds the timestamps that no checkpoint has by the clock's stored window.
            written = co_await times_.cover();
        } else {
            break;
        }
    }
    storage::WritePlan plan = log_.take_writes();
    if (plan.empty()) co_return {};
    if (written && removes_segments(plan.steps)) written = co_await unmark();
    if (written) written = co_await perform(std::move(plan.steps));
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

/// Executes a plan, with a sync between its truncations and its writes.
Task<DiskResult<void>> LogWriter::perform(std::vector<storage::WriteStep> steps) {
    auto repairs_end = steps.begin();
    for (auto step = steps.begin(); step != steps.end(); ++step) {
        if (const auto* cut = std::get_if<storage::TruncateSegment>(&*step)) {
            if (std::ranges::count(truncated_, cut->segment) == 0)
                truncated_.push_back(cut->segment);
            repairs_end = step + 1;
        }
    }
    if (!truncated_.empty()) {
        std::vector<storage::WriteStep> repairs(steps.begin(), repairs_end);
        steps.erase(steps.begin(), repairs_end);
        DLOG_CO_TRY(co_await state_.dir.perform(std::move(repairs)));
        const auto synced = co_await state_.dir.sync(truncated_);
        // The error may concern earlier writes to these files, and no later sync would report it.
        if (!synced) has_failed_sync_ = true;
        DLOG_CO_TRY(synced);
        truncated_.clear();
    }
    co_return co_await state_.dir.perform(std::move(steps));
}

Task<void> LogWriter::wait_for_write_gap() {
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

bool LogWriter::is_sync_requested() const {
    return log_.persisted_offset() < std::min(requested_sync_, log_.written_offset());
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
    // Sync a sealed segment immediately, as Kafka does, so that open files do not accumulate.
    if (log_.unsynced_records() >= state_.config().flush_messages ||
        log_.unsynced_bytes() >= flush_bytes || log_.has_unsynced_sealed() || is_sync_requested()) {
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
    services_.ports.log.error(what, {{"folder", state_.dir.path()},
                                     {"error", port::disk_error_name(error)},
                                     {"lost_from_offset", lost.begin_offset},
                                     {"lost_to_offset", lost.end_offset},
                                     {"acknowledged", lost_committed}});
    // A node that has resigned all its partitions would otherwise not notice that its disk failed.
    if (error == DiskError::kIo && !services_.stopping.is_raised())
        services_.hybrid_clock.probe_disk(kDiskProbeAge);
    if (state_.consensus != nullptr) state_.consensus->lost();
    state_.notify_readers();
}

// The sync loop flushes the segment files to stable storage.

void LogWriter::start_syncing() {
    // After a failed sync, nothing may count as persisted until the log has been rolled back.
    if (is_syncing_ || has_failed_sync_) return;
    is_syncing_ = true;
    services_.ports.spawn.spawn(sync_loop());
}

Task<Result<void>> LogWriter::sync_to(Offset end) {
    const PartitionState::Work work = state_.begin_work();
    const std::uint64_t generation = log_.generation();
    while (log_.persisted_offset() < end) {
        start_syncing();
        co_await state_.progress.wait();
        if (state_.is_closed) co_return unexpected(Error::kClosed);
        if (generation != log_.generation()) co_return unexpected(Error::kStorageFailed);
    }
    co_return {};
}

Task<void> LogWriter::sync_loop() {
    const PartitionState::Work work = state_.begin_work();
    while (true) {
        const storage::SyncTarget target = log_.sync_target();
        if (target.segments.empty()) break;
        const std::uint64_t generation = log_.generation();
        const auto synced = co_await state_.dir.sync(target.segments);
        ++services_.metrics.synced_partitions;
        if (!synced) {
            // The log cannot be rolled back during a write, so the write loop does it afterwards.
            if (log_.is_writing()) {
                has_failed_sync_ = true;
            } else {
                after_lost(log_.sync_failed(), synced.error(), "a sync failed");
                // After a failed fsync, the bytes stay readable in the page cache, but a retry
                // would not write them. Truncate them before this process or the next one reads the
                // files.
                if (log_.has_unwritten()) start_writing();
            }
            break;
        }
        if (generation == log_.generation() && marked_ != target.segments.back()) {
            co_await mark(target.segments.back());
        }
        // Without a checkpointed timestamp, a crash leaves a gap that reaches back to the time 0.
        const bool has_first_timestamps = log_.persisted_offset() == times_.index().start() &&
                                          times_.index().latest() > HybridTime{};
        if (generation == log_.generation()) log_.persisted(target);
        const Offset visible = state_.high_watermark;
        note_stored();
        // Under write.caching the high watermark does not move on a sync, so wake the waiters here.
        if (visible == state_.high_watermark) state_.progress.notify_all();
        if (has_first_timestamps || log_.checkpoint_need() == storage::CheckpointNeed::kNow) {
            start_checkpoint();
        }
        if (state_.config().write_caching && !is_sync_requested()) break;
    }
    is_syncing_ = false;
    // A waiter that needs more than this sync covered could not start the next one until now.
    if (state_.config().write_caching) state_.progress.notify_all();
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

// `mark` and `unmark` write and remove the file that names the log's last segment. A `mark` that
// begins while `unmark` runs refers to the log after the truncation, so its segment is not being
// deleted.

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

// The functions below write log.checkpoint, from which a restart begins its recovery scan.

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
    co_await times_.seal();
    const storage::LogImage image = log_.image(is_clean);
    const auto written = co_await state_.dir.write_checkpoint(storage::encode_checkpoint(image),
                                                              image.has_remote_range());
    if (written) {
        log_.checkpointed(image);
        persisted_start_ = std::max(persisted_start_, image.log_start_offset);
        co_await times_.checkpointed(&image.commit_index);
    } else {
        services_.ports.log.warn(
            "cannot write a log checkpoint; recovery at restart will take longer",
            {{"folder", state_.dir.path()}, {"error", port::disk_error_name(written.error())}});
    }
    is_checkpointing_ = false;
    state_.progress.notify_all();
    co_return written;
}

}  // namespace dlog::partition
