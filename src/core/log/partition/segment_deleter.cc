#include "partition/segment_deleter.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "partition/log_writer.h"
#include "partition/partition.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

LogRetention::LogRetention(PartitionState& state, LogWriter& writer)
    : state_(state), services_(state.services), log_(*state.log), writer_(writer) {}

Task<void> LogRetention::apply() {
    if (state_.is_closed) co_return;
    const PartitionState::Work work = state_.begin_work();
    co_await writer_.wait_for_write_gap();
    const Timestamp now = services_.hybrid_clock.expiry_now();
    (void)log_.expire_producers(now);
    storage::Retired retired;
    if (state_.owner.tier().is_managed() || log_.has_remote_range()) {
        // The settings may predate the remote range, so they must not move the log start past it.
        const Offset uploaded = std::min(state_.kept_for_tier, state_.kept_for_ledger);
        retired = log_.apply_local_retention(now, state_.high_watermark, uploaded);
    } else if (state_.consensus == nullptr ||
               (state_.leadership.is_here && services_.has_current_settings())) {
        // Only the leader applies retention, so that one clock decides for all replicas. With stale
        // settings it could delete records under a legal hold.
        const Offset end = std::min(state_.high_watermark, state_.kept_for_ledger);
        retired = log_.apply_retention(now, end);
    } else {
        retired = log_.delete_before(log_.log_start_offset());
    }
    co_await remove_segments(&retired);
}

/// Deletes the files of dropped segments, including any that an earlier call failed to delete.
Task<void> LogRetention::remove_segments(const storage::Retired* retired) {
    if (state_.consensus != nullptr) state_.consensus->trimmed();
    if (log_.has_unwritten()) writer_.start_writing();
    if (!retired->segments.empty()) {
        services_.metrics.deleted_segments += retired->segments.size();
        state_.notify_readers();
        services_.ports.log.info("deleting old segments",
                                 {{"folder", state_.dir.path()},
                                  {"segments", retired->segments.size()},
                                  {"bytes", retired->size_bytes},
                                  {"log_start_offset", retired->log_start_offset},
                                  {"local_log_start_offset", log_.local_log_start_offset()}});
    }
    for (const storage::Segment& segment : retired->segments) {
        retired_.push_back(segment.base_offset);
    }
    if (retired_.empty()) co_return;
    const Offset last = retired_.back();
    std::vector<storage::WriteStep> indexes;
    std::vector<storage::WriteStep> files;
    for (const Offset segment : retired_) {
        indexes.emplace_back(storage::RemoveIndexes{segment});
        files.emplace_back(storage::RemoveSegment{segment});
    }
    // Delete the indexes first: recovery does not need them, and on a full disk that frees space
    // for the checkpoint. Delete the segments only after the checkpoint no longer lists them.
    auto removed = co_await state_.dir.perform(std::move(indexes));
    if (removed) removed = co_await writer_.write_checkpoint(false);
    if (removed) removed = co_await state_.dir.perform(std::move(files));
    if (removed) {
        std::erase_if(retired_, [&](Offset segment) { return segment <= last; });
        co_return;
    }
    services_.ports.log.warn(
        "old segments could not be removed; will retry",
        {{"folder", state_.dir.path()}, {"error", port::disk_error_name(removed.error())}});
}

Task<Result<Offset>> LogRetention::delete_records(std::optional<Offset> before) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const PartitionState::Work work = state_.begin_work();
    const Offset start = before.value_or(state_.high_watermark);
    if (start < Offset{0} || start > state_.high_watermark) {
        co_return unexpected(Error::kOffsetOutOfRange);
    }
    // Under write.caching, committed records may be unsynced, but the log must be durable up to its
    // start offset.
    DLOG_CO_TRY(co_await writer_.sync_to(start));
    co_await writer_.wait_for_write_gap();
    const storage::Retired retired = log_.delete_before(start);
    state_.notify_readers();
    co_await remove_segments(&retired);
    // Retention may have advanced the start further. Return only an offset that survives a crash.
    const Offset answered = log_.log_start_offset();
    while (writer_.persisted_start() < answered) {
        if (!co_await writer_.write_checkpoint(false)) co_return unexpected(Error::kStorageFailed);
    }
    co_return answered;
}

}  // namespace dlog::partition
