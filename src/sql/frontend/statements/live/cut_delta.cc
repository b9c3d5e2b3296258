#include "statements/live/cut_delta.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace dlog::live {

using contract::ExcludedTransaction;
using contract::OffsetRange;

std::int64_t first_new(const OffsetRange& earlier, const OffsetRange& later) {
    DLOG_ASSERT(later.first <= later.end, later.first, later.end);
    std::int64_t first = earlier.end;
    for (const ExcludedTransaction& one : earlier.excluded)
        if (later.shown_end(one.producer) > std::max(one.first, later.first))
            first = std::min(first, one.first);
    return std::clamp(first, later.first, later.end);
}

OffsetRange retained(const OffsetRange& earlier, const OffsetRange& later) {
    OffsetRange range = later.part(later.first, std::clamp(earlier.end, later.first, later.end));
    if (range.excluded == earlier.excluded) return range;
    range.record_count.reset();
    range.excluded = earlier.excluded.before(range.end);
    return range;
}

OffsetRange step_towards(const OffsetRange& earlier, const OffsetRange& later, std::int64_t stop) {
    DLOG_ASSERT(later.first <= stop && stop <= later.end, later.first, stop, later.end);
    if (stop >= std::min(earlier.end, later.end)) return later.part(later.first, stop);
    OffsetRange range = retained(earlier, later);
    std::vector<ExcludedTransaction> rest(range.excluded.begin(), range.excluded.end());
    for (ExcludedTransaction& one : rest) {
        const std::int64_t hidden = later.excluded.first_of(one.producer).value_or(later.end);
        one.first = std::max(one.first, std::min(stop, hidden));
    }
    range.excluded = contract::ExcludedTransactions(std::move(rest));
    return range;
}

}  // namespace dlog::live
