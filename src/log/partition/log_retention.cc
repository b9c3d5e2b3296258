#include "partition/log_retention.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "partition/log_writer.h"
#include "partition/partition_state.h"
#include "partition/services.h"
#include "port/clock.h"
#include "storage/log.h"

namespace dlog::partition {

using port::Task;

LogRetention::LogRetention(PartitionState& state, LogWriter& writer)
    : state_(state), services_(state.services), log_(*state.log), writer_(writer) {}

Task<void> LogRetention::apply() {
    if (state_.is_closed) co_return;
    const PartitionState::Work work = state_.begin_work();
    co_await writer_.pause_of_writes();
    const Timestamp now = services_.ports.clock.wall_now();
    (void)log_.expire_producers(now);
    // One clock decides for all replicas.
    const bool decides = state_.consensus == nullptr || state_.leadership.is_here;
    const Offset end = std::min(state_.high_watermark, state_.kept_from);
    const storage::Retired retired =
        decides ? log_.apply_retention(now, end) : log_.delete_before(log_.log_start_offset());
    co_await remove_segments(&retired);
}

/// Makes what the log has dropped go from the disk, and what an earlier call had to leave there.
Task<void> LogRetention::remove_segments(const storage::Retired* retired) {
    if (state_.consensus != nullptr) state_.consensus->trimmed();
    if (log_.has_unwritten()) writer_.start_writing();
    if (!retired->segments.empty()) {
        services_.metrics.deleted_segments += retired->segments.size();
        state_.notify_readers();
        services_.ports.log.info("old segments are dropped",
                                 {{"folder", state_.folder.path()},
                                  {"segments", retired->segments.size()},
                                  {"bytes", retired->size_bytes},
                                  {"log_start_offset", retired->log_start_offset}});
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
    // No start needs an index, and on a full disk they make room for the checkpoint. The rest goes
    // only when no checkpoint promises it any more.
    auto removed = co_await state_.folder.perform(std::move(indexes));
    if (removed) removed = co_await writer_.write_checkpoint(false);
    if (removed) removed = co_await state_.folder.perform(std::move(files));
    if (removed) {
        std::erase_if(retired_, [&](Offset segment) { return segment <= last; });
        co_return;
    }
    services_.ports.log.warn(
        "old segments could not be removed; the next round tries again",
        {{"folder", state_.folder.path()}, {"error", port::disk_error_name(removed.error())}});
}

Task<Result<Offset>> LogRetention::delete_records(std::optional<Offset> before) {
    if (state_.is_closed) co_return unexpected(Error::kClosed);
    const PartitionState::Work work = state_.begin_work();
    const Offset start = before.value_or(state_.high_watermark);
    if (start < Offset{0} || start > state_.high_watermark) {
        co_return unexpected(Error::kOffsetOutOfRange);
    }
    // Under write.caching what is committed need not be on stable storage, but a start must be.
    const std::uint64_t generation = log_.generation();
    while (log_.persisted_offset() < start) {
        writer_.start_syncing();
        co_await state_.progress.wait();
        if (state_.is_closed) co_return unexpected(Error::kClosed);
        if (generation != log_.generation()) co_return unexpected(Error::kStorageFailed);
    }
    co_await writer_.pause_of_writes();
    const storage::Retired retired = log_.delete_before(start);
    state_.notify_readers();
    co_await remove_segments(&retired);
    // Retention may have gone further: what is answered is what holds after a crash.
    const Offset answered = log_.log_start_offset();
    while (writer_.persisted_start() < answered) {
        if (!co_await writer_.write_checkpoint(false)) co_return unexpected(Error::kStorageFailed);
    }
    co_return answered;
}

}  // namespace dlog::partition
