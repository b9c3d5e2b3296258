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
inline constexpr int kMicrosDigits = 6;
/// The largest magnitude of a computed timestamp. An offset can be added without overflow.
inline constexpr std::int64_t kTimestampMax = INT64_MAX - 3 * kDayMicros;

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

[[nodiscard]] constexpr std::int64_t time_of_day(std::int64_t micros) {
    return (micros % kDayMicros + kDayMicros) % kDayMicros;
}

/// These five fail with 22008 if an argument or the result is out of range. Year -1 is 1 BC.
[[nodiscard]] Result<std::int32_t> make_date(std::int64_t year, std::int64_t month,
                                             std::int64_t day);
[[nodiscard]] Result<std::int64_t> make_time(std::int64_t hour, std::int64_t minute, double second);
[[nodiscard]] Result<std::int64_t> make_timestamp(std::int64_t days, std::int64_t micros);
[[nodiscard]] Result<std::int64_t> add_micros(std::int64_t timestamp, std::int64_t micros);
/// Keeps so many digits of the fraction of a second. Ties are rounded away from zero.
[[nodiscard]] Result<std::int64_t> round_micros(std::int64_t micros, std::int64_t digits);

/// Its ends may come in either order, or be NULL.
struct Period {
    std::optional<std::int64_t> start;
    std::optional<std::int64_t> end;
};

/// SQL's OVERLAPS. Returns nothing if a NULL leaves the result open.
[[nodiscard]] std::optional<bool> overlaps(Period first, Period second);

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
