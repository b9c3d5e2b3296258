#include "telemetry/series_limit.h"

#include <functional>

#include "base/assert.h"
#include "base/random.h"

namespace dlog::telemetry {

namespace {

/// Bounds memory use when each series adds many new label values.
constexpr std::size_t kValuesPerSeries = 2;
constexpr std::size_t kValuesMin = 10'000;

}  // namespace

SeriesLimit::Hash SeriesLimit::hash_of(Hash before, std::string_view text) const {
    return splitmix64(splitmix64(before ^ secret_) + std::hash<std::string_view>()(text));
}

void SeriesLimit::advance(Timestamp now) {
    const std::int64_t period = now.ms / kPeriod.ms();
    if (period <= period_) return;
    period_ = period;
    std::erase_if(series_, [period](const auto& series) { return series.second < period - 1; });
    std::erase_if(values_, [this](const auto& value) {
        if (value.second.period >= period_ - 1) return false;
        const auto count = value_counts_.find(value.second.label);
        DLOG_ASSERT(count != value_counts_.end());
        if (--count->second == 0) value_counts_.erase(count);
        return true;
    });
}

std::optional<SeriesLimit::Rejection> SeriesLimit::judge(Hash metric,
                                                         std::span<const Label> labels) const {
    for (const auto& [name, value] : labels) {
        const Hash label = hash_of(metric, name);
        if (value.empty() || values_.contains(hash_of(label, value))) continue;
        const auto count = value_counts_.find(label);
        if (count != value_counts_.end() && count->second >= config_.label_values_max) {
            return Rejection{name};
        }
    }
    const bool is_full = series_.size() >= config_.series_max ||
                         values_.size() >= kValuesMin + kValuesPerSeries * config_.series_max;
    return is_full ? std::optional(Rejection()) : std::nullopt;
}

std::optional<SeriesLimit::Rejection> SeriesLimit::admit(std::string_view metric_name,
                                                         std::span<const Label> labels,
                                                         std::string_view text) {
    const Hash metric = hash_of(0, metric_name);
    const Hash series = hash_of(metric, text);
    const auto known = series_.find(series);
    if (known != series_.end() && known->second == period_) return std::nullopt;
    if (known == series_.end()) {
        if (auto rejection = judge(metric, labels)) return rejection;
    }
    series_[series] = period_;
    for (const auto& [name, value] : labels) {
        if (value.empty()) continue;
        const Hash label = hash_of(metric, name);
        const auto [entry, is_new] = values_.try_emplace(hash_of(label, value), label, period_);
        entry->second.period = period_;
        if (is_new) ++value_counts_[label];
    }
    return std::nullopt;
}

}  // namespace dlog::telemetry
