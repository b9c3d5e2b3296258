#include "import/value_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <string>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/parse_number.h"
#include "duck/duckdb.h"

namespace dlog::duck {
namespace {

/// Each function consumes the start of the text only if it matches.
struct ValueCursor {
    std::string_view text;

    bool take(std::string_view prefix) {
        if (!text.starts_with(prefix)) return false;
        text.remove_prefix(prefix.size());
        return true;
    }
    std::string_view digits(std::size_t most = std::string_view::npos) {
        std::size_t count = 0;
        while (count < text.size() && count < most && is_digit(text[count])) ++count;
        const std::string_view taken = text.substr(0, count);
        text.remove_prefix(count);
        return taken;
    }
    /// Returns -1 unless one or two digits follow.
    int small() { return parse_prefix<int>(digits(2), -1); }
};

std::optional<std::int64_t> take_time_of_day(ValueCursor& cursor) {
    constexpr std::size_t kNanosecondDigits = 9;
    int hour = cursor.small();
    if (hour < 0 || !cursor.take(":")) return std::nullopt;
    const int minute = cursor.small();
    const bool has_seconds = cursor.take(":");
    const int second = has_seconds ? cursor.small() : 0;
    std::int64_t nanoseconds = 0;
    if (has_seconds && cursor.take(".")) {
        const std::string_view digits = cursor.digits(kNanosecondDigits);
        for (std::size_t i = 0; i < kNanosecondDigits; ++i)
            nanoseconds = nanoseconds * 10 + (i < digits.size() ? digits[i] - '0' : 0);
    }
    if (const bool is_afternoon = cursor.take(" PM"); is_afternoon || cursor.take(" AM")) {
        if (hour < 1 || hour > 12) return std::nullopt;
        hour = hour % 12 + (is_afternoon ? 12 : 0);
    }
    if (hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 59) return std::nullopt;
    return ((hour * 60 + minute) * 60 + second) * std::int64_t{1'000'000'000} + nanoseconds;
}

std::optional<int> take_utc_offset(ValueCursor& cursor) {
    if (cursor.take("Z") || cursor.take(" UTC")) return 0;
    cursor.take(" ");
    const int sign = cursor.take("+") ? 1 : cursor.take("-") ? -1 : 0;
    const int hours = cursor.small();
    const int minutes = cursor.take(":") || !cursor.text.empty() ? cursor.small() : 0;
    if (sign == 0 || hours < 0 || hours > 15 || minutes < 0 || minutes > 59) return std::nullopt;
    return sign * (hours * 60 + minutes) * 60;
}

}  // namespace

std::optional<NumberText> scan_number(std::string_view text) {
    const auto parts = split_number(text);
    if (!parts || parts->exponent_digits.size() > 4) return std::nullopt;
    NumberText number{.significant_digits = parts->precision(),
                      .is_integer = parts->whole.end() == text.end()};
    number.has_prefix = (parts->sign == '+' && number.is_integer) ||
                        (parts->whole.size() > 1 && parts->whole[0] == '0');
    if (number.significant_digits == 0) return number;
    const std::int64_t magnitude = parts->magnitude();
    number.integer_digits = std::max<std::int64_t>(magnitude, 0);
    number.fraction_digits = std::max<std::int64_t>(number.significant_digits - magnitude, 0);
    return number;
}

bool fits_double(std::string_view text, const NumberText& number) {
    using Limits = std::numeric_limits<double>;
    if (number.significant_digits <= Limits::digits10 &&
        std::max(number.integer_digits, number.fraction_digits) < Limits::max_exponent10)
        return true;
    std::array<char, 64> printed;
    double value = 0;
    if (text.starts_with('+')) text.remove_prefix(1);
    if (number.significant_digits > 40 || !parse_into(text, value)) return false;
    const auto prints_the_same = [&](auto... precision) {
        char* const end = std::to_chars(printed.begin(), printed.end(), value,
                                        std::chars_format::scientific, precision...)
                              .ptr;
        return split_number({printed.begin(), end}).value().digits() ==
               split_number(text).value().digits();
    };
    // Programs print the shortest form, or a fixed number of digits as with %.17g and %.18e.
    return prints_the_same() || prints_the_same(static_cast<int>(number.significant_digits) - 1);
}

bool is_nonfinite(std::string_view text) {
    if (text.starts_with('-')) text.remove_prefix(1);
    return equal_ignoring_case(text, "nan") || equal_ignoring_case(text, "inf") ||
           equal_ignoring_case(text, "infinity");
}

std::optional<std::int32_t> MomentText::days(contract::DateOrder order) const {
    const bool is_day_first = !is_year_first && order == contract::DateOrder::kDayFirst;
    if (!is_year_first && !is_day_first && order != contract::DateOrder::kMonthFirst)
        return std::nullopt;
    duckdb::date_t date;
    if (year == 0 || !duckdb::Date::TryFromDate(year, is_day_first ? second : first,
                                                is_day_first ? first : second, date))
        return std::nullopt;
    return date.days;
}

std::optional<MomentText> scan_moment(std::string_view text) {
    ValueCursor cursor{text};
    const std::string_view one = cursor.digits(4);
    const std::string_view separator = cursor.text.substr(0, 1);
    if (one.empty() || (separator != "-" && separator != "/" && separator != "."))
        return std::nullopt;
    cursor.take(separator);
    const int two = cursor.small();
    if (two < 0 || !cursor.take(separator)) return std::nullopt;
    const std::string_view three = cursor.digits(4);
    MomentText moment;
    moment.is_year_first = one.size() == 4;
    const std::string_view year = moment.is_year_first ? one : three;
    const std::string_view other = moment.is_year_first ? three : one;
    // Version numbers look like 2026.1.2.
    if (year.size() != 4 || other.empty() || other.size() > 2 ||
        (moment.is_year_first && separator == "."))
        return std::nullopt;
    moment.year = parse_prefix<int>(year);
    moment.first = moment.is_year_first ? two : parse_prefix<int>(other);
    moment.second = moment.is_year_first ? parse_prefix<int>(other) : two;
    moment.rest = cursor.text;
    if (cursor.text.empty()) return moment;
    if (!cursor.take("T") && !cursor.take(" ")) return std::nullopt;
    moment.time_ns = take_time_of_day(cursor);
    if (!moment.time_ns) return std::nullopt;
    if (cursor.text.empty()) return moment;
    moment.offset_s = take_utc_offset(cursor);
    if (!moment.offset_s || !cursor.text.empty()) return std::nullopt;
    return moment;
}

std::optional<std::int64_t> scan_time(std::string_view text) {
    ValueCursor cursor{text};
    const auto time_ns = take_time_of_day(cursor);
    return cursor.text.empty() ? time_ns : std::nullopt;
}

}  // namespace dlog::duck
