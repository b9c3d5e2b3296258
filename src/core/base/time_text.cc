#include "base/time_text.h"

#include <charconv>
#include <cmath>
#include <cstdint>

#include "base/calendar.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog {

namespace {

constexpr std::int64_t kMsOfDay = 86'400'000;

/// Consumes exactly `count` digits from the start of `text`.
bool take_digits(std::string_view& text, std::size_t count, std::int64_t& number) {
    if (text.size() < count) return false;
    number = 0;
    for (std::size_t i = 0; i < count; ++i) {
        if (text[i] < '0' || text[i] > '9') return false;
        number = number * 10 + (text[i] - '0');
    }
    text.remove_prefix(count);
    return true;
}

bool take(std::string_view& text, char wanted) {
    if (text.empty() || text[0] != wanted) return false;
    text.remove_prefix(1);
    return true;
}

/// Parses a fraction such as ".5" or ".123456" as milliseconds, truncating further digits.
bool take_fraction(std::string_view& text, std::int64_t& ms) {
    ms = 0;
    if (!take(text, '.')) return true;
    std::size_t count = 0;
    std::int64_t unit = 100;
    while (count < text.size() && text[count] >= '0' && text[count] <= '9') {
        ms += (text[count] - '0') * unit;
        unit /= 10;
        ++count;
    }
    text.remove_prefix(count);
    return count > 0;
}

/// Parses "Z" or "+01:00" as milliseconds east of UTC.
bool take_zone(std::string_view& text, std::int64_t& ms) {
    ms = 0;
    if (take(text, 'Z') || take(text, 'z')) return true;
    const bool is_west = text.starts_with('-');
    if (!take(text, '+') && !take(text, '-')) return false;
    std::int64_t hours = 0;
    std::int64_t minutes = 0;
    if (!take_digits(text, 2, hours) || !take(text, ':') || !take_digits(text, 2, minutes) ||
        hours > 23 || minutes > 59) {
        return false;
    }
    ms = (hours * 60 + minutes) * 60'000 * (is_west ? -1 : 1);
    return true;
}

bool take_date(std::string_view& text, std::int64_t& days) {
    std::int64_t year = 0;
    std::int64_t month = 0;
    std::int64_t day = 0;
    if (!take_digits(text, 4, year) || !take(text, '-') || !take_digits(text, 2, month) ||
        !take(text, '-') || !take_digits(text, 2, day)) {
        return false;
    }
    if (month < 1 || month > 12 || day < 1 || day > days_in_month(year, month)) return false;
    days = days_of({.year = year, .month = month, .day = day});
    return true;
}

bool take_time_of_day(std::string_view& text, std::int64_t& ms) {
    std::int64_t hour = 0;
    std::int64_t minute = 0;
    std::int64_t second = 0;
    std::int64_t fraction_ms = 0;
    if (!take_digits(text, 2, hour) || !take(text, ':') || !take_digits(text, 2, minute) ||
        !take(text, ':') || !take_digits(text, 2, second) || !take_fraction(text, fraction_ms)) {
        return false;
    }
    if (hour > 23 || minute > 59 || second > 60) return false;
    ms = ((hour * 60 + minute) * 60 + second) * 1000 + fraction_ms;
    return true;
}

}  // namespace

std::expected<std::int64_t, std::string> parse_span(std::string_view text) {
    struct Unit {
        std::string_view name;
        std::int64_t ms;
    };
    static constexpr Unit kUnits[] = {{"ms", 1},        {"s", 1000},     {"m", 60'000},
                                      {"h", 3'600'000}, {"d", kMsOfDay}, {"w", 7 * kMsOfDay}};
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    const std::string_view unit(end, static_cast<std::size_t>(text.data() + text.size() - end));
    std::int64_t ms = 0;
    for (const Unit& known : kUnits) {
        if (error != std::errc() || unit != known.name) continue;
        if (number < 0 || __builtin_mul_overflow(number, known.ms, &ms)) break;
        return ms;
    }
    return unexpected(
        "\"-" + std::string(text) +
        "\" is not a duration: write a number and ms, s, m, h, d or w, as in -90s or -1h");
}

std::string utc_text(Timestamp time) {
    std::int64_t days = time.ms / kMsOfDay;
    std::int64_t ms = time.ms % kMsOfDay;
    if (ms < 0) {
        --days;
        ms += kMsOfDay;
    }
    const CivilDate date = date_of(days);
    return zero_padded(date.year, 4) + '-' + zero_padded(date.month, 2) + '-' +
           zero_padded(date.day, 2) + 'T' + zero_padded(ms / 3'600'000, 2) + ':' +
           zero_padded(ms / 60'000 % 60, 2) + ':' + zero_padded(ms / 1'000 % 60, 2) + '.' +
           zero_padded(ms % 1'000, 3) + 'Z';
}

std::expected<std::int64_t, std::string> parse_rfc3339(std::string_view text) {
    const std::string_view whole = text;
    std::int64_t days = 0;
    std::int64_t ms = 0;
    std::int64_t zone_ms = 0;
    if (take_date(text, days)) {
        if (text.empty()) return days * kMsOfDay;
        const bool has_separator = take(text, 'T') || take(text, 't') || take(text, ' ');
        if (has_separator && take_time_of_day(text, ms) && take_zone(text, zone_ms) &&
            text.empty()) {
            return days * kMsOfDay + ms - zone_ms;
        }
    }
    return unexpected("\"" + std::string(whole) +
                      "\" is not a time: write 2026-11-22T20:00:00Z, 2026-11-22T21:00:00+01:00 or "
                      "2026-11-22");
}

std::expected<Timestamp, std::string> parse_time(std::string_view text, Timestamp now) {
    if (!text.starts_with('-')) {
        const auto ms = parse_rfc3339(text);
        if (ms) return Timestamp{*ms};
        const std::string given(text);
        // PostgreSQL clients omit the minutes of a whole-hour UTC offset.
        if (const auto longer = parse_rfc3339(given + ":00")) return Timestamp{*longer};
        if (parse_rfc3339(given + 'Z')) {
            return unexpected('"' + given +
                              "\" has no time zone: add Z for UTC, or an offset such as +01:00");
        }
        if (parse_span(text)) {
            return unexpected('"' + given + "\" is not a time: for a relative time, write -" +
                              given);
        }
        return unexpected(ms.error() + ", or a relative time such as -15m");
    }
    DLOG_TRY_ASSIGN(const std::int64_t span_ms, parse_span(text.substr(1)));
    return Timestamp{span_ms > now.ms ? 0 : now.ms - span_ms};
}

std::int64_t rounded_microseconds(std::string_view digits) {
    // With at most 15 digits both operands are exact, so the quotient is what strtod returns.
    double units = 0;
    double one = 1;
    for (const char digit : digits.substr(0, 15)) {
        units = units * 10 + (digit - '0');
        one *= 10;
    }
    return std::llrint(units / one * 1e6);
}

std::string_view second_fraction(std::string_view time) {
    const std::size_t point = time.rfind('.');
    if (point == std::string_view::npos) return {};
    time.remove_prefix(point + 1);
    time = time.substr(0, time.find_first_not_of("0123456789"));
    return time.substr(0, time.find_last_not_of('0') + 1);
}

bool rounds_up_to_microsecond(std::string_view time) {
    const std::string_view digits = second_fraction(time);
    return digits.size() > 6 &&
           rounded_microseconds(digits) > rounded_microseconds(digits.substr(0, 6));
}

}  // namespace dlog
