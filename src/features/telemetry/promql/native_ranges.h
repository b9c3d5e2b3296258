/// Evaluates range vector functions over points that include native histograms.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "telemetry/promql/native.h"
#include "telemetry/promql/range_functions.h"
#include "telemetry/promql/rows.h"

namespace dlog::promql {

/// `points` are some of the points of `series`.
[[nodiscard]] bool has_histograms(const Series& series, std::span<const Point> points);

/// Each function takes points of `series` that include a histogram and no stale marker. It returns
/// nothing, with an annotation, if it cannot combine them.
class HistogramRange {
  public:
    HistogramRange(Context& context, const Expr& about, const Series& series)
        : math_(context, about, series.labels), pool_(series.histograms) {}

    [[nodiscard]] Value apply(RangeFunction& function, const Range& range);
    /// Returns the value of a `smoothed` instant vector at the time `ms`.
    [[nodiscard]] Value smoothed(std::span<const Point> points, std::int64_t ms);

  private:
    [[nodiscard]] const Histogram& at(const Point& point) const {
        return *histogram_of(point.value, pool_);
    }
    /// Returns false, with a warning, if there is a float among the points.
    [[nodiscard]] bool are_histograms(std::span<const Point> points);
    /// Adds a warning if the points are not the kind of histogram that the function expects.
    void check_kind(std::span<const Point> points, bool is_counter);

    [[nodiscard]] std::optional<Histogram> growth(std::span<const Histogram* const> all,
                                                  bool is_counter);
    [[nodiscard]] std::optional<Histogram> extrapolated_growth(const Range& range, bool is_counter);
    [[nodiscard]] std::optional<Histogram> growth_between_edges(const Range& range,
                                                                bool is_counter);
    [[nodiscard]] std::optional<Histogram> between(const Point& before, const Point& after,
                                                   std::int64_t ms, bool is_counter);
    [[nodiscard]] Value rate(const Range& range, bool is_counter, std::int64_t per_ms);
    [[nodiscard]] Value last_growth(RangeFunction& function, const Range& range, bool is_counter);
    [[nodiscard]] Value count_changes(const Range& range, bool only_resets) const;
    [[nodiscard]] Value of_floats(RangeFunction& function, Range range);

    HistogramMath math_;
    const HistogramPool pool_;
};

}  // namespace dlog::promql
