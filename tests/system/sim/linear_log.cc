#include "linear_log.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::simtest {

std::int64_t LinearLog::end_known_at(Instant begun) const {
    // An answer and a call of the same instant may have passed each other.
    const auto later = std::ranges::lower_bound(known_, begun, {}, &Known::since);
    return later == known_.begin() ? 0 : std::prev(later)->end;
}

void LinearLog::learn(Instant ended, std::int64_t end) {
    DLOG_ASSERT(known_.empty() || known_.back().since <= ended, ended.ns);
    if (!known_.empty() && known_.back().end >= end) return;
    known_.push_back({.since = ended, .end = end});
}

std::optional<std::string> LinearLog::appended(Call call, std::int64_t first, std::int64_t next) {
    DLOG_ASSERT(call.begun <= call.ended && first < next, first, next);
    const std::int64_t known = end_known_at(call.begun);
    learn(call.ended, next);
    if (first >= known) return std::nullopt;
    return "an append lies at " + std::to_string(first) + ", but the log was known to end at " +
           std::to_string(known) + " before it began";
}

std::optional<std::string> LinearLog::told_end(Call call, std::int64_t end) {
    DLOG_ASSERT(call.begun <= call.ended && end >= 0, end);
    const std::int64_t known = end_known_at(call.begun);
    learn(call.ended, end);
    if (end >= known) return std::nullopt;
    return "the log was said to end at " + std::to_string(end) + ", but was known to end at " +
           std::to_string(known) + " before that was asked";
}

}  // namespace dlog::simtest
