/// Writes OTLP and Prometheus metric samples as rows, and enforces the limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "telemetry/histograms/histogram.h"
#include "telemetry/intake.h"
#include "telemetry/rows.h"

namespace dlog::telemetry {

inline constexpr std::size_t kLabelsMax = 128;
/// The maximum total size of a metric name and its label names and values.
inline constexpr std::size_t kSeriesBytesMax = 16 << 10;
/// The maximum number of histogram buckets or summary quantiles.
inline constexpr std::size_t kBucketsMax = 1'000;
/// The maximum number of exemplars per sample or data point. Further exemplars are dropped.
inline constexpr std::size_t kExemplarsMax = 100;

/// The total size of all label names and values.
[[nodiscard]] std::size_t size_of(std::span<const Label> labels);

struct Exemplar {
    Timestamp time;
    double value = 0;
    std::string labels;  ///< JSON
};

struct Bucket {
    double bound = 0;  ///< the upper bound, or a summary's quantile
    double value = 0;  ///< the cumulative count, or the quantile's value
};

/// One data point of a histogram or summary.
struct Distribution {
    bool is_summary = false;
    double count = 0;
    std::optional<double> sum = {};
    /// In ascending order, without a histogram's +Inf bucket.
    std::vector<Bucket> buckets = {};
};

/// One data point of a series or distribution.
struct Point {
    Timestamp time;
    bool is_stale = false;
    std::span<const Exemplar> exemplars = {};
    std::optional<std::uint32_t> delta_id = {};  ///< as in `Sample`
};

/// Call `set_series`, then add the series' points. Each point counts as one request item.
class SeriesWriter {
  public:
    explicit SeriesWriter(Intake& intake) : intake_(intake) {}

    /// Both arguments must stay valid until the next call. Sorts `labels`. If the series is
    /// invalid, its points are dropped.
    void set_series(std::string_view name, std::vector<Label>& labels);
    void add(const Point& point, double value);
    void add(const Point& point, const Distribution& distribution);
    /// Validates the histogram. Without `has_sum`, its classic form has no `_sum` series.
    void add(const Point& point, const histograms::Histogram& histogram, bool has_sum = true);
    /// Adds a row without a value, because Prometheus sends exemplars separately from samples.
    void add_exemplars(std::span<const Exemplar> exemplars);
    /// Adds a derived sample, which does not count as a request item.
    void add_derived(Timestamp time, double value);
    /// Records a metric's metadata, unless its name is too long or the request has too many
    /// metrics.
    void describe(std::string_view name, std::string_view type, std::string_view unit,
                  std::string_view help);

  private:
    /// Returns false if the point was dropped.
    [[nodiscard]] bool admits(const Point& point, std::uint64_t item_count);
    /// Returns false if the series exceeds a cardinality limit.
    [[nodiscard]] bool write(std::string_view name, std::span<const Label> labels,
                             const Point& point, std::optional<double> value,
                             std::uint64_t item_count, std::string_view histogram = {});
    [[nodiscard]] bool write_classic(const Point& point, const Distribution& distribution);
    /// Returns false, and drops the point, if the distribution has too many buckets.
    [[nodiscard]] bool fits(const Distribution& distribution);
    /// Returns true if the current series recently had a `_bucket` series with this `le`.
    [[nodiscard]] bool knows_bucket(std::string_view bound);
    [[nodiscard]] bool write_buckets(const Point& point, const Distribution& distribution);
    [[nodiscard]] bool is_known(std::string_view name, std::span<const Label> labels);

    Intake& intake_;
    std::string_view name_;
    std::span<const Label> labels_;
    /// The reason why the series is invalid, or empty if it is valid.
    std::string_view fault_;
    std::string text_;
    std::string exemplars_;
};

}  // namespace dlog::telemetry
