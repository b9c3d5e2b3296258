#include "contract/offset_range.h"

#include <algorithm>

namespace dlog::contract {

OffsetRange OffsetRange::part(std::int64_t from, std::int64_t to) const {
    OffsetRange range{.first = from, .end = to};
    if (is_dense()) range.record_count = to - from;
    if (from == first && to == end) range.record_count = record_count;
    if (to == end) range.epoch = epoch;
    return range;
}

std::int64_t sum_of_ends(std::span<const OffsetRange> ranges) {
    std::int64_t sum = 0;
    for (const OffsetRange& range : ranges) sum += std::min(range.end, INT64_MAX - sum);
    return sum;
}

}  // namespace dlog::contract
