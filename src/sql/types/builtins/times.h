/// Numeric representations of times and intervals, and their functions (PostgreSQL 15 §9.9).
#pragma once

#include <cstdint>
#include <optional>

#include "base/calendar.h"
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

/// A local date and time, with an optional UTC offset.
struct Moment {
    std::int64_t local_micros = 0;  ///< since 1970
    /// Seconds ahead of UTC, if known.
    std::optional<std::int32_t> offset = std::nullopt;
};

[[nodiscard]] constexpr std::int64_t time_of_day(std::int64_t micros) {
    return (micros % kDayMicros + kDayMicros) % kDayMicros;
}

/// These five fail with 22008 if an argument or the result is out of range. Year -1 is 1 BC.
[[nodiscard]] Result<std::int32_t> make_date(std::int64_t year, std::int64_t month,
                                             std::int64_t day);
[[nodiscard]] Result<std::int64_t> make_time(std::int64_t hour, std::int64_t minute, double second);
[[nodiscard]] Result<std::int64_t> make_timestamp(std::int64_t days, std::int64_t micros);
[[nodiscard]] Result<std::int64_t> add_micros(std::int64_t timestamp, std::int64_t micros);
/// Rounds to `digits` fractional digits of a second. Ties are rounded away from zero.
[[nodiscard]] Result<std::int64_t> round_micros(std::int64_t micros, std::int64_t digits);

/// The endpoints may be in either order, or NULL.
struct Period {
    std::optional<std::int64_t> start;
    std::optional<std::int64_t> end;
};

/// SQL's OVERLAPS. Returns `nullopt` if a NULL makes the result unknown.
[[nodiscard]] std::optional<bool> overlaps(Period first, Period second);

/// Fails with 22008 if the months or the days do not fit.
[[nodiscard]] Result<Interval> make_interval(std::int64_t months, std::int64_t days,
                                             std::int64_t micros);

/// `justify_hours` converts each 24 hours to a day, `justify_days` each 30 days to a month, and
/// `justify_interval` does both.
[[nodiscard]] Result<Interval> justify_hours(const Interval& interval);
[[nodiscard]] Result<Interval> justify_days(const Interval& interval);
[[nodiscard]] Result<Interval> justify_interval(const Interval& interval);

/// The last time up to `micros` that is a whole number of strides from `origin`.
[[nodiscard]] Result<std::int64_t> date_bin(const Interval& stride, std::int64_t micros,
                                            std::int64_t origin);

}  // namespace dlog::builtins
