#include "pgtypes/calendar.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "base/calendar.h"
#include "pgtypes/zones.h"

namespace dlog::pgtypes {

namespace {

constexpr std::string_view kBeforeChrist = " BC";
constexpr std::string_view kInfinityText = "infinity";
constexpr std::string_view kMinusInfinityText = "-infinity";

char* print(char* at, std::string_view text) {
    return std::ranges::copy(text, at).out;
}

/// Zero-pads to at least `width` digits.
char* print_number(char* at, std::int64_t number, int width = 0) {
    char digits[24];
    const auto end = std::to_chars(digits, digits + sizeof(digits), number).ptr;
    for (int missing = width - static_cast<int>(end - digits); missing > 0; --missing) *at++ = '0';
    return std::copy(digits, end, at);
}

char* print_seconds(char* at, std::int64_t us, int width) {
    if (us < 0) *at++ = '-';
    us = std::abs(us);
    at = print_number(at, us / kSecondUs, width);
    std::int64_t fraction = us % kSecondUs;
    if (fraction == 0) return at;
    *at++ = '.';
    for (width = 6; fraction % 10 == 0; fraction /= 10) --width;
    return print_number(at, fraction, width);
}

char* print_year(char* at, const CivilDate& day) {
    return print_number(at, day.year > 0 ? day.year : 1 - day.year, 4);
}

char* print_day(char* at, const CivilDate& day, const Style& style) {
    if (style.dates == DateStyle::kIso) {
        at = print(print_year(at, day), "-");
        at = print(print_number(at, day.month, 2), "-");
        return print_number(at, day.day, 2);
    }
    const bool is_german = style.dates == DateStyle::kGerman;
    const bool is_day_first = is_german || style.order == DateOrder::kDmy;
    const std::string_view between = is_german ? "." : style.dates == DateStyle::kSql ? "/" : "-";
    at = print(print_number(at, is_day_first ? day.day : day.month, 2), between);
    at = print(print_number(at, is_day_first ? day.month : day.day, 2), between);
    return print_year(at, day);
}

/// "Wed Dec 17 07:37:16 1997"
char* print_with_names(char* at, std::int64_t days, std::int64_t time_us, DateOrder order) {
    constexpr std::int64_t kThursday = 4;  // 1970-01-01
    const CivilDate day = date_of(days);
    const std::string_view month = kMonths[static_cast<std::size_t>(day.month - 1)].substr(0, 3);
    const auto weekday = static_cast<std::size_t>((days % 7 + 7 + kThursday) % 7);
    at = print(print(at, kWeekdays[weekday].substr(0, 3)), " ");
    if (order != DateOrder::kDmy) at = print(print(at, month), " ");
    at = print(print_number(at, day.day, 2), " ");
    if (order == DateOrder::kDmy) at = print(print(at, month), " ");
    return print_year(print(print_time(at, time_us), " "), day);
}

/// An interval split into display fields. The time fields all have the same sign.
struct Parts {
    explicit Parts(const Interval& interval)
        : years(interval.months / 12),
          months(interval.months % 12),
          days(interval.days),
          hours(interval.time_us / kHourUs),
          minutes(interval.time_us / kMinuteUs % 60),
          us(interval.time_us % kMinuteUs) {}

    /// The time without its sign.
    char* print_clock(char* at, int width) const {
        at = print(print_number(at, std::abs(hours), width), ":");
        at = print(print_number(at, std::abs(minutes), 2), ":");
        return print_seconds(at, std::abs(us), 2);
    }

