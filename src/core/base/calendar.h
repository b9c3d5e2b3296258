/// The proleptic Gregorian calendar.
#pragma once

#include <cstdint>

namespace dlog {

/// Rounds towards negative infinity. The divisor must be positive.
[[nodiscard]] constexpr std::int64_t floor_divide(std::int64_t number, std::int64_t divisor) {
    return number / divisor - (number % divisor < 0 ? 1 : 0);
}

struct CivilDate {
    std::int64_t year = 1970;  ///< 0 is 1 BC
    std::int64_t month = 1;
    std::int64_t day = 1;
};

// Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms": years start in March, so the leap
// day is the last day of the year, and the calendar repeats every 400 years.

/// Days since 1970-01-01.
[[nodiscard]] constexpr std::int64_t days_of(const CivilDate& date) {
    const std::int64_t year = date.year - (date.month <= 2 ? 1 : 0);
    const std::int64_t era = year / 400 - (year % 400 < 0 ? 1 : 0);
    const std::int64_t year_of_era = year - era * 400;
    const std::int64_t month = date.month + (date.month > 2 ? -3 : 9);
    const std::int64_t day_of_year = (153 * month + 2) / 5 + date.day - 1;
    return era * 146'097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year -
           719'468;
}

[[nodiscard]] constexpr CivilDate date_of(std::int64_t days_since_1970) {
    const std::int64_t days = days_since_1970 + 719'468;
    const std::int64_t era = days / 146'097 - (days % 146'097 < 0 ? 1 : 0);
    const std::int64_t day_of_era = days - era * 146'097;
    const std::int64_t year_of_era =
        (day_of_era - day_of_era / 1'460 + day_of_era / 36'524 - day_of_era / 146'096) / 365;
    const std::int64_t day_of_year =
        day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    const std::int64_t month = (5 * day_of_year + 2) / 153;
    return {.year = era * 400 + year_of_era + (month >= 10 ? 1 : 0),
            .month = month + (month < 10 ? 3 : -9),
            .day = day_of_year - (153 * month + 2) / 5 + 1};
}

[[nodiscard]] constexpr std::int64_t days_in_month(std::int64_t year, std::int64_t month) {
    // Month 13 is the next January.
    return days_of({.year = year, .month = month + 1}) - days_of({.year = year, .month = month});
}

}  // namespace dlog
