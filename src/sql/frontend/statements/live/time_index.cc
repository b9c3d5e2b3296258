#include "statements/live/time_index.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>

#include "base/assert.h"

namespace dlog::live {

namespace {

/// The minimum offset distance between index entries. Reading this many extra records is cheaper
/// than storing an entry.
constexpr std::int64_t kOffsetsApartMin = 256;
constexpr std::size_t kMarksMax = 128;

}  // namespace

TimeIndex::TimeIndex(Mark used, Mark last) {
    add(used);
    used_ = marks_.back();
    add(last);
}

void TimeIndex::add(Mark block) {
    const Mark before = marks_.back();
    if (block.offset <= before.offset) return;
    const std::size_t count = marks_.size();
    const bool is_close =
        count > 1 && before != used_ && before.offset - marks_[count - 2].offset < kOffsetsApartMin;
    if (is_close) marks_.pop_back();
    marks_.push_back({.offset = block.offset, .newest = std::max(before.newest, block.newest)});
    if (marks_.size() <= kMarksMax) return;
    // Drop every second index entry in the older half, so that older entries are sparser.
    std::size_t place = 0;
    std::erase_if(marks_, [&](const Mark& /*mark*/) {
        const std::size_t at = place++;
        return at < kMarksMax / 2 && at % 2 == 1;
    });
    DLOG_ASSERT(marks_.front() == Mark());
}

void TimeIndex::add_from(std::int64_t first, Mark block) {
    DLOG_ASSERT(0 <= first && first < block.offset, first, block.offset);
    const auto raise = [&](Mark& mark) {
        if (mark.offset > first) mark.newest = std::max(mark.newest, block.newest);
    };
    std::ranges::for_each(marks_, raise);
    raise(used_);
    add(block);
}

std::int64_t TimeIndex::first_offset(std::int64_t time) {
    const auto later = std::ranges::lower_bound(marks_, time, {}, &Mark::newest);
    used_ = later == marks_.begin() ? Mark() : *std::prev(later);
    return used_.offset;
}

std::int64_t watermark_of(std::span<const TimeIndex> partitions, std::int64_t now) {
    std::optional<std::int64_t> slowest;
    std::int64_t fastest = kNoTime;
    for (const TimeIndex& partition : partitions) {
        const std::int64_t newest = partition.last().newest;
        fastest = std::max(fastest, newest);
        if (now - partition.active_at < kIdleUs)
            slowest = std::min(slowest.value_or(newest), newest);
    }
    return std::min(slowest.value_or(fastest), now);
}

std::int64_t last_window_end(std::int64_t time, std::int64_t slide_us, std::int64_t size_us) {
    return time - (time % slide_us + slide_us) % slide_us + size_us;
}

std::int64_t next_window_end(std::int64_t time, std::int64_t slide_us, std::int64_t size_us) {
    return last_window_end(time - size_us, slide_us, size_us) + slide_us;
}

std::int64_t IdleTimeout::watermark(std::int64_t now) const {
    if (now < expires_at || newest == kNoTime) return kNoTime;
    return std::min(now, last_window_end(newest, slide_us, size_us) + grace_us);
}

std::optional<std::int64_t> IdleTimeout::due_at(std::int64_t closed) const {
    if (newest == kNoTime || closed >= last_window_end(newest, slide_us, size_us))
        return std::nullopt;
    return std::max(expires_at, next_window_end(closed, slide_us, size_us) + grace_us);
}

}  // namespace dlog::live
