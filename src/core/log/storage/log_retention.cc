// The Log methods that delete old segments (retention and DeleteRecords) and expire producers.

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "storage/local_retention.h"
#include "storage/log.h"

namespace dlog::storage {
namespace {

/// The range of a missing file may be in no segment, so dropping segments does not clear it.
void forget_holes_before(Offset start, VerifiedRanges& verified) {
    for (const Corruption& range : std::vector(verified.damages())) {
        if (range.reason == CorruptionReason::kMissingFile && range.next_offset <= start)
            verified.repaired(range);
    }
}

}  // namespace

bool Log::may_drop(const Segment& segment, Offset committed) const {
    if (segment.is_empty() || segment.end_offset > committed) return false;
    // Truncated records could reappear, and the checkpoint may still refer to this segment.
    if (is_cut_pending(segment.base_offset)) return false;
    // Its file may still have the swap name, from which recovery would restore it.
    return !swapping_ || swapping_->base_offset != segment.base_offset;
}

std::size_t Log::count_expired(Timestamp now, Offset committed) const {
    std::int64_t excess_bytes =
        config_.retention_bytes < 0
            ? -1
            : static_cast<std::int64_t>(size_bytes_) - config_.retention_bytes;
    std::size_t count = 0;
    for (const Segment& segment : segments_) {
        if (!may_drop(segment, committed)) break;
        const Timestamp newest =
            segment.max_timestamp.ms >= 0 ? segment.max_timestamp : segment.last_append;
        const bool is_old = config_.retention_ms >= 0 && now.ms - newest.ms > config_.retention_ms;
        excess_bytes -= static_cast<std::int64_t>(segment.size_bytes);
        const bool is_expired = config_.deletes_old && (is_old || excess_bytes >= 0);
        if (!is_expired && segment.end_offset > log_start_offset_) break;
        ++count;
    }
    return count;
}

Retired Log::delete_before(Offset offset) {
    DLOG_ASSERT(offset <= persisted_offset(), offset, persisted_offset());
    if (offset > log_start_offset_) {
        log_start_offset_ = offset;
        epochs_.truncate_start(offset);
        transactions_.truncate_start(offset);
        is_dirty_ = true;
        is_checkpoint_urgent_ = true;
    }
    std::size_t count = 0;
    while (count < segments_.size() && may_drop(segments_[count], log_start_offset_)) ++count;
    return drop_segments(count, has_remote_range());
}

Retired Log::apply_retention(Timestamp now, Offset committed) {
    DLOG_ASSERT(!has_remote_range(), log_start_offset_, remote_end_);
    return drop_segments(count_expired(now, std::min(committed, persisted_offset())), false);
}

Retired Log::apply_local_retention(Timestamp now, Offset committed, Offset uploaded) {
    const auto limit_of = [this](std::int64_t limit) {
        return !config_.tier.is_enabled || config_.compacts || limit < 0 ? INT64_MAX : limit;
    };
    const std::int64_t ms_max = limit_of(local_retention_ms(config_));
    const std::int64_t bytes_max = limit_of(local_retention_bytes(config_));
    committed = std::min(committed, persisted_offset());
    auto bytes_left = static_cast<std::int64_t>(size_bytes_);
    std::size_t count = 0;
    for (; count < segments_.size() && may_drop(segments_[count], committed); ++count) {
        const Segment& segment = segments_[count];
        // The offsets of missing segments after this one become remote-only too.
        const Offset end =
            &segment == &active() ? segment.end_offset : segments_[count + 1].base_offset;
        bytes_left -= static_cast<std::int64_t>(segment.size_bytes);
        const bool is_past = now.ms - segment.last_append.ms > ms_max || bytes_left >= bytes_max;
        if (end > local_log_start_offset() && !(is_past && end <= uploaded)) break;
    }
    // Under continuous writes the active segment is never idle or completely uploaded, so it must
    // roll before local retention can drop it. Record timestamps decide only the roll.
    const bool is_full = now.ms - active_first_timestamp_.ms > ms_max ||
                         static_cast<std::int64_t>(active().size_bytes) > bytes_max;
    if (is_full && !active().is_empty()) full_segment_ = active().base_offset;
    return drop_segments(count, true);
}

/// With `keeps_start`, the dropped records after the log start become remote-only.
Retired Log::drop_segments(std::size_t count, bool keeps_start) {
    DLOG_ASSERT(!is_writing_);
    if (config_.is_copy) producers_.end_deleted_transactions(log_start_offset_);
    Retired retired{.log_start_offset = log_start_offset_};
    forget_holes_before(log_start_offset_, verified_);
    if (count == 0) return retired;
    if (count == segments_.size()) {
        // Everything is persisted, so the active segment has no pending writes. Its index is not
        // needed, because its file is about to be deleted.
        roll();
        sealed_.clear();
        marks_.clear();
        marks_.push_back(mark_here());
    }
    retired.segments.assign(segments_.begin(),
                            segments_.begin() + static_cast<std::ptrdiff_t>(count));
    segments_.erase(segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count));
    for (const Segment& segment : retired.segments) {
        retired.size_bytes += segment.size_bytes;
        verified_.forget(segment.base_offset, 0);
        std::erase_if(sealed_, [&](const SealedIndex& sealed) {
            return sealed.segment == segment.base_offset;
        });
    }
    size_bytes_ -= retired.size_bytes;
    for (Mark& mark : marks_) {
        // Move a mark at the end of a dropped segment to the start of the next one.
        if (mark.at.segment >= segments_.front().base_offset) continue;
        const Offset base = segments_.front().base_offset;
        DLOG_ASSERT(mark.at.offset == base, mark.at.offset, base);
        mark.at = {base, base, 0};
        mark.segment = {.base_offset = base, .end_offset = base};
        mark.first_timestamp = kNoTimestamp;
    }
    Offset& start = keeps_start ? remote_end_ : log_start_offset_;
    start = std::max(start, segments_.front().base_offset);
    retired.log_start_offset = log_start_offset_;
    forget_holes_before(log_start_offset_, verified_);
    epochs_.truncate_start(log_start_offset_);
    // Remote segments have their own lists of aborted transactions.
    transactions_.truncate_start(local_log_start_offset());
    is_dirty_ = true;
    is_checkpoint_urgent_ = true;
    return retired;
}

std::size_t Log::expire_producers(Timestamp now) {
    // Do not expire producers while a rollback could still need their state.
    if (marks_.size() > 1 || !marks_.back().undo.empty()) return 0;
    const std::size_t count = producers_.expire(now, config_.producer_id_expiration_ms);
    if (count > 0) is_dirty_ = true;
    return count;
}

}  // namespace dlog::storage
