#include "telemetry/promql/native_ranges.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::promql {

bool has_histograms(const Series& series, std::span<const Point> points) {
    return !series.histograms.empty() && std::ranges::any_of(points, is_histogram, &Point::value);
}

bool HistogramRange::are_histograms(std::span<const Point> points) {
    if (std::ranges::all_of(points, is_histogram, &Point::value)) return true;
    math_.warn("encountered a mix of histograms and floats for metric name");
    return false;
}

void HistogramRange::check_kind(std::span<const Point> points, bool is_counter) {
    const auto is_gauge = [this](const Point& point) { return at(point).is_gauge; };
    if (is_counter && std::ranges::any_of(points, is_gauge))
        math_.warn("this native histogram metric is not a counter:");
    if (!is_counter && !(is_gauge(points.front()) && is_gauge(points.back())))
        math_.warn("this native histogram metric is not a gauge:");
}

std::optional<Histogram> HistogramRange::growth(std::span<const Histogram* const> all,
                                                bool is_counter) {
    const auto is_reset = [&](std::size_t i) {
        return is_counter && all[i]->is_reset_of(*all[i - 1]);
    };
    Histogram grown = *all.back();
    // A first sample that is followed by a reset contributes nothing, so it must not reduce the
    // resolution of the result.
    if (!is_reset(1) && !math_.add(grown, *all[0], -1)) return std::nullopt;
    std::vector<const Histogram*> peaks;
    for (std::size_t i = 2; i < all.size(); ++i) {
        if (is_reset(i)) peaks.push_back(all[i - 1]);
    }
    // Adding them one by one takes quadratic time if each has other buckets.
    constexpr std::size_t kAddedSinglyMax = 16;
    Value total;
    if (peaks.size() > kAddedSinglyMax) {
        total = math_.total(peaks, false);
        if (total.histogram == nullptr) return std::nullopt;
        peaks = {total.histogram.get()};
    }
    for (const Histogram* peak : peaks) {
        if (!math_.add(grown, *peak, 1)) return std::nullopt;
    }
    grown.is_gauge = true;
    return grown;
}

std::optional<Histogram> HistogramRange::extrapolated_growth(const Range& range, bool is_counter) {
    if (range.points.size() < 2) return std::nullopt;
    std::vector<const Histogram*> all;
    for (const Point& point : range.points) all.push_back(&at(point));
    std::optional<Histogram> grown = growth(all, is_counter);
    if (grown || is_counter) check_kind(range.points, is_counter);
    const auto start = is_counter ? std::optional(all[0]->count) : std::nullopt;
    if (grown) grown->multiply(extrapolation(range, grown->count, start));
    return grown;
}

std::optional<Histogram> HistogramRange::between(const Point& before, const Point& after,
                                                 std::int64_t ms, bool is_counter) {
    const Histogram& first = at(before);
    Histogram result = at(after);
    if (first.layout.is_custom() != result.layout.is_custom()) {
        math_.warn_of_layouts();
        return std::nullopt;
    }
    // After a counter reset, the line starts at 0.
    const bool is_reset = is_counter && result.is_reset_of(first);
    if (!is_reset && !math_.add(result, first, -1)) return std::nullopt;
    result.multiply(static_cast<double>(ms - before.ms) /
                    static_cast<double>(after.ms - before.ms));
    if (!is_reset && !math_.add(result, first, 1)) return std::nullopt;
    return result;
}

std::optional<Histogram> HistogramRange::growth_between_edges(const Range& range, bool is_counter) {
    std::span<const Point> points = from_anchor(range);
    if (points.empty() || points.front().ms > range.end_ms) return std::nullopt;
    const auto last = std::ranges::lower_bound(points, range.end_ms, {}, &Point::ms);
    if (last != points.end()) points = {points.begin(), last + 1};
    const auto is_custom = [this](const Point& point) { return at(point).layout.is_custom(); };
    if (std::ranges::any_of(points, is_custom) && !std::ranges::all_of(points, is_custom)) {
        math_.warn_of_layouts();
        return std::nullopt;
    }
    check_kind(points, is_counter);
    const auto value_at = [&](std::int64_t ms) -> std::optional<Histogram> {
        const auto after = std::ranges::upper_bound(points, ms, {}, &Point::ms);
        if (after == points.begin()) return at(*after);
        const Point& before = *(after - 1);
        if (range.edges != Window::Edges::kSmoothed || before.ms == ms || after == points.end())
            return at(before);
        return between(before, *after, ms, is_counter);
    };
    const std::optional<Histogram> left = value_at(range.start_ms);
    const std::optional<Histogram> right = value_at(range.end_ms);
    if (!left || !right) return std::nullopt;
    std::vector<const Histogram*> all{&*left};
    for (const Point& point : points_between(points, range.start_ms + 1, range.end_ms - 1))
        all.push_back(&at(point));
    all.push_back(&*right);
    return growth(all, is_counter);
}

