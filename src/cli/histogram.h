/// A histogram of integers with log-linear buckets. It computes percentiles over any range with
/// little memory and no sorting.
#pragma once

#include <cstdint>
#include <vector>

namespace dlog::cli {

/// Values below 128 are exact. Larger values keep the seven bits after the leading one, so a result
/// is at most 1/128 too large and never too small.
class Histogram {
  public:
    Histogram();

    /// Negative numbers count as 0.
    void add(std::int64_t value);
    void clear();

    [[nodiscard]] std::uint64_t count() const { return count_; }
    /// Returns the exact maximum, or 0 if the histogram is empty.
    [[nodiscard]] std::int64_t max() const { return max_; }
    /// Returns the upper bound of the bucket that contains the given percentile (0 to 100), or 0 if
    /// the histogram is empty.
    [[nodiscard]] std::int64_t percentile(double percent) const;
    /// Returns 0 if the histogram is empty.
    [[nodiscard]] double mean() const;

  private:
    std::vector<std::uint64_t> buckets_;
    std::uint64_t count_ = 0;
    double sum_ = 0;
    std::int64_t max_ = 0;
};

}  // namespace dlog::cli
