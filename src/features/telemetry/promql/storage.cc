#include "telemetry/promql/storage.h"

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/promql/text.h"
#include "wire/api/failure.h"

namespace dlog::promql {
namespace {

/// Hash table overhead per series, excluding its labels and points.
constexpr std::size_t kSeriesBytes = 160;

/// Of several values with the same time, the one with the least rank is kept.
auto duplicate_rank(double value) {
    return std::tuple(is_absent(value), is_histogram(value), std::isnan(value),
                      std::isnan(value) ? 0 : -value, std::signbit(value));
}

/// Compares all members, because the cache and SQL return samples in different orders.
bool is_preferred_duplicate(const Histogram& a, const Histogram& b) {
    const auto head = [](const Histogram& one) {
        return std::tuple(duplicate_rank(one.count), duplicate_rank(one.sum),
                          duplicate_rank(one.zero_count), one.is_gauge, one.layout.schema,
                          one.layout.zero_threshold);
    };
    if (head(a) != head(b)) return head(a) < head(b);
    if (a.layout.bounds != b.layout.bounds) return a.layout.bounds < b.layout.bounds;
    const auto precedes = [](const histograms::Buckets& left, const histograms::Buckets& right) {
        const auto rank = [](const histograms::Bucket& bucket) {
            return std::pair(bucket.index, duplicate_rank(bucket.count));
        };
        return std::ranges::lexicographical_compare(left, right, {}, rank, rank);
    };
    return precedes(a.negative, b.negative) ||
           (!precedes(b.negative, a.negative) && precedes(a.positive, b.positive));
}

}  // namespace

const HistogramPtr& histogram_of(double value, HistogramPool pool) {
    const std::uint64_t index = std::bit_cast<std::uint64_t>(value) ^ kHistogramBits;
    DLOG_ASSERT(index < pool.size() && pool[index] != nullptr, index, pool.size());
    return pool[index];
}

double box(std::vector<HistogramPtr>& pool, HistogramPtr histogram) {
    pool.push_back(std::move(histogram));
    return histogram_reference(pool.size() - 1);
}

void sort_points(std::vector<Point>& points, HistogramPool pool) {
    if (std::ranges::adjacent_find(points, std::greater_equal(), &Point::ms) == points.end())
        return;
    std::ranges::sort(points, [&](const Point& a, const Point& b) {
        if (a.ms != b.ms) return a.ms < b.ms;
        if (!is_histogram(a.value) || !is_histogram(b.value))
            return duplicate_rank(a.value) < duplicate_rank(b.value);
        return is_preferred_duplicate(*histogram_of(a.value, pool), *histogram_of(b.value, pool));
    });
    const auto same_time = [](const Point& a, const Point& b) { return a.ms == b.ms; };
    points.erase(std::unique(points.begin(), points.end(), same_time), points.end());
}

void sort_deltas(std::vector<Delta>& deltas, HistogramPool pool) {
    if (std::ranges::adjacent_find(deltas, std::greater_equal(), &Delta::ms) == deltas.end())
        return;
    const auto key = [&](const Delta& delta) {
        const double value = delta.point.value;
        const double size = is_histogram(value) ? histogram_of(value, pool)->count : value;
        return std::tuple(delta.ms(), delta.id, std::bit_cast<std::uint64_t>(size));
    };
    std::ranges::sort(deltas, {}, key);
    deltas.erase(std::ranges::unique(deltas, {}, key).begin(), deltas.end());
}

std::span<const Point> points_between(std::span<const Point> points, std::int64_t first_ms,
                                      std::int64_t last_ms) {
    const auto first = std::ranges::lower_bound(points, first_ms, {}, &Point::ms);
    return {first, std::ranges::upper_bound(first, points.end(), last_ms, {}, &Point::ms)};
}

contract::Error too_many_samples() {
    contract::Error error = api::over_limit(
        "query processing would load too many samples into memory in query execution");
    error.hint = "Select fewer series, or use a shorter range or a longer step.";
    return error;
}

contract::Error too_many_series() {
    contract::Error error = api::over_limit("query processing would load more than " +
                                            std::to_string(kSeriesMax) + " series");
    error.hint = "Add matchers to the selector.";
    return error;
}

Result<Series*> SeriesSet::find(const Labels& labels) {
    const auto [found, is_new] = series_.try_emplace(labels.key());
    if (!is_new) return &found->second;
    found->second.labels = labels;
    bytes_ += kSeriesBytes + 2 * labels.key().size();
    if (series_.size() > kSeriesMax) return std::unexpected(too_many_series());
    if (is_full()) return std::unexpected(too_many_samples());
    return &found->second;
}

Result<double> SeriesSet::keep(Series& series, HistogramPtr histogram) {
    bytes_ += histogram->bytes();
    if (is_full()) return std::unexpected(too_many_samples());
    return box(series.histograms, std::move(histogram));
}

Result<void> SeriesSet::add(Series& series, std::span<const Point> points, HistogramPool pool) {
    const std::size_t size = series.points.size() + points.size();
    if (const std::size_t capacity = series.points.capacity(); size > capacity) {
        const std::size_t wanted = std::max(size, capacity + capacity / 2);
        bytes_ += (wanted - capacity) * sizeof(Point);
        if (is_full()) return std::unexpected(too_many_samples());
        series.points.reserve(wanted);
    }
    series.points.insert(series.points.end(), points.begin(), points.end());
    if (pool.empty()) return {};
    for (Point& point : std::span(series.points).last(points.size())) {
        if (!is_histogram(point.value)) continue;
        DLOG_TRY_ASSIGN(point.value, keep(series, histogram_of(point.value, pool)));
    }
    return {};
}

Result<void> SeriesSet::add_delta(Series& series, Delta delta, HistogramPool pool) {
    if (is_histogram(delta.point.value)) {
        DLOG_TRY_ASSIGN(delta.point.value, keep(series, histogram_of(delta.point.value, pool)));
    }
    if (series.deltas.empty()) delta_series_.push_back(&series);
    // A vector doubles when it grows.
    bytes_ += 2 * sizeof(Delta);
    if (is_full()) return std::unexpected(too_many_samples());
    series.deltas.push_back(delta);
    return {};
}

void SeriesSet::remove_derived_buckets() {
    for (auto& [key, scraped] : series_) {
        const std::string_view text = scraped.labels.get("le");
        if (!text.ends_with(".0") && !text.contains('e')) continue;
        const std::optional<double> bound = parse_value(text);
        if (!bound || !scraped.labels.get(kNameLabel).ends_with("_bucket")) continue;
        const auto derived = series_.find(scraped.labels.with("le", plain_text(*bound)).key());
        if (derived == series_.end() || derived->first == key) continue;
        sort_points(scraped.points, scraped.histograms);
        std::vector<Point>& points = derived->second.points;
        for (std::size_t i = 0, count = points.size(); i < count; ++i) {
            const auto later = points_between(scraped.points, points[i].ms, INT64_MAX);
            if (later.empty() || !is_float(later.front().value)) continue;
            if (later.front().ms == points[i].ms)
                points[i].value = kAbsent;
            else if (points.back().ms != later.front().ms)
                points.push_back({later.front().ms, kAbsent});
        }
    }
}

std::vector<Series> SeriesSet::finish() && {
    std::vector<Series> all;
    all.reserve(series_.size());
    for (auto& [key, series] : series_) {
        sort_points(series.points, series.histograms);
        all.push_back(std::move(series));
    }
    series_.clear();
    std::ranges::sort(all, std::less(), &Series::labels);
    return all;
}

}  // namespace dlog::promql
