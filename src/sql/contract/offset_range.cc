#include "contract/offset_range.h"

#include <algorithm>

namespace dlog::contract {

std::int64_t OffsetRange::stable_end() const {
    // Retention may have deleted the start of an excluded transaction.
    return excluded.empty() ? end : std::max(first, excluded.front().first);
}

OffsetRange OffsetRange::stable() const {
    if (excluded.empty()) return *this;
    OffsetRange range = *this;
    range.end = stable_end();
    range.record_count.reset();
    range.excluded.clear();
    return range;
}

bool OffsetRange::shows(std::int64_t offset, std::int64_t producer) const {
    return offset < end && std::ranges::none_of(
                               excluded,
                               [&](const ExcludedTransaction& one) {
                                   return one.producer == producer && one.first <= offset;
                               });
}

OffsetRange OffsetRange::part(std::int64_t from, std::int64_t to) const {
    OffsetRange range{.first = from, .end = to, .compacted_end = compacted_end};
    for (const ExcludedTransaction& one : excluded)
        if (one.first < to) range.excluded.push_back(one);
    if (is_dense()) range.record_count = to - from;
    if (from == first && to == end) range.record_count = record_count;
    if (to == end) range.epoch = epoch;
    return range;
}

std::vector<std::int64_t> stable_ends(std::span<const OffsetRange> ranges) {
    std::vector<std::int64_t> ends;
    ends.reserve(ranges.size());
    for (const OffsetRange& range : ranges) ends.push_back(range.stable_end());
    return ends;
}

bool are_same_cuts(std::span<const OffsetRange> one, std::span<const OffsetRange> other) {
    return std::ranges::equal(one, other, [](const OffsetRange& first, const OffsetRange& second) {
        return first.end == second.end && first.excluded == second.excluded;
    });
}

std::int64_t sum_of_ends(std::span<const OffsetRange> ranges) {
    std::int64_t sum = 0;
    for (const OffsetRange& range : ranges) sum += std::min(range.end, INT64_MAX - sum);
    return sum;
}

}  // namespace dlog::contract
