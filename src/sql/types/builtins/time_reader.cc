/// Implements parsing for `time_template.h`, with the leniency rules of PostgreSQL 15 §9.8.
#include <algorithm>
#include <charconv>
#include <span>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/sqlstate.h"
#include "builtins/result.h"
#include "builtins/time_fields.h"
#include "builtins/time_template.h"

namespace dlog::builtins {
namespace {

using enum TimeField;

/// The range of years that fits in microseconds since 1970.
constexpr std::int64_t kYearMin = -4713;
constexpr std::int64_t kYearMax = 294'246;

enum class Calendar : std::uint8_t { kAny, kGregorian, kIsoWeeks };

Calendar calendar_of(TimeField field) {
    if (field >= kIsoYear && field <= kIsoDayOfWeek) return Calendar::kIsoWeeks;
    const bool is_date =
        (field >= kYear && field <= kWeekOfMonth) || field == kMonthName || field == kRomanMonth;
    return is_date ? Calendar::kGregorian : Calendar::kAny;
}

/// Maps equivalent fields to the one under which their value is stored.
TimeField slot_of(TimeField field) {
    switch (field) {
        case kMonthName:
        case kRomanMonth:
            return kMonth;
        case kDayName:
        case kIsoDayOfWeek:
            return kDayOfWeek;
        case kHour12:
            return kHour24;
        case kIsoYear:
        case kYearWithComma:
            return kYear;
        case kIsoWeek:
            return kWeek;
        case kIsoDayOfYear:
            return kDayOfYear;
        default:
            return field;
    }
}

/// The year with these last digits that is nearest to 2020.
std::int64_t full_year(std::int64_t year) {
    if (year < 100) return year + (year < 70 ? 2000 : 1900);
    return year + (year < 520 ? 2000 : year < 1000 ? 1000 : 0);
}

bool is_separator(char c) {
    return is_space(c) || (c > ' ' && c < 0x7f && !is_letter(c) && !is_digit(c));
}

class TimeReader {
  public:
    TimeReader(std::string_view text, std::string_view pattern)
        : text_(text), rest_(text), parts_(pattern) {}

    Result<Moment> read() {
        for (bool is_first = true; !rest_.empty(); is_first = false) {
            const auto part = parts_.next();
            if (!part) break;
            if (!is_fixed_ && (part->field > kFixed || (is_first && part->field != kFixed)))
                spare_blanks_ += skip_whitespace();
            if (part->field <= kSeparator) {
                pass(*part);
                continue;
            }
            DLOG_TRY(read_field(*part));
            if (!is_fixed_) spare_blanks_ = skip_whitespace();
        }
        return moment();
    }

  private:
    /// Returns the field's parsed value, which is 0 if the input did not have the field.
    std::int64_t& at(TimeField field) { return values_.at(static_cast<std::size_t>(field)); }

    int skip_whitespace() {
        int count = 0;
        for (; !rest_.empty() && is_space(rest_[0]); ++count) rest_.remove_prefix(1);
        return count;
    }
    void skip_character() {
        if (!rest_.empty()) (void)take_character(rest_);
    }

    void pass(const TimePart& part) {
        if (is_fixed_) return skip_character();
        if (part.field == kLiteral) {
            if (spare_blanks_ <= 0) return skip_character();
            --spare_blanks_;
        } else if (!rest_.empty() && is_separator(rest_[0])) {
            skip_character();
        } else {
            --spare_blanks_;
        }
    }

    [[nodiscard]] std::unexpected<contract::Error> invalid(const TimePart& part) const {
        return fail(sqlstate::kInvalidDatetimeFormat,
                    "invalid value " + cited(rest_) + " for " + cited(part.text));
    }

    Done set(const TimePart& part, std::int64_t value) {
        std::int64_t& slot = at(slot_of(part.field));
        if (slot != 0 && slot != value)
            return fail(
                sqlstate::kInvalidDatetimeFormat,
                "conflicting values for " + cited(part.text) + " field in formatting string");
        slot = value;
        return {};
    }

