#include "graphs/sparql/facts/timeline.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::facts {

void Timeline::split_at(ValidTime time) {
    const auto next = periods_.lower_bound(time);
    if (next == periods_.begin()) return;
    Period& earlier = std::prev(next)->second;
    if (earlier.to <= time) return;
    periods_.emplace_hint(next, time, Period{time, earlier.to, earlier.source});
    earlier.to = time;
}

void Timeline::erase(ValidTime from, ValidTime to) {
    DLOG_ASSERT(from < to, from, to);
    split_at(from);
    split_at(to);
    periods_.erase(periods_.lower_bound(from), periods_.lower_bound(to));
}

void Timeline::assign(Period period) {
    erase(period.from, period.to);
    auto next = periods_.lower_bound(period.from);
    if (next != periods_.end() && next->first == period.to &&
        next->second.source == period.source) {
        period.to = next->second.to;
        next = periods_.erase(next);
    }
    Period* const earlier = next == periods_.begin() ? nullptr : &std::prev(next)->second;
    if (earlier != nullptr && earlier->to == period.from && earlier->source == period.source)
        earlier->to = period.to;
    else
        periods_.emplace_hint(next, ValidTime{period.from}, std::move(period));
}

std::vector<Period> Timeline::periods() const {
    std::vector<Period> all;
    for (const auto& [from, period] : periods_) all.push_back(period);
    return all;
}

std::vector<Period> Timeline::gaps_in(const Period& period) const {
    std::vector<Period> gaps;
    ValidTime from = period.from;
    auto next = periods_.upper_bound(from);
    if (next != periods_.begin()) from = std::max(from, std::prev(next)->second.to);
    for (; from < period.to && next != periods_.end() && next->first < period.to; ++next) {
        if (from < next->first) gaps.push_back({from, next->first, period.source});
        from = next->second.to;
    }
    if (from < period.to) gaps.push_back({from, period.to, period.source});
    return gaps;
}

Difference difference(const std::vector<Period>& before, const std::vector<Period>& after) {
    Timeline retracted;
    std::map<std::optional<std::string>, Timeline> before_by_source;
    for (const Period& period : before) {
        retracted.assign(period);
        before_by_source[period.source].assign(period);
    }
    std::vector<Period> asserted;
    for (const Period& period : after) {
        retracted.erase(period.from, period.to);
        asserted.append_range(before_by_source[period.source].gaps_in(period));
    }
    return {.retracted = retracted.periods(), .asserted = std::move(asserted)};
}

}  // namespace dlog::facts
