#include "streaming/changefeed/commit_clock.h"

#include <algorithm>

#include "duck/errors.h"

namespace dlog::duck {

std::optional<cdc::CommitTime> CommitClock::find(const contract::Record& record) const {
    if (record.producer == contract::kNoTransaction) {
        const auto run =
            std::ranges::upper_bound(runs_, record.offset, {}, &contract::CommitTimes::Run::end);
        if (run == runs_.end()) return std::nullopt;
        return cdc::CommitTime{run->time_ns, run->is_exact};
    }
    const auto next = transactions_.upper_bound({record.producer, record.offset});
    if (next == transactions_.end() || next->second.producer != record.producer)
        return std::nullopt;
    // If the producer's next known transaction begins later, the index has lost the record's.
    return cdc::CommitTime{next->second.first <= record.offset ? next->second.time_ns : 0, true};
}

cdc::CommitTime CommitClock::time_of(const contract::Record& record) {
    auto found = find(record);
    while (!found && !is_at_end_) {
        const contract::CommitTimes page =
            value_or_raise(log_.commit_times(topic_, partition_, end_));
        is_at_end_ = page.runs.empty() || page.runs.back().end <= end_;
        if (is_at_end_) break;
        end_ = page.runs.back().end;
        runs_.insert(runs_.end(), page.runs.begin(), page.runs.end());
        for (const auto& one : page.transactions) transactions_[{one.producer, one.marker}] = one;
        found = find(record);
    }
    if (found && found->ns > 0) return *found;
    constexpr std::int64_t kNsPerMs = 1'000'000;
    return {std::clamp<std::int64_t>(record.timestamp_ms, 0, INT64_MAX / kNsPerMs) * kNsPerMs};
}

}  // namespace dlog::duck
