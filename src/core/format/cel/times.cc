#include "cel/times.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/decimal.h"
#include "base/time_text.h"

namespace dlog::cel {

namespace {

constexpr std::int64_t kSecondsPerDay = 86'400;

bool take_one_of(std::string_view& text, std::string_view signs) {
    if (text.empty() || !signs.contains(text.front())) return false;
    text.remove_prefix(1);
    return true;
}

/// Consumes one of `signs`, unless that is empty, and then exactly `count` digits.
bool take_field(std::string_view& text, std::string_view signs, std::size_t count,
                std::int64_t& number) {
    if ((!signs.empty() && !take_one_of(text, signs)) || text.size() < count) return false;
    number = 0;
    for (const char digit : text.substr(0, count)) {
        if (!is_digit(digit)) return false;
        number = number * 10 + (digit - '0');
    }
    text.remove_prefix(count);
    return true;
}

bool take_time_of_day(std::string_view& text, ParsedTime& time) {
    std::int64_t hour = 0;
    std::int64_t minute = 0;
    std::int64_t second = 0;
    if (!take_field(text, "T ", 2, hour) || !take_field(text, ":", 2, minute) ||
        !take_field(text, ":", 2, second) || hour > 23 || minute > 59 || second > 59)
        return false;
    time.has_time = true;
    time.seconds += (hour * 60 + minute) * 60 + second;
    if (!take_one_of(text, ".")) return true;
    std::uint32_t unit = kNanosPerSecond;
    for (; !text.empty() && is_digit(text.front()); text.remove_prefix(1))
        time.nanos += static_cast<std::uint32_t>(text.front() - '0') * (unit /= 10);
    return unit != kNanosPerSecond;
}

/// Returns `.5` for half a second, and nothing for 0.
std::string fraction_text(std::int64_t nanos) {
    std::string text = std::to_string(kNanosPerSecond + nanos);
    text.front() = '.';
    text.resize(nanos == 0 ? 0 : text.find_last_not_of('0') + 1);
    return text;
}

}  // namespace

std::optional<std::int64_t> parse_zone(std::string_view text) {
    if (text == "UTC" || text == "Z") return 0;
    const bool is_west = text.starts_with('-');
    (void)take_one_of(text, "+-");
    std::int64_t hours = 0;
    std::int64_t minutes = 0;
    if (!take_field(text, "", 2, hours) || (!text.empty() && !take_field(text, ":", 2, minutes)) ||
        !text.empty() || hours > 23 || minutes > 59)
        return std::nullopt;
    return (hours * 60 + minutes) * (is_west ? -60 : 60);
}

std::optional<ParsedTime> parse_timestamp(std::string_view text) {
    CivilDate date;
    if (!take_field(text, "", 4, date.year) || !take_field(text, "-", 2, date.month) ||
        !take_field(text, "-", 2, date.day) || date.month < 1 || date.month > 12 || date.day < 1 ||
        date.day > days_in_month(date.year, date.month))
        return std::nullopt;
    ParsedTime time{.seconds = days_of(date) * kSecondsPerDay};
    if (!text.empty() && !take_time_of_day(text, time)) return std::nullopt;
    if (text.empty()) return time;
    if (text.find_first_of("Z+-") == 0) time.offset_seconds = parse_zone(text);
    if (!time.offset_seconds) return std::nullopt;
    time.seconds -= *time.offset_seconds;
    return time;
}

std::optional<std::int64_t> parse_duration(std::string_view text) {
    static constexpr std::pair<std::string_view, std::int64_t> kUnits[] = {
        {"ns", 1},
        {"us", 1'000},
        {"ms", 1'000'000},
        {"s", kNanosPerSecond},
        {"m", 60 * kNanosPerSecond},
        {"h", 3600 * kNanosPerSecond}};
    const bool is_negative = text.starts_with('-');
    (void)take_one_of(text, "+-");
    if (text == "0") return 0;
    std::int64_t nanos = 0;
    do {
        const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789."));
        text.remove_prefix(digits.size());
        const auto* const unit = std::ranges::find_if(
            kUnits, [&](const auto& known) { return text.starts_with(known.first); });
        const auto number = parse_decimal(digits, 18);
        if (!number || unit == std::end(kUnits)) return std::nullopt;
        text.remove_prefix(unit->first.size());
        const auto part = multiply_decimals(number->number, {.units = unit->second});
        if (!part || __builtin_add_overflow(whole_part(*part), nanos, &nanos)) return std::nullopt;
    } while (!text.empty());
    return is_negative ? -nanos : nanos;
}

__int128 nanos_of(Value time) {
    if (time.is(Type::kDuration)) return time.as_int();
    return __int128{time.as_int()} * kNanosPerSecond + time.nanos();
}

Value time_of(Type type, __int128 nanos) {
    if (type == Type::kDuration) {
        const bool fits = nanos >= INT64_MIN && nanos <= INT64_MAX;
        return fits ? Value::duration(static_cast<std::int64_t>(nanos))
                    : Value::error("the duration is out of range");
    }
    const __int128 fraction = (nanos % kNanosPerSecond + kNanosPerSecond) % kNanosPerSecond;
    return Value::timestamp(static_cast<std::int64_t>((nanos - fraction) / kNanosPerSecond),
                            static_cast<std::uint32_t>(fraction));
}

std::string time_text(Value time) {
    if (time.is(Type::kTimestamp)) {
        const std::string text = utc_text(Timestamp{time.as_int() * 1000});
        return text.substr(0, text.find('.')) + fraction_text(time.nanos()) + 'Z';
    }
    const std::int64_t nanos = time.as_int();
    return (nanos < 0 ? "-" : "") + std::to_string(std::abs(nanos / kNanosPerSecond)) +
           fraction_text(std::abs(nanos % kNanosPerSecond)) + 's';
}

std::int64_t field_of(Value time, TimeField field, std::int64_t offset_seconds) {
    const bool is_duration = time.is(Type::kDuration);
    const std::int64_t seconds =
        time.as_int() / (is_duration ? kNanosPerSecond : 1) + offset_seconds;
    const std::int64_t days = is_duration ? 0 : floor_divide(seconds, kSecondsPerDay);
    const std::int64_t rest = seconds - days * kSecondsPerDay;
    const CivilDate date = date_of(days);
    switch (field) {
        case TimeField::kFullYear:
            return date.year;
        case TimeField::kMonth:
            return date.month - 1;
        case TimeField::kDate:
            return date.day;
        case TimeField::kDayOfMonth:
            return date.day - 1;
        case TimeField::kDayOfYear:
            return days - days_of({.year = date.year});
        case TimeField::kDayOfWeek:
            return (days % 7 + 11) % 7;  // 1970-01-01 was a Thursday, and Sunday is 0.
        case TimeField::kHours:
            return rest / 3600;
        case TimeField::kMinutes:
            return is_duration ? rest / 60 : rest / 60 % 60;
        case TimeField::kSeconds:
            return is_duration ? rest : rest % 60;
        case TimeField::kMilliseconds:
            return (is_duration ? time.as_int() % kNanosPerSecond : time.nanos()) / 1'000'000;
    }
    DLOG_UNREACHABLE();
}

}  // namespace dlog::cel