    /// Consumes the longest matching entry of `words`. The field's value is its index plus `first`.
    Done read_word(const TimePart& part, std::span<const std::string_view> words, int first) {
        std::size_t size = 0;
        std::int64_t found = 0;
        for (std::size_t i = 0; i < words.size(); ++i) {
            const std::string_view word =
                part.width == 0 ? words[i]
                                : words[i].substr(0, static_cast<std::size_t>(part.width));
            if (word.size() <= size || !equal_ignoring_case(rest_.substr(0, word.size()), word))
                continue;
            size = word.size();
            found = static_cast<std::int64_t>(i) + first;
        }
        if (size == 0) return invalid(part);
        rest_.remove_prefix(size);
        return set(part, found);
    }

    /// Whether a number may consume all available digits, because no number directly follows.
    [[nodiscard]] bool is_open_ended(const TimePart& part) const {
        const auto next = TimeParts(parts_).next();
        if (part.is_unpadded || part.ordinal != 0 || !next) return true;
        return !next->is_number() && !(next->field == kLiteral && is_digit(next->text[0]));
    }

    Result<std::int64_t> take_number(const TimePart& part, bool is_open) {
        skip_whitespace();
        const auto width = static_cast<std::size_t>(part.width);
        if (!is_open && rest_.size() < width)
            return fail(sqlstate::kInvalidDatetimeFormat,
                        "source string too short for " + cited(part.text) + " formatting field",
                        "If your source string is not fixed-width, try using the \"FM\" modifier.");
        const std::string_view digits = is_open ? rest_ : rest_.substr(0, width);
        std::int32_t number = 0;
        const auto [end, error] = std::from_chars(
            digits.begin() + (digits.starts_with('+') ? 1 : 0), digits.end(), number);
        if (error == std::errc::result_out_of_range)
            return fail(sqlstate::kDatetimeFieldOverflow,
                        "value for " + cited(part.text) + " in source string is out of range");
        if (error != std::errc() || (!is_open && end != digits.end())) return invalid(part);
        rest_ = {end, rest_.end()};
        return number;
    }

    void read_offset_sign() {
        const bool has_sign = rest_.starts_with('+') || rest_.starts_with('-');
        // A separator in the template may have consumed the minus sign.
        const bool was_minus = spare_blanks_ > 0 && rest_.size() < text_.size() &&
                               text_[text_.size() - rest_.size() - 1] == '-';
        offset_sign_ = (has_sign ? rest_[0] == '-' : was_minus) ? -1 : 1;
        if (has_sign) rest_.remove_prefix(1);
    }

    Result<std::int64_t> take_year_with_comma(const TimePart& part) {
        DLOG_TRY_ASSIGN(const std::int64_t thousands, take_number(part, true));
        if (!rest_.starts_with(',')) return invalid(part);
        rest_.remove_prefix(1);
        TimePart last = part;
        last.width = static_cast<int>(
            std::min<std::size_t>({3, rest_.size(), rest_.find_first_not_of("0123456789")}));
        DLOG_TRY_ASSIGN(const std::int64_t ones, take_number(last, false));
        return thousands * 1000 + ones;
    }

    Done read_number(const TimePart& part) {
        if (part.field == kOffsetHours) read_offset_sign();
        if (part.field == kOffsetMinutes && offset_sign_ == 0) offset_sign_ = 1;
        const std::size_t before = rest_.size();
        DLOG_TRY_ASSIGN(std::int64_t number, part.field == kYearWithComma
                                                 ? take_year_with_comma(part)
                                                 : take_number(part, is_open_ended(part)));
        const std::size_t size = before - rest_.size();
        if (part.ordinal != 0) {
            skip_character();
            skip_character();
        }
        if (slot_of(part.field) == kYear) {
            year_width_ = part.width;
            if (part.width < 4 && size < 4) number = full_year(number);
        }
        if (part.field == kFraction) {
            const bool is_millis = equal_ignoring_case(part.text, "MS");
            for (std::size_t i = is_millis ? std::min<std::size_t>(size, 3) : size; i < 6; ++i)
                number *= 10;
            if (lower_ascii(part.text[0]) == 'f') fraction_digits_ = part.width;
            // Milliseconds (MS) are stored separately, because they are added to the microseconds
            // (US).
            (is_millis ? millis_micros_ : at(kFraction)) = number;
            return {};
        }
        if (part.field == kIsoDayOfWeek) number = number >= 7 ? 1 : number + 1;
        return part.field == kQuarter ? Done() : set(part, number);
    }

