/// Evaluates range vector functions for one series at one step.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "telemetry/promql/statistics.h"
#include "telemetry/promql/storage.h"
#include "telemetry/promql/tree.h"

namespace dlog::promql {

struct Range {
    /// Never empty, and has no stale markers. With `anchored` or `smoothed`, it includes points
    /// just outside the range.
    std::span<const Point> points;
    /// The range does not include its start.
    std::int64_t start_ms = 0;
    std::int64_t end_ms = 0;
    Window::Edges edges = Window::Edges::kPlain;
    /// The time of the step, which differs from the end after `offset` or `@`.
    std::int64_t now_ms = 0;
    /// The function's scalar argument, if any.
    double parameter = 0;
};

class RangeFunction {
  public:
    /// `name` must be a function that takes a range vector.
    explicit RangeFunction(std::string_view name);

    [[nodiscard]] std::string_view name() const { return name_; }
    /// Fails if the function cannot use this modifier.
    [[nodiscard]] Result<void> check(Window::Edges edges) const;
    /// Returns `kAbsent` if the range has too few points. For histograms, see `native_ranges.h`.
    [[nodiscard]] double operator()(const Range& range);

  private:
    const std::string_view name_;
    double (*function_)(const Range&) = nullptr;
    Statistic statistic_ = nullptr;
    std::vector<double> values_;
};

/// Returns the factor that extends the increase `grown` from the first to the last point to the
/// whole range. There are at least two points. `counter_start` is a counter's first value.
[[nodiscard]] double extrapolation(const Range& range, double grown,
                                   std::optional<double> counter_start);

/// Returns the points beginning with the last one at or before the range's start, if any. Empty if
/// there is no point after the start.
[[nodiscard]] std::span<const Point> from_anchor(const Range& range);

/// Returns the points of an anchored or smoothed range: one at each edge, and all between them.
/// Empty if the series ended before the range.
[[nodiscard]] std::vector<Point> points_with_edges(const Range& range, bool is_counter);

/// Interpolates linearly between two points. After a counter reset, the line starts at 0.
[[nodiscard]] double interpolate(const Point& before, const Point& after, std::int64_t ms,
                                 bool is_counter);

}  // namespace dlog::promql
