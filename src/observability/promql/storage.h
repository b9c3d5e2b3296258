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

/// A NaN that neither arithmetic nor a record yields. In a series it is Prometheus' stale marker,
/// and in the values of an expression it stands at the steps that have none.
inline constexpr std::uint64_t kAbsentBits = 0x7ff8'0000'0000'0002;
inline constexpr double kAbsent = std::bit_cast<double>(kAbsentBits);

[[nodiscard]] inline bool is_absent(double value) {
    return std::bit_cast<std::uint64_t>(value) == kAbsentBits;
}

struct Point {
    std::int64_t ms = 0;
    double value = 0;
};

/// Sorts by time, and keeps one point of each time. Which one does not depend on their order: the
/// greatest number, or else NaN, or else the stale marker.
void sort_points(std::vector<Point>& points);
/// The sorted points from `first_ms` to `last_ms`, both included.
[[nodiscard]] std::span<const Point> points_between(std::span<const Point> points,
                                                    std::int64_t first_ms, std::int64_t last_ms);

struct Series {
    Labels labels;
    std::vector<Point> points = {};
};

struct Selection {
    const Filter& filter;
    /// Both are included.
    std::int64_t first_ms = 0;
    std::int64_t last_ms = 0;
    /// If this is not 0, only the samples in windows of `window_ms` are needed. The last ends at
    /// `window_end_ms`, and the others whole steps before it. A storage may return the others too.
    std::int64_t step_ms = 0;
    std::int64_t window_ms = 0;
    std::int64_t window_end_ms = 0;
};

inline constexpr std::size_t kSeriesMax = 200'000;

[[nodiscard]] contract::Error too_many_samples();
[[nodiscard]] contract::Error too_many_series();

/// Collects the samples of a selection, in any order, up to a number of bytes.
class SeriesSet {
  public:
    explicit SeriesSet(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Adds the series if it is new. The pointer is valid until `finish`.
    [[nodiscard]] Result<Series*> find(const Labels& labels);
    [[nodiscard]] Result<void> add(Series& series, std::span<const Point> points);

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// A call has failed because of the limit, so a shorter time may fit.
    [[nodiscard]] bool is_full() const { return bytes_ > bytes_max_; }
    /// The series in the order of their labels, with sorted points.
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
