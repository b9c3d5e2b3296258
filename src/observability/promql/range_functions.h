/// The functions of range vectors, for one series at one step.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "promql/statistics.h"
#include "promql/storage.h"
#include "promql/tree.h"

namespace dlog::promql {

struct Range {
    /// At least one, and no stale marker. With `anchored` and `smoothed`, also those beside the
    /// range.
    std::span<const Point> points;
    /// The range does not include its start.
    std::int64_t start_ms = 0;
    std::int64_t end_ms = 0;
    Window::Edges edges = Window::Edges::kPlain;
    /// The time of the step, which differs from the end after `offset` or `@`.
    std::int64_t now_ms = 0;
    /// The function's scalar, if it has one.
    double parameter = 0;
};

class RangeFunction {
  public:
    /// The name is that of a function with a range vector.
    explicit RangeFunction(std::string_view name);

    /// Fails if the function cannot use this modifier.
    [[nodiscard]] Result<void> check(Window::Edges edges) const;
    /// Returns `kAbsent` if the range has too few points.
    [[nodiscard]] double operator()(const Range& range);

  private:
    const std::string_view name_;
    double (*function_)(const Range&) = nullptr;
    Statistic statistic_ = nullptr;
    std::vector<double> values_;
};

/// The points of an anchored or smoothed range: one at each edge, and those between them. Empty if
/// the series has ended before the range.
[[nodiscard]] std::vector<Point> points_with_edges(const Range& range, bool is_counter);

/// The value at `ms` on the line between two points. A counter that has fallen began at 0.
[[nodiscard]] double interpolate(const Point& before, const Point& after, std::int64_t ms,
                                 bool is_counter);

}  // namespace dlog::promql
