/// Limits the cardinality of metric series.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>

#include "base/time.h"
#include "telemetry/rows.h"

namespace dlog::telemetry {

/// Tracks the hashes of active series. Active series are always admitted, so a flood of new series
/// cannot displace them. A series expires after one to two kPeriod without a sample.
class SeriesLimit {
  public:
    static constexpr Duration kPeriod = seconds(1'800);

    struct Config {
        /// The most values that one label of one metric may have.
        std::size_t label_values_max = 10'000;
        /// The most series of all metrics together.
        std::size_t series_max = 1'000'000;
    };
    struct Rejection {
        /// The label that has too many values, or empty if there are too many series.
        std::string_view label;
    };

    /// `secret` seeds the hash, so that senders cannot cause collisions.
    SeriesLimit(Config config, std::uint64_t secret) : config_(config), secret_(secret) {}

    /// Evicts inactive series.
    void advance(Timestamp now);
    /// Returns nothing if the series is admitted. `text` is `labels` serialized by `append_labels`.
    [[nodiscard]] std::optional<Rejection> admit(std::string_view metric,
                                                 std::span<const Label> labels,
                                                 std::string_view text);

    /// Returns true if the series was admitted recently.
    [[nodiscard]] bool knows(std::string_view metric, std::string_view text) const {
        return series_.contains(hash_of(hash_of(0, metric), text));
    }

    [[nodiscard]] const Config& config() const { return config_; }
    [[nodiscard]] std::size_t series_count() const { return series_.size(); }

  private:
    using Hash = std::uint64_t;
    struct Value {
        Hash label;
        std::int64_t period;  ///< the period of the last use
    };

    [[nodiscard]] Hash hash_of(Hash before, std::string_view text) const;
    [[nodiscard]] std::optional<Rejection> judge(Hash metric, std::span<const Label> labels) const;

    const Config config_;
    const std::uint64_t secret_;
    std::int64_t period_ = 0;
    std::unordered_map<Hash, std::int64_t> series_;  ///< the period of the last sample
    std::unordered_map<Hash, Value> values_;
    std::unordered_map<Hash, std::size_t> value_counts_;  ///< per label; never zero
};

}  // namespace dlog::telemetry
