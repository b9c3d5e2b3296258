#include "telemetry/promql/range_functions.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/assert.h"
#include "telemetry/promql/rows.h"

namespace dlog::promql {
namespace {

double seconds_between(std::int64_t first_ms, std::int64_t last_ms) {
    return static_cast<double>(last_ms - first_ms) / 1000;
}

/// A decrease in a counter is a reset to 0, so the value before the reset is added.
double growth(std::span<const Point> points, bool is_counter) {
    double sum = points.back().value - points.front().value;
    for (std::size_t i = 1; is_counter && i < points.size(); ++i) {
        if (points[i].value < points[i - 1].value) sum += points[i - 1].value;
    }
    return sum;
}

/// Returns the increase over the range, divided by `seconds`.
double extrapolated(const Range& range, bool is_counter, double seconds) {
    if (range.edges != Window::Edges::kPlain) {
        const std::vector<Point> points = points_with_edges(range, is_counter);
        if (points.empty() || range.points.front().ms > range.end_ms) return kAbsent;
        return growth(points, is_counter) / seconds;
    }
    if (range.points.size() < 2) return kAbsent;
    const double grown = growth(range.points, is_counter);
    const auto start = is_counter ? std::optional(range.points.front().value) : std::nullopt;
    return grown * (extrapolation(range, grown, start) / seconds);
}

double rate(const Range& range) {
    return extrapolated(range, true, seconds_between(range.start_ms, range.end_ms));
}

double instant_rate(const Range& range) {
    if (range.points.size() < 2) return kAbsent;
    const Point& before = range.points[range.points.size() - 2];
    const Point& last = range.points.back();
    return (last.value < before.value ? last.value : last.value - before.value) /
           seconds_between(before.ms, last.ms);
}

double instant_delta(const Range& range) {
    return range.points.size() < 2 ? kAbsent : growth(range.points.last(2), false);
}

template <class Counts>
double count_pairs(const Range& range, Counts counts) {
    const std::span<const Point> points = from_anchor(range);
    if (points.empty()) return kAbsent;
    double count = 0;
    for (std::size_t i = 1; i < points.size(); ++i)
        count += counts(points[i - 1].value, points[i].value) ? 1 : 0;
    return count;
}

double changes(const Range& range) {
    return count_pairs(
        range, [](double a, double b) { return a != b && !(std::isnan(a) && std::isnan(b)); });
}

double resets(const Range& range) {
    return count_pairs(range, [](double a, double b) { return b < a; });
}

struct Line {
    double slope = 0;  ///< per second
    double value = 0;
};

/// Fits a line by least squares. The returned value is the intercept at `origin_ms`.
Line fit_line(std::span<const Point> points, std::int64_t origin_ms) {
    const double first = points[0].value;
    if (std::ranges::all_of(points, [&](const Point& point) { return point.value == first; }))
        return std::isinf(first) ? Line{std::nan(""), std::nan("")} : Line{0, first};
    KahanSum xs;
    KahanSum ys;
    KahanSum products;
    KahanSum squares;
    for (const Point& point : points) {
        const double x = seconds_between(origin_ms, point.ms);
        xs.add(x);
        ys.add(point.value);
        products.add(x * point.value);
        squares.add(x * x);
    }
    const auto count = static_cast<double>(points.size());
    const double slope = (products.total() - xs.total() * ys.total() / count) /
                         (squares.total() - xs.total() * xs.total() / count);
    return {slope, ys.total() / count - slope * xs.total() / count};
}

double derivative(const Range& range) {
    return range.points.size() < 2 ? kAbsent : fit_line(range.points, range.points[0].ms).slope;
}

double predict_linear(const Range& range) {
    if (range.points.size() < 2) return kAbsent;
    const Line line = fit_line(range.points, range.now_ms);
    return line.slope * range.parameter + line.value;
}

constexpr std::pair<std::string_view, double (*)(const Range&)> kFunctions[] = {
    {"rate", rate},
    {"increase", [](const Range& range) { return extrapolated(range, true, 1); }},
    {"delta", [](const Range& range) { return extrapolated(range, false, 1); }},
    {"irate", instant_rate},
    {"idelta", instant_delta},
    {"changes", changes},
    {"resets", resets},
    {"deriv", derivative},
    {"predict_linear", predict_linear},
    {"first_over_time", [](const Range& range) { return range.points.front().value; }},
    {"last_over_time", [](const Range& range) { return range.points.back().value; }},
};

}  // namespace

RangeFunction::RangeFunction(std::string_view name) : name_(name) {
    for (const auto& [known, function] : kFunctions) {
        if (known == name) function_ = function;
    }
    if (function_ == nullptr) statistic_ = find_statistic(name.substr(0, name.find("_over_time")));
    DLOG_ASSERT(function_ != nullptr || statistic_ != nullptr, name);
}

Result<void> RangeFunction::check(Window::Edges edges) const {
    if (edges == Window::Edges::kPlain || name_ == "rate" || name_ == "increase" ||
        name_ == "delta")
        return {};
    const std::string end = " - not with " + std::string(name_);
    if (edges == Window::Edges::kSmoothed)
        return execution_error("smoothed modifier can only be used with: delta, increase, rate" +
                               end);
    if (name_ == "changes" || name_ == "resets") return {};
    return execution_error(
        "anchored modifier can only be used with: changes, delta, increase, rate, resets" + end);
}

double RangeFunction::operator()(const Range& range) {
    DLOG_ASSERT(!range.points.empty());
    if (function_ != nullptr) return function_(range);
    values_.resize(range.points.size());
    std::ranges::transform(range.points, values_.begin(), &Point::value);
    return statistic_(values_, range.parameter);
}

// The samples cover only part of the range, so the increase is extrapolated to each edge, unless
// the series appears to start or end inside the range.
double extrapolation(const Range& range, double grown, std::optional<double> counter_start) {
    const Point& first = range.points.front();
    const Point& last = range.points.back();
    const double covered = seconds_between(first.ms, last.ms);
    const double interval = covered / static_cast<double>(range.points.size() - 1);
    const auto extension = [&](double gap) { return gap < interval * 1.1 ? gap : interval / 2; };
    double before = extension(seconds_between(range.start_ms, first.ms));
    // Do not extrapolate a counter below 0.
    if (counter_start && grown > 0 && *counter_start >= 0)
        before = std::min(before, covered * (*counter_start / grown));
    const double after = extension(seconds_between(last.ms, range.end_ms));
    return (covered + before + after) / covered;
}

std::span<const Point> from_anchor(const Range& range) {
    const auto inside = std::ranges::upper_bound(range.points, range.start_ms, {}, &Point::ms);
    if (inside == range.points.end()) return {};
    return {inside == range.points.begin() ? inside : inside - 1, range.points.end()};
}

double interpolate(const Point& before, const Point& after, std::int64_t ms, bool is_counter) {
    DLOG_ASSERT(before.ms < after.ms, before.ms, after.ms);
    const double base = is_counter && after.value < before.value ? 0 : before.value;
    return base + (after.value - base) * static_cast<double>(ms - before.ms) /
                      static_cast<double>(after.ms - before.ms);
}

std::vector<Point> points_with_edges(const Range& range, bool is_counter) {
    const std::span<const Point> points = from_anchor(range);
    if (points.empty()) return {};
    const bool is_smoothed = range.edges == Window::Edges::kSmoothed;
    const auto value_at = [&](std::int64_t ms) {
        const auto after = std::ranges::upper_bound(points, ms, {}, &Point::ms);
        if (after == points.begin()) return after->value;
        const Point& before = *(after - 1);
        if (!is_smoothed || before.ms == ms || after == points.end()) return before.value;
        return interpolate(before, *after, ms, is_counter);
    };
    std::vector<Point> all{{range.start_ms, value_at(range.start_ms)}};
    for (const Point& point : points_between(points, range.start_ms + 1, range.end_ms - 1))
        all.push_back(point);
    all.push_back({range.end_ms, value_at(range.end_ms)});
    return all;
}

}  // namespace dlog::promql
