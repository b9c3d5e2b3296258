/// Writes the samples of OTLP's and Prometheus' metrics as rows, within the limits.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "telemetry/intake.h"
#include "telemetry/rows.h"

namespace dlog::telemetry {

inline constexpr std::size_t kLabelsMax = 128;
/// For a metric's name and the names and values of its labels together.
inline constexpr std::size_t kSeriesBytesMax = 16 << 10;
/// For the buckets of a histogram, or the quantiles of a summary.
inline constexpr std::size_t kBucketsMax = 1'000;
/// For one sample or data point. Later ones are left out.
inline constexpr std::size_t kExemplarsMax = 100;

/// The bytes of all names and values.
[[nodiscard]] std::size_t size_of(std::span<const Label> labels);

struct Exemplar {
    Timestamp time;
    double value = 0;
    std::string labels;  ///< JSON
};

struct Bucket {
    double bound = 0;  ///< the upper one, or a summary's quantile
    double value = 0;  ///< the number of all values up to the bound, or the quantile's value
};

/// A histogram or a summary at one time.
struct Distribution {
    bool is_summary = false;
    double count = 0;
    std::optional<double> sum = {};
    /// In ascending order. A histogram's last bucket, +Inf, is not among them.
    std::vector<Bucket> buckets = {};
};

/// Gathers the buckets of an exponential histogram in those whose bounds are powers of two. Series
/// of classic histograms can be added up only if they have the same bounds, while a sender changes
/// an exponential one's range and scale as it likes.
class PowerBuckets {
  public:
    static constexpr int kLeastExponent = -20;
    static constexpr int kGreatestExponent = 32;

    /// The scales that OpenTelemetry allows. Prometheus' schemas lie within them.
    [[nodiscard]] static bool is_scale(std::int64_t scale) { return scale >= -10 && scale <= 20; }

    /// Every bound that `buckets` may return.
    [[nodiscard]] static std::vector<double> all_bounds();

    /// Adds the bucket whose upper bound is 2^(index / 2^scale).
    void add(int scale, std::int64_t index, double count);
    void add_zero_or_negative(double count) { not_positive_ += count; }
    /// Leaves out all empty buckets below the first value but one.
    [[nodiscard]] std::vector<Bucket> buckets() const;

  private:
    double not_positive_ = 0;
    std::array<double, kGreatestExponent - kLeastExponent + 1> counts_ = {};
};

/// One time of a series or a distribution.
struct Point {
    Timestamp time;
    bool is_stale = false;
    std::span<const Exemplar> exemplars = {};
};

/// Set a series, and then add its points. Each point counts as one item of the request.
class SeriesWriter {
  public:
    explicit SeriesWriter(Intake& intake) : intake_(intake) {}

    /// Both live until the next call; `labels` is sorted here. If the series is not valid, its
    /// points will be dropped.
    void set_series(std::string_view name, std::vector<Label>& labels);
    void add(const Point& point, double value);
    void add(const Point& point, const Distribution& distribution);
    /// Adds a row without a value. Prometheus sends exemplars apart from their samples.
    void add_exemplars(std::span<const Exemplar> exemplars);
    /// Adds a sample that was not in the request, and so is no item of it.
    void add_derived(Timestamp time, double value);
    /// Notes what a metric is, unless it has too long a name or the request has too many.
    void describe(std::string_view name, std::string_view type, std::string_view unit,
                  std::string_view help);

  private:
    /// Returns false if the point was dropped.
    [[nodiscard]] bool admits(const Point& point, std::uint64_t item_count);
    /// Returns false if the limits refuse the series.
    [[nodiscard]] bool write(std::string_view name, std::span<const Label> labels,
                             const Point& point, std::optional<double> value,
                             std::uint64_t item_count);
    [[nodiscard]] bool write_buckets(const Point& point, const Distribution& distribution);
    [[nodiscard]] bool is_known(std::string_view name, std::span<const Label> labels);

    Intake& intake_;
    std::string_view name_;
    std::span<const Label> labels_;
    /// Why the series is not valid; empty if it is.
    std::string_view fault_;
    std::string text_;
    std::string exemplars_;
};

}  // namespace dlog::telemetry