    Done read_field(const TimePart& part) {
        const Calendar calendar = calendar_of(part.field);
        if (calendar != Calendar::kAny && calendar_ != Calendar::kAny && calendar != calendar_)
            return fail(sqlstate::kInvalidDatetimeFormat, "invalid combination of date conventions",
                        "Do not mix Gregorian and ISO week date conventions in a formatting "
                        "template.");
        if (calendar != Calendar::kAny) calendar_ = calendar;
        has_12_hours_ = has_12_hours_ || part.field == kMeridiem || part.field == kHour12;
        using Pair = std::array<std::string_view, 2>;
        const bool has_points = part.text.contains('.');
        switch (part.field) {
            case kFixed:
                is_fixed_ = true;
                return {};
            case kMeridiem:
                return read_word(part, has_points ? Pair{"A.M.", "P.M."} : Pair{"AM", "PM"}, 0);
            case kEra:
                return read_word(part, has_points ? Pair{"A.D.", "B.C."} : Pair{"AD", "BC"}, 0);
            case kMonthName:
                return read_word(part, kMonthNames, 1);
            case kDayName:
                return read_word(part, kDayNames, 1);
            case kRomanMonth:
                return read_word(part, kRomanMonths, 1);
            case kZoneName:
            case kOffset:
                return fail(sqlstate::kFeatureNotSupported, "formatting field " + cited(part.text) +
                                                                " is only supported in to_char");
            default:
                return read_number(part);
        }
    }

    [[nodiscard]] std::unexpected<contract::Error> out_of_range() const {
        return fail(sqlstate::kDatetimeFieldOverflow,
                    "date/time field value out of range: " + cited(text_));
    }

    /// Returns the year, where 0 means 1 BC.
    std::int64_t year() {
        const std::int64_t sign = at(kEra) == 0 ? 1 : -1;
        const std::int64_t century = sign * at(kCentury);
        if (at(kYear) != 0 && (century == 0 || year_width_ > 2)) {
            const std::int64_t year = sign * at(kYear);
            return year < 0 ? year + 1 : year;
        }
        if (century == 0) return 0;
        if (at(kYear) == 0) return century > 0 ? (century - 1) * 100 + 1 : century * 100 + 1;
        const std::int64_t last = at(kYear) % 100;
        if (last == 0) return century * 100 + (century > 0 ? 0 : 1);
        return century > 0 ? (century - 1) * 100 + last : (century + 1) * 100 - last + 1;
    }

