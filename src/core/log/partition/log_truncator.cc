#include "partition/log_truncator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/log_cleaner.h"
#include "partition/log_writer.h"
#include "partition/partition_state.h"
#include "partition/segment_reader.h"
#include "partition/services.h"
#include "port/clock.h"
#include "storage/checkpoint.h"
#include "storage/log.h"
#include "storage/remote_range.h"
#include "storage/truncation_scan.h"

namespace dlog::partition {

using port::Task;

LogTruncator::LogTruncator(PartitionState& state, LogWriter& writer, SegmentReader& segments,
                           LogCleaner& cleaner)
    : state_(state),
      services_(state.services),
      log_(*state.log),
      writer_(writer),
      segments_(segments),
      cleaner_(cleaner) {}

Task<Result<void>> LogTruncator::truncate_to(Offset end) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const PartitionState::Work work = state_.begin_work();
    co_await writer_.take_over();
    const Result<void> done = co_await cut_off(end);
    writer_.hand_back();
    co_return done;
}

Task<Result<void>> LogTruncator::reset_to(Offset start, Buffer state) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const PartitionState::Work work = state_.begin_work();
    co_await cleaner_.suspend();
    co_await writer_.take_over();
    const Result<void> done = co_await restart_empty(start, std::move(state));
    writer_.hand_back();
    cleaner_.resume();
    co_return done;
}

Task<Result<void>> LogTruncator::cut_off(Offset end) {
    DLOG_ASSERT(end >= state_.high_watermark || state_.config().write_caching, end,
                state_.high_watermark);
    const Offset first = std::max(log_.log_start_offset(), log_.segments().front().base_offset);
    if (end < first || end > log_.log_end_offset()) {
        co_return unexpected(Error::kOffsetOutOfRange);
    }
    state_.high_watermark = std::min(state_.high_watermark, end);
    if (end < log_.log_end_offset()) {
        DLOG_CO_TRY(co_await store(end));
        DLOG_CO_TRY_ASSIGN(storage::Truncation cut, co_await find_cut(end));
        const std::size_t held_before = log_.tail_bytes_held();
        services_.indexes.erase(
            state_.dir.file_path(cut.active.base_offset, storage::FileKind::kLog));
        const storage::LostRange lost = log_.truncate(std::move(cut));
        services_.tail_bytes_held -= held_before - log_.tail_bytes_held();
        note_truncation(lost);
    }
    co_return co_await sync_truncations();
}

Task<Result<void>> LogTruncator::restart_empty(Offset start, Buffer state) {
    DLOG_ASSERT(start >= state_.high_watermark || state_.config().write_caching, start,
                state_.high_watermark);
    if (start < log_.log_start_offset() || start > storage::kOffsetMax) {
        co_return unexpected(Error::kOffsetOutOfRange);
    }
    auto image = storage::decode_install_image(state.view(), start);
    if (!image) co_return unexpected(Error::kCorrupt);
    // After a crash, an existing segment file with base offset `start` would be mistaken for the
    // new first segment. Its records can be dropped: the leader has committed different ones there.
    const auto& segments = log_.segments();
    const auto same = std::ranges::find(segments, start, &storage::Segment::base_offset);
    if (same != segments.end() && !same->is_empty()) DLOG_CO_TRY(co_await cut_off(start));

    const auto swapping = log_.swapping();
    const std::size_t held_before = log_.tail_bytes_held();
    const storage::LostRange lost = log_.reset(*std::move(image));
    services_.hybrid_clock.observe(log_.commit_index().latest());
    services_.tail_bytes_held -= held_before - log_.tail_bytes_held();
    state_.dir.read_by_names();
    state_.high_watermark = start;
    note_truncation(lost);
    DLOG_CO_TRY(co_await sync_truncations());
    if (swapping) {
        co_await state_.dir.remove_rewritten({swapping->base_offset, swapping->end_offset});
    }
    co_return {};
}

/// Writes all pending batches and syncs the log up to `end`.
Task<Result<void>> LogTruncator::store(Offset end) {
    while (log_.has_unwritten()) {
        const auto written = co_await writer_.write_pending();
        if (!written) co_return unexpected(error_of(written.error()));
    }
    while (log_.persisted_offset() < end) {
        if (log_.written_offset() < end) co_return unexpected(Error::kStorageFailed);
        writer_.start_syncing();
        co_await state_.progress.wait();
        if (state_.is_closed) co_return unexpected(Error::kClosed);
    }
    co_return {};
}

Task<Result<storage::Truncation>> LogTruncator::find_cut(Offset end) {
    while (true) {
        const std::uint64_t replacements = log_.replacements();
        const auto file = co_await state_.dir.read_checkpoint();
        std::optional<storage::LogImage> checkpoint;
        // During a segment swap, the checkpoint may still describe the old segments.
        if (file && *file && !log_.swapping()) {
            auto decoded = storage::decode_checkpoint((*file)->view());
            if (decoded) checkpoint = *std::move(decoded);
        }
        storage::TruncationScan scan(log_.segments(), checkpoint ? &*checkpoint : nullptr, end,
                                     state_.config(), services_.hybrid_clock.wall_now());
        while (const auto need = scan.need()) {
            const auto bytes =
                co_await state_.dir.read_segment(need->segment, need->position, need->size_bytes);
            if (state_.is_closed) co_return unexpected(Error::kClosed);
            if (log_.replacements() != replacements) break;
            if (bytes) {
                scan.feed(bytes->view());
            } else {
                scan.feed_unreadable(bytes.error() == port::DiskError::kNotFound
                                         ? storage::CorruptionReason::kMissingFile
                                         : storage::CorruptionReason::kUnreadable);
            }
        }
        if (log_.replacements() != replacements) continue;
        if (!scan.corruption()) co_return scan.finish();
        segments_.report(*scan.corruption());
        co_return unexpected(Error::kCorrupt);
    }
}

void LogTruncator::note_truncation(const storage::LostRange& lost) {
    is_cutting_ = true;
    state_.lost_appends.note(log_.generation(), lost.begin_offset, Error::kNotLeader);
    services_.ports.log.info("truncating a log that diverges from the leader's",
                             {{"folder", state_.dir.path()},
                              {"from_offset", lost.begin_offset},
                              {"to_offset", lost.end_offset}});
    state_.notify_readers();
}

/// Makes pending truncations durable.
Task<Result<void>> LogTruncator::sync_truncations() {
    while (log_.has_unwritten()) {
        const auto written = co_await writer_.write_pending();
        if (!written) co_return unexpected(error_of(written.error()));
    }
    // File deletions must be durable too.
    const auto synced = co_await state_.dir.sync({});
    if (!synced) co_return unexpected(error_of(synced.error()));
    is_cutting_ = false;
    co_return {};
}

}  // namespace dlog::partition
