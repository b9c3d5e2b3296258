#include "graphs/cypher/temporal.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/calendar.h"
#include "base/text.h"

namespace dlog::cypher {

namespace {

constexpr std::array<std::string_view, 5> kTags = {"date", "localtime", "time", "localdatetime",
                                                   "datetime"};

/// Appends a fraction such as ".142" without trailing zeros, or nothing if it is 0.
void append_fraction(std::string& to, std::int64_t nanos) {
    if (nanos == 0) return;
    to += '.' + zero_padded(nanos, 9);
    to.erase(to.find_last_not_of('0') + 1);
}

void append_date(std::string& to, std::int64_t days) {
    const CivilDate date = date_of(days);
    if (date.year < 0) to += '-';
    if (date.year > 9999) to += '+';
    to += zero_padded(std::abs(date.year), 4);
    to += '-' + zero_padded(date.month, 2);
    to += '-' + zero_padded(date.day, 2);
}

void append_time(std::string& to, std::int64_t nanos) {
    const std::int64_t seconds = nanos / kNanosPerSecond;
    to += zero_padded(seconds / 3600, 2);
    to += ':' + zero_padded(seconds / 60 % 60, 2);
    if (seconds % 60 == 0 && nanos % kNanosPerSecond == 0) return;
    to += ':' + zero_padded(seconds % 60, 2);
    append_fraction(to, nanos % kNanosPerSecond);
}

std::string offset_text(std::int32_t seconds) {
    if (seconds == 0) return "Z";
    std::string text(1, seconds < 0 ? '-' : '+');
    const std::int64_t size = std::abs(seconds);
    text += zero_padded(size / 3600, 2);
    text += ':' + zero_padded(size / 60 % 60, 2);
    if (size % 60 != 0) {
        text += ':' + zero_padded(size % 60, 2);
    }
    return text;
}

/// Appends one duration component with its unit, unless it is 0.
void append_part(std::string& to, std::int64_t value, char unit) {
    if (value != 0) to += std::to_string(value) + unit;
}

/// Returns `seconds * per_second + rest`. Saturates on 64-bit overflow, which a few centuries of
/// nanoseconds reach.
std::int64_t in_units(std::int64_t seconds, std::int64_t per_second, std::int64_t rest) {
    std::int64_t all = 0;
    const bool is_too_much = __builtin_mul_overflow(seconds, per_second, &all) ||
                             __builtin_add_overflow(all, rest, &all);
    return is_too_much ? (seconds < 0 ? INT64_MIN : INT64_MAX) : all;
}

std::int64_t first_of_quarter(const CivilDate& date) {
    return days_of({.year = date.year, .month = (date.month - 1) / 3 * 3 + 1});
}

std::optional<std::int64_t> date_part(std::int64_t days, std::string_view name) {
    const CivilDate date = date_of(days);
    if (name == "year") return date.year;
    if (name == "quarter") return (date.month + 2) / 3;
    if (name == "month") return date.month;
    if (name == "day") return date.day;
    if (name == "weekYear") return week_year_of(days);
    if (name == "week") return (days - first_week_of(week_year_of(days))) / 7 + 1;
    if (name == "ordinalDay") return days - days_of({.year = date.year}) + 1;
    if (name == "weekDay" || name == "dayOfWeek") return weekday_of(days);
    if (name == "dayOfQuarter") return days - first_of_quarter(date) + 1;
    return std::nullopt;
}

std::optional<std::int64_t> time_part(std::int64_t nanos, std::string_view name) {
    const std::int64_t seconds = nanos / kNanosPerSecond;
    const std::int64_t rest = nanos % kNanosPerSecond;
    if (name == "hour") return seconds / 3600;
    if (name == "minute") return seconds / 60 % 60;
    if (name == "second") return seconds % 60;
    if (name == "millisecond") return rest / 1'000'000;
    if (name == "microsecond") return rest / 1000;
    if (name == "nanosecond") return rest;
    return std::nullopt;
}

}  // namespace

std::int64_t weekday_of(std::int64_t days) {
    return days + 3 - floor_divide(days + 3, 7) * 7 + 1;  // 1970 began on a Thursday
}

std::int64_t first_week_of(std::int64_t year) {
    const std::int64_t fourth = days_of({.year = year, .day = 4});
    return fourth - weekday_of(fourth) + 1;
}

std::int64_t week_year_of(std::int64_t days) {
    return date_of(days - weekday_of(days) + 4).year;
}

Moment moment_of(const Temporal& temporal) {
    const std::int64_t nanos = temporal.nanos - temporal.offset_seconds * kNanosPerSecond;
    const std::int64_t days = floor_divide(nanos, kNanosPerDay);
    return {.days = temporal.days + days, .nanos = nanos - days * kNanosPerDay};
}

std::int64_t average_seconds(const Duration& duration) {
    return duration.months * kSecondsPerMonth + duration.days * kSecondsPerDay + duration.seconds;
}

std::string_view tag_of(TemporalKind kind) {
    return kTags[static_cast<std::size_t>(kind)];
}

std::optional<TemporalKind> temporal_kind(std::string_view tag) {
    const auto found = std::ranges::find(kTags, tag);
    if (found == kTags.end()) return std::nullopt;
    return static_cast<TemporalKind>(found - kTags.begin());
}

std::string text_of(const Temporal& temporal) {
    std::string text;
    if (temporal.has_date()) append_date(text, temporal.days);
    if (temporal.has_date() && temporal.has_time()) text += 'T';
    if (temporal.has_time()) append_time(text, temporal.nanos);
    if (temporal.has_offset()) text += offset_text(temporal.offset_seconds);
    if (!temporal.zone.empty()) text += '[' + temporal.zone + ']';
    return text;
}

std::string text_of(const Duration& duration) {
    std::string text = "P";
    append_part(text, duration.months / 12, 'Y');
    append_part(text, duration.months % 12, 'M');
    append_part(text, duration.days, 'D');
    // Whole seconds and the fraction must have the same sign in the output.
    const bool is_below = duration.seconds < 0 && duration.nanos > 0;
    const std::int64_t seconds = duration.seconds + (is_below ? 1 : 0);
    const std::int64_t nanos = is_below ? kNanosPerSecond - duration.nanos : duration.nanos;
    std::string time;
    append_part(time, seconds / 3600, 'H');
    append_part(time, seconds / 60 % 60, 'M');
    if (seconds % 60 != 0 || nanos != 0) {
        if (is_below && seconds % 60 == 0) time += '-';
        time += std::to_string(seconds % 60);
        append_fraction(time, nanos);
        time += 'S';
    }
    if (!time.empty()) text += 'T' + time;
    return text == "P" ? "PT0S" : text;
}

Value part_of(const Temporal& temporal, std::string_view name) {
    if (temporal.has_date())
        if (const auto part = date_part(temporal.days, name)) return Value(*part);
    if (temporal.has_time())
        if (const auto part = time_part(temporal.nanos, name)) return Value(*part);
    if (!temporal.has_offset()) return Value();
    if (name == "offset") return Value(offset_text(temporal.offset_seconds));
    if (name == "timezone")
        return Value(temporal.zone.empty() ? offset_text(temporal.offset_seconds) : temporal.zone);
    if (name == "offsetSeconds") return Value(std::int64_t{temporal.offset_seconds});
    if (name == "offsetMinutes") return Value(std::int64_t{temporal.offset_seconds / 60});
    const Moment moment = moment_of(temporal);
    const std::int64_t seconds = moment.days * kSecondsPerDay + moment.nanos / kNanosPerSecond;
    if (name == "epochSeconds") return Value(seconds);
    if (name == "epochMillis")
        return Value(in_units(seconds, 1000, moment.nanos % kNanosPerSecond / 1'000'000));
    return Value();
}

Value part_of(const Duration& duration, std::string_view name) {
    const std::int64_t months = duration.months;
    const std::int64_t seconds = duration.seconds;
    const std::int64_t nanos = duration.nanos;
    const std::array<std::pair<std::string_view, std::int64_t>, 20> parts = {{
        {"years", months / 12},
        {"quarters", months / 3},
        {"months", months},
        {"weeks", duration.days / 7},
        {"days", duration.days},
        {"hours", seconds / 3600},
        {"minutes", seconds / 60},
        {"seconds", seconds},
        {"milliseconds", in_units(seconds, 1000, nanos / 1'000'000)},
        {"microseconds", in_units(seconds, 1'000'000, nanos / 1000)},
        {"nanoseconds", in_units(seconds, kNanosPerSecond, nanos)},
        {"quartersOfYear", months / 3 % 4},
        {"monthsOfQuarter", months % 3},
        {"monthsOfYear", months % 12},
        {"daysOfWeek", duration.days % 7},
        {"minutesOfHour", seconds / 60 % 60},
        {"secondsOfMinute", seconds % 60},
        {"millisecondsOfSecond", nanos / 1'000'000},
        {"microsecondsOfSecond", nanos / 1000},
        {"nanosecondsOfSecond", nanos},
    }};
    const auto found = std::ranges::find(parts, name, [](const auto& part) { return part.first; });
    return found == parts.end() ? Value() : Value(found->second);
}

}  // namespace dlog::cypher