    Result<std::int64_t> days() {
        CivilDate date{.year = year()};
        const bool is_iso = calendar_ == Calendar::kIsoWeeks;
        if (at(kJulianDay) != 0) date = date_of(at(kJulianDay) - kJulianDayOf1970);
        if (at(kWeek) != 0 && is_iso) {
            const std::int64_t weekday = at(kDayOfWeek) == 0 ? 0 : (at(kDayOfWeek) + 5) % 7;
            date = date_of(first_iso_day(date.year) + (at(kWeek) - 1) * 7 + weekday);
        } else if (at(kWeek) != 0) {
            at(kDayOfYear) = (at(kWeek) - 1) * 7 + 1;
        }
        if (at(kWeekOfMonth) != 0) at(kDay) = (at(kWeekOfMonth) - 1) * 7 + 1;
        if (at(kDay) != 0) date.day = at(kDay);
        if (at(kMonth) != 0) date.month = at(kMonth);
        if (at(kDayOfYear) != 0 && (date.month <= 1 || date.day <= 1)) {
            if (date.year == 0 && at(kEra) == 0)
                return fail(sqlstate::kInvalidDatetimeFormat,
                            "cannot calculate day of year without year information");
            const std::int64_t first =
                is_iso ? first_iso_day(date.year) : days_of({.year = date.year});
            const CivilDate found = date_of(first + at(kDayOfYear) - 1);
            if (!is_iso && found.year != date.year) return out_of_range();
            date = {.year = found.year,
                    .month = is_iso || date.month <= 1 ? found.month : date.month,
                    .day = is_iso || date.day <= 1 ? found.day : date.day};
        }
        if (date.year < kYearMin || date.year > kYearMax || date.month < 1 || date.month > 12 ||
            date.day < 1 || date.day > days_in_month(date.year, date.month))
            return out_of_range();
        return days_of(date);
    }

    Result<std::int64_t> micros_of_day() {
        const auto given = [&](TimeField field, std::int64_t otherwise) {
            return at(field) != 0 ? at(field) : otherwise;
        };
        std::int64_t hour = given(kHour24, at(kSecondOfDay) / 3600);
        const std::int64_t minute = given(kMinute, at(kSecondOfDay) % 3600 / 60);
        const std::int64_t second = given(kSecond, at(kSecondOfDay) % 60);
        if (has_12_hours_) {
            if (hour < 1 || hour > 12)
                return fail(
                    sqlstate::kInvalidDatetimeFormat,
                    "hour " + cited(std::to_string(hour)) + " is invalid for the 12-hour clock",
                    "Use the 24-hour clock, or give an hour between 1 and 12.");
            hour = hour % 12 + 12 * at(kMeridiem);
        }
        const std::int64_t fraction = at(kFraction) + millis_micros_;
        if (std::min({hour, minute, second, fraction}) < 0 || hour > 23 ||
            std::max(minute, second) > 59 || fraction >= kSecondMicros)
            return out_of_range();
        std::int64_t unit = 1;
        for (int i = fraction_digits_; i < 6; ++i) unit *= 10;
        return hour * kHourMicros + minute * kMinuteMicros + second * kSecondMicros +
               (fraction + unit / 2) / unit * unit;
    }

    Result<Moment> moment() {
        DLOG_TRY_ASSIGN(const std::int64_t micros, micros_of_day());
        DLOG_TRY_ASSIGN(const std::int64_t day, days());
        Moment result{.local_micros = day * kDayMicros + micros};
        if (offset_sign_ == 0) return result;
        const std::int64_t hours = at(kOffsetHours);
        const std::int64_t minutes = at(kOffsetMinutes);
        if (hours < 0 || hours > 15 || minutes < 0 || minutes > 59)
            return fail(sqlstate::kInvalidTimeZoneDisplacementValue,
                        "time zone displacement out of range: " + cited(text_));
        result.offset = static_cast<std::int32_t>(offset_sign_ * (hours * 3600 + minutes * 60));
        return result;
    }

    std::string_view text_;
    std::string_view rest_;
    TimeParts parts_;
    std::array<std::int64_t, static_cast<std::size_t>(kQuarter) + 1> values_{};
    std::int64_t millis_micros_ = 0;
    /// Whitespace characters skipped since the last field, minus unmatched template separators.
    int spare_blanks_ = 0;
    int year_width_ = 0;
    int fraction_digits_ = 6;
    int offset_sign_ = 0;
    Calendar calendar_ = Calendar::kAny;
    bool is_fixed_ = false;
    bool has_12_hours_ = false;
};

}  // namespace

Result<Moment> parse_moment(std::string_view text, std::string_view pattern) {
    return TimeReader(text, pattern).read();
}

}  // namespace dlog::builtins
