#include "telemetry/promql/deltas.h"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/result.h"
#include "telemetry/promql/statistics.h"

namespace dlog::promql {
namespace {

/// A series can change its type, so floats and histograms have separate totals.
struct RunningTotal {
    KahanSum number;
    std::optional<Histogram> histogram;

    Result<void> add(const Labels& labels, const Histogram& delta, double times) {
        if (!histogram) histogram = Histogram{.layout = delta.layout};
        if (histogram->add(delta, times)) return {};
        return execution_error("the deltas of " + labels.text() +
                               " mix exponential and custom buckets, so they have no total");
    }
};

Result<void> append_totals(Series& series, RunningTotal total, const SampleTable& table,
                           SeriesSet& found) {
    sort_deltas(series.deltas, series.histograms);
    const std::vector<Delta> deltas = std::exchange(series.deltas, {});
    for (std::size_t i = 0; i < deltas.size(); ++i) {
        Point point = deltas[i].point;
        if (is_histogram(point.value)) {
            // Each addition takes as long as the total has buckets.
            DLOG_TRY(table.check_cancelled());
            DLOG_TRY(total.add(series.labels, *histogram_of(point.value, series.histograms), 1));
        } else {
            total.number.add(point.value);
        }
        if (i + 1 < deltas.size() && deltas[i + 1].point.ms == point.ms) continue;
        if (is_histogram(point.value)) {
            auto copy = std::make_shared<const Histogram>(*total.histogram);
            DLOG_TRY_ASSIGN(point.value, found.keep(series, std::move(copy)));
        } else {
            point.value = total.number.total();
        }
        DLOG_TRY(found.add(series, {&point, 1}));
    }
    return {};
}

}  // namespace

Result<void> accumulate_deltas(const Selection& selection, SampleTable& table, SeriesSet& found) {
    if (found.delta_series().empty()) return {};
    std::unordered_map<std::string, RunningTotal> totals;
    std::set<std::string> names;
    for (const Series* series : found.delta_series()) {
        totals.try_emplace(series->labels.key());
        names.emplace(series->labels.get(kNameLabel));
    }
    const auto take = [&](const Labels& labels, double sum, const Histogram* histogram,
                          double times) -> Result<void> {
        const auto total = totals.find(labels.key());
        if (total == totals.end()) return {};
        if (histogram != nullptr) return total->second.add(labels, *histogram, times);
        total->second.number.add(sum);
        return {};
    };
    DLOG_TRY(table.read_earlier_deltas(selection, names, take));
    for (Series* series : found.delta_series()) {
        DLOG_TRY(table.check_cancelled());
        DLOG_TRY(append_totals(*series, std::move(totals[series->labels.key()]), table, found));
    }
    return {};
}

void separate_deltas(std::vector<Series>& all) {
    for (std::size_t i = 0, count = all.size(); i < count; ++i) {
        if (all[i].deltas.empty()) continue;
        std::vector<Delta> deltas = std::exchange(all[i].deltas, {});
        sort_deltas(deltas, all[i].histograms);
        Series series{.labels = all[i].labels, .histograms = all[i].histograms, .is_delta = true};
        series.points.reserve(deltas.size());
        for (const Delta& delta : deltas) series.points.push_back(delta.point);
        all.push_back(std::move(series));
    }
}

Value add_increases(const Value& first, Value second) {
    if (!first.exists()) return second;
    if (first.histogram == nullptr && second.histogram == nullptr)
        return first.number + second.number;
    if (first.histogram == nullptr || second.histogram == nullptr) return {};
    Histogram sum = *first.histogram;
    return sum.add(*second.histogram) ? Value(std::move(sum)) : Value();
}

Value increase_of(const Value& sum, double seconds) {
    if (sum.histogram == nullptr) return sum.exists() ? sum.number / seconds : kAbsent;
    Histogram increase = *sum.histogram;
    increase.divide(seconds);
    increase.is_gauge = true;
    return increase;
}

}  // namespace dlog::promql
