/// Implements formatting for `time_template.h`.
#include <algorithm>
#include <cstdlib>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/sqlstate.h"
#include "builtins/time_fields.h"
#include "builtins/time_template.h"

namespace dlog::builtins {
namespace {

using enum TimeField;

/// The fields of a timestamp or interval. Interval fields may be negative, and hours may exceed 23.
struct Clock {
    CivilDate date;
    std::int64_t micros = 0;  ///< of the day
    std::int64_t day_of_year = 0;
    std::optional<std::int32_t> offset = std::nullopt;
    std::string_view zone = {};
    bool is_interval = false;

    [[nodiscard]] std::int64_t hour() const { return micros / kHourMicros; }
    [[nodiscard]] std::int64_t days() const { return days_of(date); }
    [[nodiscard]] std::int64_t iso_year() const {
        return date_of(days() - iso_weekday(days()) + 4).year;
    }
    /// There was no year 0: the one before 1 AD is 1 BC.
    [[nodiscard]] std::int64_t shown(std::int64_t year) const {
        return is_interval || year > 0 ? year : 1 - year;
    }
};

std::int64_t power_of_ten(int exponent) {
    return exponent == 0 ? 1 : 10 * power_of_ten(exponent - 1);
}

/// Zero-pads to at least `width` characters, including the sign.
std::string padded(std::int64_t number, int width) {
    std::string text = std::to_string(number);
    const auto zeros =
        static_cast<std::size_t>(std::max<std::int64_t>(width - std::ssize(text), 0));
    return text.insert(number < 0 ? 1 : 0, zeros, '0');
}

std::int64_t year_number(const Clock& clock, std::int64_t year, int digits) {
    return digits == 4 ? clock.shown(year) : clock.shown(year) % power_of_ten(digits);
}

std::int64_t date_number(const Clock& clock, const TimePart& part) {
    const CivilDate& date = clock.date;
    switch (part.field) {
        case kYear:
            return year_number(clock, date.year, part.width);
        case kIsoYear:
            return year_number(clock, clock.iso_year(), part.width);
        case kMonth:
            return date.month;
        case kDay:
            return date.day;
        case kDayOfYear:
            return clock.day_of_year;
        case kDayOfWeek:
            return iso_weekday(clock.days()) % 7 + 1;
        case kWeek:
            return (clock.day_of_year - 1) / 7 + 1;
        case kWeekOfMonth:
            return (date.day - 1) / 7 + 1;
        case kIsoWeek:
            return (clock.days() - first_iso_day(clock.iso_year())) / 7 + 1;
        case kIsoDayOfYear:
            return clock.days() - first_iso_day(clock.iso_year()) + 1;
        case kIsoDayOfWeek:
            return iso_weekday(clock.days());
        case kCentury:
            if (clock.is_interval) return date.year / 100;
            return date.year > 0 ? (date.year - 1) / 100 + 1 : date.year / 100 - 1;
        case kJulianDay:
            return clock.days() + kJulianDayOf1970;
        default:
            return (date.month - 1) / 3 + 1;
    }
}

std::string number_text(const Clock& clock, const TimePart& part) {
    // For most fields, the width excludes the sign.
    const auto digits = [&](std::int64_t number, bool is_negative) {
        return padded(number, part.is_unpadded ? 0 : part.width + (is_negative ? 1 : 0));
    };
    const auto plain = [&](std::int64_t number) { return digits(number, number < 0); };
    const std::int32_t offset = clock.offset.value_or(0);
    switch (part.field) {
        case kOffsetHours:
            return (offset < 0 ? '-' : '+') + padded(std::abs(offset) / 3600, 2);
        case kOffsetMinutes:
            return padded(std::abs(offset) % 3600 / 60, 2);
        case kHour12:
            return digits(clock.hour() % 12 == 0 ? 12 : clock.hour() % 12, clock.hour() < 0);
        case kHour24:
            return plain(clock.hour());
        case kMinute:
            return plain(clock.micros / kMinuteMicros % 60);
        case kSecond:
            return plain(clock.micros / kSecondMicros % 60);
        case kFraction:
            return padded(clock.micros % kSecondMicros / power_of_ten(6 - part.width), part.width);
        case kSecondOfDay:
            return std::to_string(clock.micros / kSecondMicros);
        case kYearWithComma: {
            const std::int64_t year = clock.shown(clock.date.year);
            return std::to_string(year / 1000) + ',' + padded(year % 1000, 3);
        }
        case kYear:
        case kIsoYear:
            return digits(date_number(clock, part),
                          part.width > 1 && clock.shown(clock.date.year) < 0);
        case kMonth:
        case kCentury:
            return plain(date_number(clock, part));
        case kQuarter:
            return clock.date.month == 0 ? "" : digits(date_number(clock, part), false);
        default:
            return digits(date_number(clock, part), false);
    }
}

std::string offset_text(std::int32_t offset, int width) {
    std::string text = (offset < 0 ? '-' : '+') + padded(std::abs(offset) / 3600, width);
    if (offset % 3600 != 0) text += ':' + padded(std::abs(offset) % 3600 / 60, 2);
    return text;
}

/// Returns `word` in the case of the template pattern, padded with spaces to `width`.
std::string spelt(std::string_view word, const TimePart& part, std::size_t width = 0) {
    if (part.width > 0) word = word.substr(0, width = static_cast<std::size_t>(part.width));
    const auto is_lower = [](char c) { return c != upper_ascii(c); };
    std::string text = is_lower(part.text[0])   ? lower_ascii(word)
                       : is_lower(part.text[1]) ? std::string(word)
                                                : upper_ascii(word);
    if (!part.is_unpadded) text.resize(std::max(text.size(), width), ' ');
    return text;
}

std::string roman_month(const Clock& clock, const TimePart& part) {
    const CivilDate& date = clock.date;
    if (date.month == 0 && date.year == 0) return "";
    // Only intervals have a month below 1.
    const std::int64_t index = date.month > 0   ? date.month - 1
                               : date.month < 0 ? 12 + date.month
                               : date.year > 0  ? 11
                                                : 0;
    return spelt(kRomanMonths.at(static_cast<std::size_t>(index)), part, 4);
}

std::string text_of(const Clock& clock, const TimePart& part) {
    constexpr std::size_t kLongestName = 9;
    const bool has_points = part.text.contains('.');
    switch (part.field) {
        case kLiteral:
        case kSeparator:
            return std::string(part.text);
        case kFixed:
            return "";
        case kMeridiem:
            if (clock.hour() % 24 >= 12) return spelt(has_points ? "P.M." : "PM", part);
            return spelt(has_points ? "A.M." : "AM", part);
        case kEra:
            if (clock.date.year <= 0) return spelt(has_points ? "B.C." : "BC", part);
            return spelt(has_points ? "A.D." : "AD", part);
        case kMonthName:
            return spelt(kMonthNames.at(static_cast<std::size_t>(clock.date.month - 1)), part,
                         kLongestName);
        case kDayName:
            return spelt(kDayNames.at(static_cast<std::size_t>(iso_weekday(clock.days()) % 7)),
                         part, kLongestName);
        case kRomanMonth:
            return roman_month(clock, part);
        case kZoneName:
            return spelt(clock.zone, part);
        case kOffset:
            return offset_text(clock.offset.value_or(0), part.is_unpadded ? 0 : 2);
        default: {
            const std::string number = number_text(clock, part);
            if (part.ordinal == 0 || number.empty()) return number;
            return number + ordinal_suffix(number, part.ordinal == 'T');
        }
    }
}

bool needs_calendar(TimeField field) {
    constexpr std::array kFields = {kEra,         kMonthName,     kDayName,   kZoneName,    kOffset,
                                    kOffsetHours, kOffsetMinutes, kDayOfWeek, kIsoDayOfWeek};
    return std::ranges::find(kFields, field) != kFields.end();
}

}  // namespace

Result<std::string> format_moment(const Moment& moment, std::string_view pattern,
                                  std::string_view zone) {
    const std::int64_t days = floor_divide(moment.local_micros, kDayMicros);
    const CivilDate date = date_of(days);
    const Clock clock{.date = date,
                      .micros = (moment.local_micros % kDayMicros + kDayMicros) % kDayMicros,
                      .day_of_year = days - days_of({.year = date.year}) + 1,
                      .offset = moment.offset,
                      .zone = zone};
    std::string text;
    for (TimeParts parts(pattern); const auto part = parts.next();) {
        if (part->field == kZoneName && moment.offset && zone.empty())
            return fail(
                sqlstate::kFeatureNotSupported,
                "TZ is not supported for this time zone and date: the abbreviation is unknown",
                "Use OF or TZH:TZM for the offset.");
        text += text_of(clock, *part);
    }
    return text;
}

Result<std::string> format_interval(const Interval& interval, std::string_view pattern) {
    const Clock clock{
        .date = {.year = interval.months / 12, .month = interval.months % 12, .day = interval.days},
        .micros = interval.micros,
        .day_of_year = std::int64_t{interval.months} * 30 + interval.days,
        .is_interval = true};
    std::string text;
    for (TimeParts parts(pattern); const auto part = parts.next();) {
        if (needs_calendar(part->field))
            return fail(sqlstate::kInvalidDatetimeFormat,
                        "invalid format specification for an interval value",
                        "Intervals are not tied to specific calendar dates.");
        text += text_of(clock, *part);
    }
    return text;
}

}  // namespace dlog::builtins