Value HistogramRange::rate(const Range& range, bool is_counter, std::int64_t per_ms) {
    if (!are_histograms(range.points)) return {};
    std::optional<Histogram> grown = range.edges == Window::Edges::kPlain
                                         ? extrapolated_growth(range, is_counter)
                                         : growth_between_edges(range, is_counter);
    if (!grown) return {};
    grown->divide(static_cast<double>(per_ms) / 1000);
    // The result is held for every step, and subtraction has left it with spare capacity.
    grown->negative.shrink_to_fit();
    grown->positive.shrink_to_fit();
    return *std::move(grown);
}

Value HistogramRange::last_growth(RangeFunction& function, const Range& range, bool is_counter) {
    if (range.points.size() < 2) return {};
    const std::span<const Point> pair = range.points.last(2);
    if (std::ranges::none_of(pair, is_histogram, &Point::value)) return function(range);
    if (!are_histograms(pair)) return {};
    check_kind(pair, is_counter);
    std::optional<Histogram> grown = growth(std::array{&at(pair[0]), &at(pair[1])}, is_counter);
    if (!grown) return {};
    if (is_counter) grown->divide(static_cast<double>(pair[1].ms - pair[0].ms) / 1000);
    return *std::move(grown);
}

Value HistogramRange::count_changes(const Range& range, bool only_resets) const {
    const auto differs = [&](const Point& a, const Point& b) {
        if (is_histogram(a.value) != is_histogram(b.value)) return true;
        if (is_histogram(a.value))
            return only_resets ? at(b).is_reset_of(at(a)) : !at(b).equals(at(a));
        if (only_resets) return b.value < a.value;
        return a.value != b.value && !(std::isnan(a.value) && std::isnan(b.value));
    };
    const std::span<const Point> points = from_anchor(range);
    if (points.empty()) return {};
    double count = 0;
    for (std::size_t i = 1; i < points.size(); ++i)
        count += differs(points[i - 1], points[i]) ? 1 : 0;
    return count;
}

Value HistogramRange::of_floats(RangeFunction& function, Range range) {
    std::vector<Point> floats;
    std::ranges::copy_if(range.points, std::back_inserter(floats), is_float, &Point::value);
    if (floats.empty()) return {};
    math_.inform(
        "ignored histograms in a range containing both floats and histograms for metric name");
    range.points = floats;
    return function(range);
}

Value HistogramRange::apply(RangeFunction& function, const Range& range) {
    const std::string_view name = function.name();
    if (name == "rate") return rate(range, true, range.end_ms - range.start_ms);
    if (name == "increase" || name == "delta") return rate(range, name == "increase", 1000);
    if (name == "irate" || name == "idelta") return last_growth(function, range, name == "irate");
    if (name == "changes" || name == "resets") return count_changes(range, name == "resets");
    const std::string_view statistic = name.substr(0, name.find("_over_time"));
    if (statistic == "sum" || statistic == "avg") {
        if (!are_histograms(range.points)) return {};
        std::vector<const Histogram*> all;
        for (const Point& point : range.points) all.push_back(&at(point));
        return math_.total(all, statistic == "avg");
    }
    // These functions select or count samples without reading them.
    for (const std::string_view known : {"first", "last", "count", "present", "absent"}) {
        if (statistic == known) return {function(range), pool_};
    }
    return of_floats(function, range);
}

Value HistogramRange::smoothed(std::span<const Point> points, std::int64_t ms) {
    if (!are_histograms(points)) return {};
    const auto after = std::ranges::upper_bound(points, ms, {}, &Point::ms);
    if (after == points.begin()) return {};
    const Point& before = *(after - 1);
    if (before.ms == ms || after == points.end()) return {before.value, pool_};
    auto result = between(before, *after, ms, !at(before).is_gauge || !at(*after).is_gauge);
    return result ? Value(*std::move(result)) : Value();
}

}  // namespace dlog::promql
