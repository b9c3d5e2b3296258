/// The interface through which the evaluator reads samples.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "contract/error.h"
#include "promql/labels.h"
#include "promql/matcher.h"

namespace dlog::promql {

using contract::Result;

/// A NaN that neither arithmetic nor a record can produce. In a series it is Prometheus' stale
/// marker; in an expression's values it marks the steps without a value.
inline constexpr std::uint64_t kAbsentBits = 0x7ff8'0000'0000'0002;
inline constexpr double kAbsent = std::bit_cast<double>(kAbsentBits);

[[nodiscard]] inline bool is_absent(double value) {
    return std::bit_cast<std::uint64_t>(value) == kAbsentBits;
}

struct Point {
    std::int64_t ms = 0;
    double value = 0;
};

/// Sorts by time and keeps one point per timestamp, independent of input order: the largest number,
/// then NaN, then the stale marker.
void sort_points(std::vector<Point>& points);
/// Returns the points in the inclusive range [`first_ms`, `last_ms`]. `points` must be sorted.
[[nodiscard]] std::span<const Point> points_between(std::span<const Point> points,
                                                    std::int64_t first_ms, std::int64_t last_ms);

struct Series {
    Labels labels;
    std::vector<Point> points = {};
};

struct Selection {
    const Filter& filter;
    /// Both bounds are inclusive.
    std::int64_t first_ms = 0;
    std::int64_t last_ms = 0;
    /// If nonzero, only samples in windows of `window_ms` are needed. The last window ends at
    /// `window_end_ms`, and the others at multiples of the step before it. This is only a hint: a
    /// storage may return other samples too.
    std::int64_t step_ms = 0;
    std::int64_t window_ms = 0;
    std::int64_t window_end_ms = 0;
};

inline constexpr std::size_t kSeriesMax = 200'000;

[[nodiscard]] contract::Error too_many_samples();
[[nodiscard]] contract::Error too_many_series();

/// Collects the samples of a selection, in any order, up to a memory limit.
class SeriesSet {
  public:
    explicit SeriesSet(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Adds the series if it is new. The pointer is valid until `finish`.
    [[nodiscard]] Result<Series*> find(const Labels& labels);
    [[nodiscard]] Result<void> add(Series& series, std::span<const Point> points);

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// True if a call failed on the memory limit. A shorter time range may fit.
    [[nodiscard]] bool is_full() const { return bytes_ > bytes_max_; }
    /// Returns the series sorted by labels, each with its points sorted by time.
    [[nodiscard]] std::vector<Series> finish() &&;

  private:
    const std::size_t bytes_max_;
    std::size_t bytes_ = 0;
    std::unordered_map<std::string, Series> series_;
};

class Storage {
  public:
    virtual ~Storage() = default;
    [[nodiscard]] virtual Result<void> select(const Selection& selection, SeriesSet& into) = 0;
    [[nodiscard]] virtual bool is_cancelled() const = 0;
};

}  // namespace dlog::promql
