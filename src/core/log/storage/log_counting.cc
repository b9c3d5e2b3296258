// Counts a log's records from metadata, without reading the segments.

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "record/batch.h"
#include "storage/log.h"

namespace dlog::storage {
namespace {

/// The maximum cached bytes to scan: about 60,000 minimal batches.
constexpr std::size_t kWalkedBytesMax = std::size_t{4} << 20;

bool has_corruption(const VerifiedRanges& verified, Offset from, Offset to) {
    return std::ranges::any_of(verified.damages(), [&](const Corruption& corruption) {
        return corruption.first_offset < to && corruption.next_offset > from;
    });
}

/// Counts the records in `read`. Returns kNotCounted if a batch header is invalid.
std::int64_t count_records_read(const MemoryRead& read) {
    Segment counted{.base_offset = read.first_offset, .end_offset = read.first_offset};
    for (const Buffer& part : read.parts) {
        record::BatchSplitter splitter(part.view());
        while (true) {
            const auto item = splitter.next();
            if (!item) return kNotCounted;
            if (!*item) break;
            counted.add((*item)->header);
        }
    }
    return counted.record_count;
}

}  // namespace

std::optional<std::int64_t> Log::count_committed(Offset end, Offset from) const {
    const Offset start = std::max(local_log_start_offset(), from);
    if (end < start || end > log_end_offset()) return std::nullopt;
    const auto aborted = transactions_.count_aborted(start, end);
    if (!aborted || has_corruption(verified_, start, end)) return std::nullopt;
    std::int64_t count = -*aborted;
    Offset counted_to = start;
    for (const Segment& segment : segments_) {
        if (segment.end_offset <= counted_to) continue;
        if (counted_to >= end) break;
        // The segments before this one are missing.
        if (segment.base_offset > counted_to) return std::nullopt;
        const Offset to = std::min(segment.end_offset, end);
        const auto part = count_in(segment, counted_to, to);
        if (!part) return std::nullopt;
        count += *part;
        counted_to = to;
    }
    DLOG_ASSERT(counted_to == end, counted_to, end);
    // The counts come from the checkpoint, which is untrusted input.
    if (count < 0 || count > end.since(start)) return std::nullopt;
    return count;
}

/// Counts the records of `segment` in the non-empty range [from, to).
std::optional<std::int64_t> Log::count_in(const Segment& segment, Offset from, Offset to) const {
    if (segment.record_count == kNotCounted) return std::nullopt;
    if (segment.is_dense()) return to.since(from);
    if (from > segment.base_offset) return std::nullopt;
    if (to == segment.end_offset) return segment.record_count;
    // Subtract the batches after `to`. They are not committed yet, so they are few and cached in
    // memory.
    const auto plan = read({.from = to, .limit = segment.end_offset, .max_bytes = kWalkedBytesMax});
    const auto* const rest = plan ? std::get_if<MemoryRead>(&*plan) : nullptr;
    if (rest == nullptr || rest->first_offset != to || rest->next_offset != segment.end_offset) {
        return std::nullopt;
    }
    const std::int64_t rest_count = count_records_read(*rest);
    if (rest_count == kNotCounted) return std::nullopt;
    return segment.record_count - rest_count;
}

void Log::repaired(const Corruption& corruption) {
    verified_.repaired(corruption);
    // The other replica may have compacted these records differently, so the count is now unknown.
    const auto forget_count = [&](Segment& segment) {
        if (segment.base_offset == corruption.segment) segment.record_count = kNotCounted;
    };
    std::ranges::for_each(segments_, forget_count);
    for (Mark& mark : marks_) forget_count(mark.segment);
    is_dirty_ = true;
}

}  // namespace dlog::storage
