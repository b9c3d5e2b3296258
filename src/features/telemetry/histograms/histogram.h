/// A native histogram and its arithmetic. https://prometheus.io/docs/specs/native_histograms/
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace dlog::histograms {

/// The range of OpenTelemetry's scales, which includes all exponential schemas of Prometheus.
inline constexpr int kSchemaMin = -10;
inline constexpr int kSchemaMax = 20;
/// The schema of a histogram with explicit bucket bounds.
inline constexpr int kCustomSchema = -53;
/// The maximum number of bounds, and of buckets on each side of zero, in a stored histogram.
inline constexpr std::size_t kBucketsMax = 1 << 16;

/// Determines the bounds of all buckets.
struct Layout {
    /// The exponential bucket `i` has the upper bound 2^(i / 2^schema).
    int schema = 0;
    /// Observations of at most this magnitude are in the zero bucket.
    double zero_threshold = 0;
    /// The ascending upper bounds of custom buckets, without the final +Inf.
    std::vector<double> bounds = {};

    [[nodiscard]] bool is_custom() const { return schema == kCustomSchema; }
    /// Returns the upper bound of a positive bucket, which is the lower bound of the next one.
    [[nodiscard]] double bound(std::int64_t index) const;
    bool operator==(const Layout&) const = default;
};

struct Bucket {
    std::int64_t index = 0;
    double count = 0;  ///< not cumulative

    bool operator==(const Bucket&) const = default;
};
/// Sorted by index, without empty buckets.
using Buckets = std::vector<Bucket>;

/// A bucket with its bounds.
struct Interval {
    double lower = 0;
    double upper = 0;
    double count = 0;
};

struct Histogram {
    Layout layout = {};
    /// The counts of a gauge histogram can decrease without a counter reset.
    bool is_gauge = false;
    double count = 0;
    double sum = 0;
    double zero_count = 0;
    /// The mirror image of `positive`. Custom buckets are all in `positive`, whatever their bounds.
    Buckets negative = {};
    Buckets positive = {};

    /// Adds `other` times `factor`, in the common layout of both. Returns false, and changes
    /// nothing, if only one of them has custom buckets.
    [[nodiscard]] bool add(const Histogram& other, double factor = 1);
    void multiply(double factor);
    /// Division by zero removes all buckets except the zero bucket.
    void divide(double divisor);
    /// Merges buckets to fit `target`, which must be a result of `common_layout` for this
    /// histogram.
    void convert(const Layout& target);

    /// Returns true if a counter cannot have grown from `previous` to this histogram.
    [[nodiscard]] bool is_reset_of(const Histogram& previous) const;
    /// Ignores `is_gauge`, and treats NaN sums as equal.
    [[nodiscard]] bool equals(const Histogram& other) const;
    /// Returns all non-empty buckets, including the zero bucket, in ascending order.
    [[nodiscard]] std::vector<Interval> intervals() const;
    /// Estimates the memory of a shared copy, in bytes.
    [[nodiscard]] std::size_t bytes() const;
};
using HistogramPtr = std::shared_ptr<const Histogram>;

/// Returns the finest layout to which all histograms can be converted, or nothing if they mix
/// exponential and custom buckets. `all` must not be empty.
[[nodiscard]] std::optional<Layout> common_layout(std::span<const Histogram* const> all);

/// Returns why the layout or the bucket indexes are invalid, as a phrase that follows "has", or an
/// empty string. Counts are not checked, because arithmetic can make them negative.
[[nodiscard]] std::string_view problem_of(const Histogram& histogram);

}  // namespace dlog::histograms
