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
#include "telemetry/histograms/histogram.h"
#include "telemetry/promql/labels.h"
#include "telemetry/promql/matcher.h"

namespace dlog::promql {

using contract::Result;
using histograms::Histogram;
using histograms::HistogramPtr;

/// A NaN that neither arithmetic nor a record can produce. In a series it is Prometheus' stale
/// marker; in an expression's values it marks the steps without a value.
inline constexpr std::uint64_t kAbsentBits = 0x7ff8'0000'0000'0002;
inline constexpr double kAbsent = std::bit_cast<double>(kAbsentBits);

[[nodiscard]] inline bool is_absent(double value) {
    return std::bit_cast<std::uint64_t>(value) == kAbsentBits;
}

/// A native histogram is represented by a NaN whose payload is an index into the histograms of its
/// series or row, so that floats take no extra memory. Never do arithmetic on such a NaN.
inline constexpr std::uint64_t kHistogramBits = 0x7ffc'0000'0000'0000;
using HistogramPool = std::span<const HistogramPtr>;

[[nodiscard]] inline bool is_histogram(double value) {
    return std::bit_cast<std::uint64_t>(value) >> 32 == kHistogramBits >> 32;
}
[[nodiscard]] inline bool is_float(double value) {
    return !is_absent(value) && !is_histogram(value);
}
[[nodiscard]] inline double histogram_reference(std::size_t index) {
    return std::bit_cast<double>(kHistogramBits | index);
}
/// `value` must refer to a histogram in `pool`.
[[nodiscard]] const HistogramPtr& histogram_of(double value, HistogramPool pool);
/// Appends a histogram to `pool`, and returns the value that refers to it.
[[nodiscard]] double box(std::vector<HistogramPtr>& pool, HistogramPtr histogram);

struct Point {
    std::int64_t ms = 0;
    double value = 0;
};

/// Sorts by time and keeps one point per timestamp, independent of input order: the largest number,
/// then NaN, then the histogram with the largest count, then the stale marker.
void sort_points(std::vector<Point>& points, HistogramPool pool = {});
/// Returns the points in the inclusive range [`first_ms`, `last_ms`]. `points` must be sorted.
[[nodiscard]] std::span<const Point> points_between(std::span<const Point> points,
                                                    std::int64_t first_ms, std::int64_t last_ms);

/// An increment of a metric with delta temporality.
struct Delta {
    Point point;
    std::int64_t id = 0;  ///< equal in the copies that retries have written

    [[nodiscard]] std::int64_t ms() const { return point.ms; }
};

/// Sorts by time, and removes the copies.
void sort_deltas(std::vector<Delta>& deltas, HistogramPool pool);

struct Series {
    Labels labels;
    std::vector<Point> points = {};
    std::vector<HistogramPtr> histograms = {};  ///< referred to by `points` and `deltas`
    /// Unsorted. A storage leaves them only for `Selection::keeps_deltas`.
    std::vector<Delta> deltas = {};
    /// The points are increments, and several may have the same time.
    bool is_delta = false;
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
    /// The reader sums deltas itself. Otherwise they are returned as points with running totals.
    bool keeps_deltas = false;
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
    /// `pool` holds the histograms to which `points` refer.
    [[nodiscard]] Result<void> add(Series& series, std::span<const Point> points,
                                   HistogramPool pool = {});
    [[nodiscard]] Result<void> add_delta(Series& series, Delta delta, HistogramPool pool);
    /// The series that were passed to `add_delta`.
    [[nodiscard]] std::span<Series* const> delta_series() const { return delta_series_; }
    /// Charges a histogram's memory, and returns the value that refers to it in `series`.
    [[nodiscard]] Result<double> keep(Series& series, HistogramPtr histogram);

    /// Prometheus may send both forms of a histogram. Ends a bucket that was derived from the
    /// native form, with `le="1"`, at each sample of Prometheus' own `le="1.0"`, because quantiles
    /// would add the two.
    void remove_derived_buckets();

    /// The running totals of delta series may lack deltas that the storage has deleted.
    bool has_partial_totals = false;

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// True if a call failed on the memory limit. A shorter time range may fit.
    [[nodiscard]] bool is_full() const { return bytes_ > bytes_max_; }
    /// Returns the series sorted by labels, each with its points sorted by time.
    [[nodiscard]] std::vector<Series> finish() &&;

  private:
    const std::size_t bytes_max_;
    std::size_t bytes_ = 0;
    std::unordered_map<std::string, Series> series_;
    std::vector<Series*> delta_series_;
};

class Storage {
  public:
    virtual ~Storage() = default;
    [[nodiscard]] virtual Result<void> select(const Selection& selection, SeriesSet& into) = 0;
    [[nodiscard]] virtual bool is_cancelled() const = 0;
};

}  // namespace dlog::promql
