// The Log methods that truncate or reset a follower's log.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "storage/log.h"
#include "storage/remote_range.h"

namespace dlog::storage {

LostRange Log::truncate(Truncation cut) {
    DLOG_ASSERT(!is_writing_);
    DLOG_ASSERT(log_start_offset_ <= cut.end() && cut.end() <= persisted_offset(), cut.end());
    DLOG_ASSERT(!swapping_ || swapping_->end_offset <= cut.end(), cut.end());
    const LogPosition end{cut.end(), cut.active.base_offset, cut.active.size_bytes};
    const LostRange lost{end.offset, log_end_offset()};
    if (end.offset == log_end_offset()) return lost;
    const bool has_file = end.segment <= last_created_;
    while (active().base_offset > end.segment) drop_active();
    DLOG_ASSERT(active().base_offset == end.segment && active().size_bytes >= end.position,
                end.segment);
    size_bytes_ -= active().size_bytes - end.position;
    active() = cut.active;
    active_first_timestamp_ = cut.active_first_timestamp;
    active_index_ = std::make_shared<SegmentIndex>(std::move(cut.index));
    remote_end_ = std::min(remote_end_, end.offset);
    epochs_.truncate_end(end.offset);
    // The scan cannot find the producers whose batches all precede the first segment.
    cut.producers.merge(producers_before(producers_.states(), segments_.front().base_offset));
    producers_ = ProducerTable();
    for (const auto& [id, state] : cut.producers) producers_.restore(id, state);
    transactions_.truncate_end(end.offset);
    commit_index_.truncate_end(end.offset);
    verified_.forget(end.segment, end.position);
    if (end.offset >= tail_.begin().offset) {
        tail_.truncate(end);
    } else {
        tail_.reset(end);
    }
    last_created_ = std::min(last_created_, end.segment);
    if (has_file) {
        forget_repairs(end.segment);
        // Remove the stale indexes, which could look valid once the segment grows again.
        repairs_.push_back(RemoveIndexes{end.segment});
        repairs_.push_back(TruncateSegment{end.segment, end.position});
    }
    begin_history({.first_segment = uncovered_cut_ ? uncovered_cut_->first_segment : Offset{0},
                   .end = end.offset});
    return lost;
}

LostRange Log::reset(LogImage image) {
    DLOG_ASSERT(!is_writing_ && image.segments.size() == 1 && image.segments[0].is_empty());
    const Offset start = image.segments[0].base_offset;
    DLOG_ASSERT(start >= log_start_offset_ && start <= kOffsetMax, start, log_start_offset_);
    const LostRange lost{std::min(start, log_end_offset()), log_end_offset()};
    for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
        forget_repairs(segment->base_offset);
        repairs_.push_back(RemoveSegment{segment->base_offset});
    }
    segments_ = {{.base_offset = start, .end_offset = start}};
    size_bytes_ = 0;
    log_start_offset_ = std::max(log_start_offset_, image.log_start_offset);
    remote_end_ = image.remote_end;
    DLOG_ASSERT(local_log_start_offset() == start, log_start_offset_, remote_end_, start);
    active_first_timestamp_ = kNoTimestamp;
    active_index_ = std::make_shared<SegmentIndex>(start);
    epochs_ = EpochList();
    for (const EpochStart& epoch : image.epochs) epochs_.append(epoch.epoch, epoch.start_offset);
    epochs_.truncate_start(log_start_offset_);
    producers_ = ProducerTable();
    for (const auto& [id, state] : image.producers) producers_.restore(id, state);
    transactions_ = EndedTransactions();
    commit_index_ = std::move(image.commit_index);
    verified_ = VerifiedRanges();
    tail_.reset({start, start, 0});
    last_created_ = start - 1;
    swapping_.reset();
    cleaned_to_ = image.cleaned_to;
    begin_history({.first_segment = start, .end = start});
    return lost;
}

/// Increments the log's generation and makes the persisted position its only rollback point, after
/// a truncation or reset.
void Log::begin_history(CutBounds cut) {
    ++generation_;
    ++replacements_;
    sealed_.clear();
    marks_.clear();
    marks_.push_back(mark_here());
    uncovered_cut_ = cut;
    cleaned_to_ = std::min(cleaned_to_, cut.end);
    persisted_since_checkpoint_ = 0;
    is_dirty_ = true;
    is_checkpoint_urgent_ = true;
}

}  // namespace dlog::storage
