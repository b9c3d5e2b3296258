// The number of a log's records, as far as it is known without reading them.

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "record/batch.h"
#include "storage/log.h"

namespace dlog::storage {
namespace {

/// The most bytes in memory that are gone through: some 60,000 of the smallest batches.
constexpr std::size_t kWalkedBytesMax = std::size_t{4} << 20;

bool has_damage(const VerifiedRanges& verified, Offset from, Offset to) {
    return std::ranges::any_of(verified.damages(), [&](const Damage& damage) {
        return damage.first_offset < to && damage.next_offset > from;
    });
}

/// The records in what was read; kNotCounted if a header is not sound.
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

std::optional<std::int64_t> Log::count_committed(Offset end) const {
    const Offset start = log_start_offset_;
    if (end < start || end > log_end_offset()) return std::nullopt;
    const auto aborted = transactions_.count_aborted(start, end);
    if (!aborted || has_damage(verified_, start, end)) return std::nullopt;
    std::int64_t count = -*aborted;
    Offset counted_to = start;
    for (const Segment& segment : segments_) {
        if (segment.end_offset <= counted_to) continue;
        if (counted_to >= end) break;
        // Segments before it were lost.
        if (segment.base_offset > counted_to) return std::nullopt;
        const Offset to = std::min(segment.end_offset, end);
        const auto part = count_in(segment, counted_to, to);
        if (!part) return std::nullopt;
        count += *part;
        counted_to = to;
    }
    DLOG_ASSERT(counted_to == end, counted_to, end);
    // The checkpoint may have been made up.
    if (count < 0 || count > end.since(start)) return std::nullopt;
    return count;
}

/// The records of `segment` in [from, to), a part of it that is not empty.
std::optional<std::int64_t> Log::count_in(const Segment& segment, Offset from, Offset to) const {
    if (segment.record_count == kNotCounted) return std::nullopt;
    if (segment.is_dense()) return to.since(from);
    if (from > segment.base_offset) return std::nullopt;
    if (to == segment.end_offset) return segment.record_count;
    // Only the latest batches are not committed yet: those are few, and in memory.
    const auto plan = read({.from = to, .limit = segment.end_offset, .max_bytes = kWalkedBytesMax});
    const auto* const rest = plan ? std::get_if<MemoryRead>(&*plan) : nullptr;
    if (rest == nullptr || rest->first_offset != to || rest->next_offset != segment.end_offset) {
        return std::nullopt;
    }
    const std::int64_t rest_count = count_records_read(*rest);
    if (rest_count == kNotCounted) return std::nullopt;
    return segment.record_count - rest_count;
}

void Log::mended(const Damage& damage) {
    verified_.mended(damage);
    // The other replica may have compacted these records when this one had not.
    const auto forget_count = [&](Segment& segment) {
        if (segment.base_offset == damage.segment) segment.record_count = kNotCounted;
    };
    std::ranges::for_each(segments_, forget_count);
    for (Mark& mark : marks_) forget_count(mark.segment);
    is_dirty_ = true;
}

}  // namespace dlog::storage
