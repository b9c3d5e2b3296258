/// Formats dates, times and intervals as PostgreSQL does (PostgreSQL 15 §8.5.2, §8.5.5).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

#include "pgtypes/style.h"

namespace dlog::pgtypes {

/// PostgreSQL's epoch is 2000-01-01, whereas the Unix epoch is 1970-01-01.
inline constexpr std::int32_t kDaysTo2000 = 10'957;
/// Julian day 0 is 4714-11-24 BC, the earliest date and timestamp.
inline constexpr std::int32_t kJulianEpochDays = -2'440'588;
inline constexpr std::int64_t kSecondUs = 1'000'000;
inline constexpr std::int64_t kMinuteUs = 60 * kSecondUs;
inline constexpr std::int64_t kHourUs = 60 * kMinuteUs;
inline constexpr std::int64_t kDayUs = 24 * kHourUs;
inline constexpr std::int64_t kUsTo2000 = kDaysTo2000 * kDayUs;

/// The maximum value means infinity. Its negation, or anything lower, means -infinity.
template <class T>
[[nodiscard]] constexpr bool is_infinity(T value) {
    return value == std::numeric_limits<T>::max();
}
template <class T>
[[nodiscard]] constexpr bool is_minus_infinity(T value) {
    return value <= -std::numeric_limits<T>::max();
}

/// The maximum output size of the print functions below.
inline constexpr std::size_t kPrintedBytesMax = 128;

inline constexpr std::array<std::string_view, 12> kMonths = {
    "January", "February", "March",     "April",   "May",      "June",
    "July",    "August",   "September", "October", "November", "December"};
inline constexpr std::array<std::string_view, 7> kWeekdays = {
    "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};

struct Interval {
    std::int32_t months = 0;
    std::int32_t days = 0;
    std::int64_t time_us = 0;
    bool operator==(const Interval&) const = default;
};

/// The print functions write to `at` and return the end pointer. Dates and timestamps count from
/// 1970-01-01, and times from midnight.
[[nodiscard]] char* print_date(char* at, std::int32_t days, const Style& style = {});
[[nodiscard]] char* print_time(char* at, std::int64_t time_us);
/// "+05:30"
[[nodiscard]] char* print_offset(char* at, std::int32_t offset_s);
/// With `has_zone`, prints the time in the style's zone, followed by the offset.
[[nodiscard]] char* print_timestamp(char* at, std::int64_t timestamp_us, bool has_zone,
                                    const Style& style = {});
/// "1 year 2 mons 3 days 04:05:06.5"
[[nodiscard]] char* print_interval(char* at, const Interval& interval,
                                   IntervalStyle style = IntervalStyle::kPostgres);

}  // namespace dlog::pgtypes
