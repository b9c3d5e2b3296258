/// Times and intervals as numbers, and what PostgreSQL computes with them (PostgreSQL 15 §9.9).
#pragma once

#include <cstdint>
#include <optional>

#include "builtins/result.h"

namespace dlog::builtins {

inline constexpr std::int64_t kSecondMicros = 1'000'000;
inline constexpr std::int64_t kMinuteMicros = 60 * kSecondMicros;
inline constexpr std::int64_t kHourMicros = 60 * kMinuteMicros;
inline constexpr std::int64_t kDayMicros = 24 * kHourMicros;

struct Interval {
    std::int32_t months = 0;
    std::int32_t days = 0;
    std::int64_t micros = 0;
};

/// A time as a clock shows it.
struct Moment {
    std::int64_t local_micros = 0;  ///< since 1970
    /// Seconds that the clock is ahead of UTC, if that is known.
    std::optional<std::int32_t> offset = std::nullopt;
};

/// Rounds towards negative infinity. The divisor is positive.
[[nodiscard]] constexpr std::int64_t floor_divide(std::int64_t number, std::int64_t divisor) {
    return number / divisor - (number % divisor < 0 ? 1 : 0);
}

/// Fails with 22008 if the months or the days do not fit.
[[nodiscard]] Result<Interval> make_interval(std::int64_t months, std::int64_t days,
                                             std::int64_t micros);

/// `justify_hours` makes days of 24 hours, `justify_days` months of 30 days, and
/// `justify_interval` does both.
[[nodiscard]] Result<Interval> justify_hours(const Interval& interval);
[[nodiscard]] Result<Interval> justify_days(const Interval& interval);
[[nodiscard]] Result<Interval> justify_interval(const Interval& interval);

/// The last time up to `micros` that is a whole number of strides from `origin`.
[[nodiscard]] Result<std::int64_t> date_bin(const Interval& stride, std::int64_t micros,
                                            std::int64_t origin);

}  // namespace dlog::builtins
