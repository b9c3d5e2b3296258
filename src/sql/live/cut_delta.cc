#include "live/cut_delta.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::live {

using contract::ExcludedTransaction;
using contract::OffsetRange;

namespace {

/// Returns the offset from which the cut shows no record of the producer.
std::int64_t hidden_from(const OffsetRange& cut, std::int64_t producer) {
    const auto found = std::ranges::find(cut.excluded, producer, &ExcludedTransaction::producer);
    return found == cut.excluded.end() ? cut.end : found->first;
}

}  // namespace

bool includes(const OffsetRange& later, const OffsetRange& earlier) {
    return later.end >= earlier.end &&
           std::ranges::all_of(later.excluded, [&](const ExcludedTransaction& one) {
               return hidden_from(earlier, one.producer) <= std::max(one.first, later.first);
           });
}

std::int64_t first_new(const OffsetRange& earlier, const OffsetRange& later) {
    DLOG_ASSERT(later.first <= later.end, later.first, later.end);
    std::int64_t first = earlier.end;
    for (const ExcludedTransaction& one : earlier.excluded)
        if (hidden_from(later, one.producer) > std::max(one.first, later.first))
            first = std::min(first, one.first);
    return std::clamp(first, later.first, later.end);
}

OffsetRange retained(const OffsetRange& earlier, const OffsetRange& later) {
    OffsetRange range = later.part(later.first, std::clamp(earlier.end, later.first, later.end));
    if (range.excluded == earlier.excluded) return range;
    range.record_count.reset();
    range.excluded = earlier.part(range.first, range.end).excluded;
    return range;
}

OffsetRange step_towards(const OffsetRange& earlier, const OffsetRange& later, std::int64_t stop) {
    DLOG_ASSERT(later.first <= stop && stop <= later.end, later.first, stop, later.end);
    if (stop >= std::min(earlier.end, later.end)) return later.part(later.first, stop);
    OffsetRange range = retained(earlier, later);
    for (ExcludedTransaction& one : range.excluded)
        one.first = std::max(one.first, std::min(stop, hidden_from(later, one.producer)));
    std::ranges::sort(range.excluded);
    return range;
}

}  // namespace dlog::live
