/// Bounds the number of series that senders can make.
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

/// Remembers hashes of the series that have had a sample lately. These always pass, so a flood of
/// new ones never displaces them. A series is forgotten after one to two times kPeriod of silence.
class SeriesLimit {
  public:
    static constexpr Duration kPeriod = seconds(1'800);

    struct Config {
        /// The most values that one label of one metric may have.
        std::size_t label_values_max = 10'000;
        /// The most series of all metrics together.
        std::size_t series_max = 1'000'000;
    };
    struct Refusal {
        /// The label that has too many values. It is empty if there are too many series.
        std::string_view label;
    };

    /// `secret` keeps senders from choosing hashes that crowd one place of a table.
    SeriesLimit(Config config, std::uint64_t secret) : config_(config), secret_(secret) {}

    /// Forgets the series that have been silent.
    void advance(Timestamp now);
    /// Returns nothing if the series passes. `text` is what `append_labels` makes of `labels`.
    [[nodiscard]] std::optional<Refusal> admit(std::string_view metric,
                                               std::span<const Label> labels,
                                               std::string_view text);

    /// Returns whether the series has passed lately.
    [[nodiscard]] bool knows(std::string_view metric, std::string_view text) const {
        return series_.contains(hash_of(hash_of(0, metric), text));
    }

    [[nodiscard]] const Config& config() const { return config_; }
    [[nodiscard]] std::size_t series_count() const { return series_.size(); }

  private:
    using Hash = std::uint64_t;
    struct Value {
        Hash label;
        std::int64_t period;  ///< of its last use
    };

    [[nodiscard]] Hash hash_of(Hash before, std::string_view text) const;
    [[nodiscard]] std::optional<Refusal> judge(Hash metric, std::span<const Label> labels) const;

    const Config config_;
    const std::uint64_t secret_;
    std::int64_t period_ = 0;
    std::unordered_map<Hash, std::int64_t> series_;  ///< the period of the last sample
    std::unordered_map<Hash, Value> values_;
    std::unordered_map<Hash, std::size_t> value_counts_;  ///< by label; none is zero
};

/// Spreads the bits of a number (the last step of SplitMix64).
[[nodiscard]] constexpr std::uint64_t mix(std::uint64_t bits) {
    bits = (bits ^ bits >> 30) * 0xbf58'476d'1ce4'e5b9;
    bits = (bits ^ bits >> 27) * 0x94d0'49bb'1331'11eb;
    return bits ^ bits >> 31;
}

}  // namespace dlog::telemetry
