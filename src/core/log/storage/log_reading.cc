// The Log methods that plan reads and look up offsets by timestamp.

#include <algorithm>

#include "storage/log.h"

namespace dlog::storage {

std::optional<std::size_t> Log::find_segment(Offset offset) const {
    const auto after = std::ranges::upper_bound(segments_, offset, {}, &Segment::base_offset);
    if (after == segments_.begin()) return std::nullopt;
    return static_cast<std::size_t>(after - segments_.begin()) - 1;
}

std::shared_ptr<const SegmentIndex> Log::index_in_memory(Offset segment) const {
    if (segment == active().base_offset) return active_index_;
    const auto sealed = std::ranges::find(sealed_, segment, &SealedIndex::segment);
    return sealed == sealed_.end() ? nullptr : sealed->index;
}

Result<ReadPlan> Log::read(const ReadRequest& request) const {
    const Offset first =
        request.includes_deleted ? segments_.front().base_offset : local_log_start_offset();
    if (request.from < first || request.from > log_end_offset()) {
        return unexpected(Error::kOffsetOutOfRange);
    }
    ReadRequest wanted = request;
    wanted.limit = std::min(wanted.limit, log_end_offset());
    if (wanted.from >= wanted.limit) return NothingToRead{};
    if (wanted.from < tail_.begin().offset) return plan_file_read(wanted);
    std::optional<IndexEntry> hint;
    if (wanted.from >= active_index_->covers_from().offset)
        hint = active_index_->floor(wanted.from);
    Tail::Read read = tail_.read(wanted, hint);
    if (read.size_bytes == 0) return NothingToRead{};
    return read;
}

ReadPlan Log::plan_file_read(const ReadRequest& request) const {
    if (const Corruption* corruption = verified_.corruption_at(request.from))
        return CorruptRead{*corruption};
    const auto i = find_segment(request.from);
    const Offset hole_begin = i ? segments_[*i].end_offset : local_log_start_offset();
    if (!i || request.from >= hole_begin) {
        const Offset next = segments_[i ? *i + 1 : 0].base_offset;
        return CorruptRead{{.segment = hole_begin,
                            .first_offset = hole_begin,
                            .next_offset = next,
                            .reason = CorruptionReason::kMissingFile}};
    }
    FileRead plan{.request = request, .segment = segments_[*i]};
    const Offset base = plan.segment.base_offset;
    // Read only the part of the segment that has been written to the file.
    if (const LogPosition& written = written_mark().at; base == written.segment) {
        plan.segment.size_bytes = written.position;
        plan.segment.end_offset = written.offset;
    }
    plan.scan_from = {base, 0};
    plan.index = index_in_memory(base);
    if (plan.index && request.from < plan.index->covers_from().offset) plan.index = nullptr;
    if (const auto boundary = verified_.find_boundary(base, request.from)) {
        plan.scan_from = *boundary;
    } else if (plan.index != nullptr) {
        plan.scan_from = plan.index->floor(request.from);
    }
    return plan;
}

void Log::note_unreadable(Offset segment, CorruptionReason reason) {
    const auto found = std::ranges::find(segments_, segment, &Segment::base_offset);
    if (found == segments_.end() || found->is_empty()) return;
    verified_.forget(segment, 0);
    verified_.note_corruption({.segment = segment,
                               .position = 0,
                               .end_position = found->size_bytes,
                               .first_offset = found->base_offset,
                               .next_offset = found->end_offset,
                               .reason = reason});
}

void Log::adopt_index_prefix(const SegmentIndex& prefix) {
    if (prefix.base_offset() != active_index_->base_offset() || active_index_->is_complete())
        return;
    active_index_->prepend(prefix);
}

std::optional<TimeScan> Log::find_time(Timestamp time, Offset from) const {
    for (const Segment& segment : segments_) {
        if (segment.max_timestamp < time || segment.is_empty()) continue;
        if (segment.end_offset <= from) continue;
        TimeScan scan{.segment = segment.base_offset,
                      .from = std::max({segment.base_offset, local_log_start_offset(), from}),
                      .time = time};
        const auto index = index_in_memory(segment.base_offset);
        if (index != nullptr && index->is_complete()) {
            scan.from = std::max(scan.from, index->time_floor(time));
        } else {
            scan.needs_index = true;
        }
        return scan;
    }
    return std::nullopt;
}

std::optional<TimeScan> Log::find_max_time(Offset from) const {
    const auto first = std::ranges::upper_bound(segments_, from, {}, &Segment::end_offset);
    const auto latest =
        std::ranges::max_element(first, segments_.end(), {}, &Segment::max_timestamp);
    if (latest == segments_.end() || latest->max_timestamp < Timestamp{0}) return std::nullopt;
    return TimeScan{
        .segment = latest->base_offset,
        .from = std::max({latest->max_timestamp_offset, local_log_start_offset(), from}),
        .time = latest->max_timestamp};
}

void Log::evict_tail(std::size_t target_bytes) {
    tail_.evict(target_bytes, written_mark().at.offset);
}

}  // namespace dlog::storage
