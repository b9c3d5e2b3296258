#include "promql/storage.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "api/failure.h"

namespace dlog::promql {
namespace {

/// Hash table overhead per series, excluding its labels and points.
constexpr std::size_t kSeriesBytes = 160;

}  // namespace

void sort_points(std::vector<Point>& points) {
    if (std::ranges::adjacent_find(points, std::greater_equal(), &Point::ms) == points.end())
        return;
    std::ranges::sort(points, [](const Point& a, const Point& b) {
        if (a.ms != b.ms) return a.ms < b.ms;
        const auto rank = [](double value) {
            return std::tuple(is_absent(value), std::isnan(value), std::isnan(value) ? 0 : -value);
        };
        return rank(a.value) < rank(b.value);
    });
    const auto same_time = [](const Point& a, const Point& b) { return a.ms == b.ms; };
    points.erase(std::unique(points.begin(), points.end(), same_time), points.end());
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

Result<void> SeriesSet::add(Series& series, std::span<const Point> points) {
    const std::size_t size = series.points.size() + points.size();
    if (const std::size_t capacity = series.points.capacity(); size > capacity) {
        const std::size_t wanted = std::max(size, capacity + capacity / 2);
        bytes_ += (wanted - capacity) * sizeof(Point);
        if (is_full()) return std::unexpected(too_many_samples());
        series.points.reserve(wanted);
    }
    series.points.insert(series.points.end(), points.begin(), points.end());
    return {};
}

std::vector<Series> SeriesSet::finish() && {
    std::vector<Series> all;
    all.reserve(series_.size());
    for (auto& [key, series] : series_) {
        sort_points(series.points);
        all.push_back(std::move(series));
    }
    series_.clear();
    std::ranges::sort(all, std::less(), &Series::labels);
    return all;
}

}  // namespace dlog::promql