    std::int64_t years, months, days, hours, minutes, us;
};

char* print_postgres_interval(char* at, const Interval& interval) {
    const Parts parts(interval);
    char* const start = at;
    bool is_after_negative = false;
    const auto print_part = [&](std::int64_t number, std::string_view unit) {
        if (number == 0) return;
        if (at != start) *at++ = ' ';
        if (is_after_negative && number > 0) *at++ = '+';
        is_after_negative = number < 0;
        at = print(print_number(at, number), unit);
        if (number != 1) *at++ = 's';
    };
    print_part(parts.years, " year");
    print_part(parts.months, " mon");
    print_part(parts.days, " day");
    if (interval.time_us == 0 && at != start) return at;
    if (at != start) *at++ = ' ';
    if (interval.time_us < 0) *at++ = '-';
    if (interval.time_us > 0 && is_after_negative) *at++ = '+';
    return parts.print_clock(at, 2);
}

/// "@ 1 year 2 mons -3 days 4 hours ago": the first part is never negative.
char* print_verbose_interval(char* at, const Interval& interval) {
    if (interval == Interval()) return print(at, "@ 0");
    const Parts parts(interval);
    const std::int64_t first = interval.months != 0 ? interval.months
                               : interval.days != 0 ? interval.days
                                                    : interval.time_us;
    const int sign = first < 0 ? -1 : 1;
    *at++ = '@';
    const auto print_part = [&](std::int64_t number, std::string_view unit) {
        if (number == 0) return;
        at = print(print_number(print(at, " "), sign * number), unit);
        if (sign * number != 1) *at++ = 's';
    };
    print_part(parts.years, " year");
    print_part(parts.months, " mon");
    print_part(parts.days, " day");
    print_part(parts.hours, " hour");
    print_part(parts.minutes, " min");
    if (parts.us != 0) {
        at = print_seconds(print(at, " "), sign * parts.us, 0);
        at = print(at, std::abs(parts.us) == kSecondUs ? " sec" : " secs");
    }
    return sign < 0 ? print(at, " ago") : at;
}

/// "1-2" or "3 4:05:06". Values that standard SQL cannot express show every part with its sign.
char* print_standard_interval(char* at, const Interval& interval) {
    if (interval == Interval()) return print(at, "0");
    const Parts parts(interval);
    const bool has_negative = interval.months < 0 || interval.days < 0 || interval.time_us < 0;
    const bool has_positive = interval.months > 0 || interval.days > 0 || interval.time_us > 0;
    const bool has_time = interval.days != 0 || interval.time_us != 0;
    const auto print_months = [&] {
        at = print(print_number(at, std::abs(parts.years)), "-");
        return print_number(at, std::abs(parts.months));
    };
    if ((has_negative && has_positive) || (interval.months != 0 && has_time)) {
        at = print(at, interval.months < 0 ? "-" : "+");
        at = print(print_months(), interval.days < 0 ? " -" : " +");
        at = print(print_number(at, std::abs(parts.days)), interval.time_us < 0 ? " -" : " +");
        return parts.print_clock(at, 0);
    }
    if (has_negative) *at++ = '-';
    if (interval.months != 0) return print_months();
    if (interval.days != 0) at = print(print_number(at, std::abs(parts.days)), " ");
    return parts.print_clock(at, 0);
}

/// "P1Y2M3DT4H5M6S"
char* print_iso_interval(char* at, const Interval& interval) {
    if (interval == Interval()) return print(at, "PT0S");
    const Parts parts(interval);
    const auto print_part = [&](std::int64_t number, std::string_view unit) {
        if (number != 0) at = print(print_number(at, number), unit);
    };
    *at++ = 'P';
    print_part(parts.years, "Y");
    print_part(parts.months, "M");
    print_part(parts.days, "D");
    if (interval.time_us != 0) *at++ = 'T';
    print_part(parts.hours, "H");
    print_part(parts.minutes, "M");
    return parts.us == 0 ? at : print(print_seconds(at, parts.us, 0), "S");
}

}  // namespace

char* print_date(char* at, std::int32_t days, const Style& style) {
    if (is_infinity(days)) return print(at, kInfinityText);
    if (is_minus_infinity(days)) return print(at, kMinusInfinityText);
    const CivilDate day = date_of(days);
    at = print_day(at, day, style);
    return day.year > 0 ? at : print(at, kBeforeChrist);
}

char* print_time(char* at, std::int64_t time_us) {
    return Parts({.time_us = time_us}).print_clock(at, 2);
}

char* print_offset(char* at, std::int32_t offset_s) {
    const std::int32_t seconds = std::abs(offset_s);
    at = print_number(print(at, offset_s < 0 ? "-" : "+"), seconds / 3600, 2);
    if (seconds % 3600 != 0) at = print_number(print(at, ":"), seconds / 60 % 60, 2);
    return seconds % 60 == 0 ? at : print_number(print(at, ":"), seconds % 60, 2);
}

char* print_timestamp(char* at, std::int64_t timestamp_us, bool has_zone, const Style& style) {
    if (is_infinity(timestamp_us)) return print(at, kInfinityText);
    if (is_minus_infinity(timestamp_us)) return print(at, kMinusInfinityText);
    const std::int32_t offset_s = has_zone && style.zone ? style.zone->offset_s(timestamp_us) : 0;
    // The offset is added to the time of the day, where it cannot overflow.
    std::int64_t time_us = timestamp_us % kDayUs + offset_s * kSecondUs + 2 * kDayUs;
    const std::int64_t days = timestamp_us / kDayUs + time_us / kDayUs - 2;
    time_us %= kDayUs;
    const CivilDate day = date_of(days);
    if (style.dates == DateStyle::kPostgres) {
        at = print_with_names(at, days, time_us, style.order);
    } else {
        at = print_time(print(print_day(at, day, style), " "), time_us);
    }
    if (has_zone && style.dates != DateStyle::kIso) *at++ = ' ';
    std::string name;
    if (has_zone && style.dates != DateStyle::kIso)
        name = style.zone ? abbreviation_at(style.zone->name(), timestamp_us, offset_s) : "UTC";
    if (has_zone) at = name.empty() ? print_offset(at, offset_s) : print(at, name);
    return day.year > 0 ? at : print(at, kBeforeChrist);
}

char* print_interval(char* at, const Interval& interval, IntervalStyle style) {
    switch (style) {
        case IntervalStyle::kPostgresVerbose:
            return print_verbose_interval(at, interval);
        case IntervalStyle::kSqlStandard:
            return print_standard_interval(at, interval);
        case IntervalStyle::kIso8601:
            return print_iso_interval(at, interval);
        case IntervalStyle::kPostgres:
            break;
    }
    return print_postgres_interval(at, interval);
}

}  // namespace dlog::pgtypes
