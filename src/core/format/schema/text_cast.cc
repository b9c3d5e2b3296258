#include "schema/text_cast.h"

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/hex.h"

namespace dlog::schema {

namespace {

using Wide = unsigned __int128;

std::string_view skip_spaces(std::string_view text) {
    while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
    return text;
}

bool is_blank(std::string_view text) {
    return std::ranges::all_of(text, is_space);
}

// --- Numbers

struct Number {
    bool is_negative = false;
    std::string digits;      ///< all digits, without the point and leading zeros
    std::int64_t point = 0;  ///< The number is 0.digits * 10^point.
};

/// Consumes digits, allowing a single `_` between two digits. Returns false for any other `_`.
bool take_digits(std::string_view& text, std::string& digits) {
    while (!text.empty() && is_digit(text.front())) {
        digits += text.front();
        text.remove_prefix(1);
        if (!text.starts_with('_')) continue;
        text.remove_prefix(1);
        if (text.empty() || !is_digit(text.front())) return false;
    }
    return true;
}

bool take_sign(std::string_view& text) {
    const bool is_negative = text.starts_with('-');
    if (is_negative || text.starts_with('+')) text.remove_prefix(1);
    return is_negative;
}

/// Parses an exponent such as `-12` or `3.` with optional trailing spaces, or only spaces.
std::optional<std::int64_t> parse_exponent(std::string_view text) {
    constexpr std::int64_t kMax = INT16_MAX;
    const bool is_negative = take_sign(text);
    if (text.empty()) return std::nullopt;
    std::string digits;
    if (!take_digits(text, digits)) return std::nullopt;
    if (!digits.empty() && text.starts_with('.')) text.remove_prefix(1);
    if (!is_blank(text)) return std::nullopt;
    std::int64_t exponent = 0;
    for (const char digit : digits) {
        exponent = exponent * 10 + (digit - '0');
        if (exponent > kMax) return std::nullopt;
    }
    return is_negative ? -exponent : exponent;
}

std::optional<Number> parse_number(std::string_view text) {
    Number number;
    number.is_negative = take_sign(text);
    if (text.empty()) return std::nullopt;
    std::string whole;
    std::string decimals;
    if (!take_digits(text, whole)) return std::nullopt;
    const bool has_point = text.starts_with('.');
    if (has_point) {
        text.remove_prefix(1);
        if (!take_digits(text, decimals)) return std::nullopt;
        if (whole.empty() && decimals.empty()) return std::nullopt;
    }
    std::int64_t exponent = 0;
    if (text.starts_with('e') || text.starts_with('E')) {
        if (whole.empty() && !has_point) return std::nullopt;
        const auto parsed = parse_exponent(text.substr(1));
        if (!parsed) return std::nullopt;
        exponent = *parsed;
    } else if (!is_blank(text)) {
        return std::nullopt;
    }
    whole.erase(0, std::min(whole.find_first_not_of('0'), whole.size()));
    number.digits = whole + decimals;
    number.point = static_cast<std::int64_t>(whole.size()) + exponent;
    const std::size_t zeros = std::min(number.digits.find_first_not_of('0'), number.digits.size());
    number.digits.erase(0, zeros);
    number.point -= static_cast<std::int64_t>(zeros);
    return number;
}

/// Returns the number times 10^scale, rounded half away from zero, or nothing if that is 10^38 or
/// more.
std::optional<Wide> rounded(const Number& number, int scale) {
    constexpr std::int64_t kDigitsMax = 38;
    if (number.digits.empty()) return Wide{0};
    // Leading zeros would make `point` overstate the magnitude.
    DLOG_ASSERT(number.digits.front() != '0', number.digits);
    const std::int64_t point = number.point + scale;
    if (point > kDigitsMax) return std::nullopt;
    Wide value = 0;
    for (std::int64_t i = 0; i < point; ++i) {
        const auto at = static_cast<std::size_t>(i);
        const int digit = at < number.digits.size() ? number.digits[at] - '0' : 0;
        value = value * 10 + static_cast<unsigned>(digit);
    }
    const bool has_next = point >= 0 && static_cast<std::size_t>(point) < number.digits.size();
    if (has_next && number.digits[static_cast<std::size_t>(point)] >= '5') ++value;
    return value;
}

/// Returns true if the number has a nonzero digit beyond `scale` decimal places.
bool has_more_decimals(const Number& number, int scale) {
    const auto end = static_cast<std::size_t>(std::max<std::int64_t>(number.point + scale, 0));
    return number.digits.find_first_not_of('0', end) != std::string::npos;
}

/// Returns true if the text is a number with a decimal point or an exponent.
bool has_fraction(std::string_view text) {
    return text.find_first_of(".eE") != std::string_view::npos &&
           text.find_first_not_of("0123456789+-.eE \t\n\v\f\r") == std::string_view::npos;
}

/// Checks that a `0x1F` or `0b101` literal is valid and in range. Returns nothing without such a
/// prefix.
std::optional<bool> is_in_base_two(std::string_view text, std::uint64_t greatest) {
    if (text.size() < 3 || text[0] != '0') return std::nullopt;
    const char base = lower_ascii(text[1]);
    if (base != 'x' && base != 'b') return std::nullopt;
    const unsigned bits = base == 'x' ? 4 : 1;
    Wide value = 0;
    bool may_separate = false;
    for (const char c : text.substr(2)) {
        if (c == '_' && may_separate) {
            may_separate = false;
            continue;
        }
        const auto digit = static_cast<unsigned>(hex_value(c));  // -1 exceeds every base
        if (digit >= 1U << bits) return false;
        value = value << bits | digit;
        if (value > greatest) return false;
        may_separate = true;
    }
    return may_separate;
}

}  // namespace

bool is_boolean(std::string_view text) {
    constexpr std::array<std::string_view, 10> kWords{"true", "false", "t", "f", "yes",
                                                      "no",   "y",     "n", "1", "0"};
    return std::ranges::any_of(kWords, [&](auto word) { return equal_ignoring_case(text, word); });
}

bool is_integer(std::string_view text, std::int64_t least, std::uint64_t greatest) {
    text = skip_spaces(text);
    if (const auto fits = is_in_base_two(text, greatest)) return *fits;
    if (has_fraction(text)) return false;
    if (least == 0 && text.starts_with('-')) {
        // Unsigned types accept -0.
        return text.size() > 1 && text.find_first_not_of('0', 1) == std::string_view::npos;
    }
    const auto number = parse_number(text);
    if (!number) return false;
    const auto value = rounded(*number, 0);
    if (!value) return false;
    // A type is either unsigned or two's complement.
    DLOG_ASSERT(least == 0 || static_cast<std::uint64_t>(-(least + 1)) == greatest, least,
                greatest);
    return *value <= (number->is_negative ? Wide{greatest} + 1 : Wide{greatest});
}

bool is_whole_number(std::string_view text, std::int64_t least, std::uint64_t greatest) {
    const auto number = parse_number(text);
    if (!number || has_more_decimals(*number, 0)) return false;
    const auto value = rounded(*number, 0);
    if (!value) return false;
    if (number->is_negative && least == 0) return *value == 0;
    return *value <= (number->is_negative ? Wide{greatest} + 1 : Wide{greatest});
}

bool is_decimal(std::string_view text, int width, int scale) {
    constexpr int kNumericWidth = 38;
    constexpr int kNumericScale = 18;
    // The greatest power of ten in 128 bits is 10^38.
    DLOG_ASSERT(width <= kNumericWidth && scale <= width, width, scale);
    const auto number = parse_number(skip_spaces(text));
    if (!number) return false;
    const bool is_exact = width == kNumericWidth && scale == kNumericScale;
    if (is_exact && has_more_decimals(*number, scale)) return false;
    const auto value = rounded(*number, scale);
    if (!value) return false;
    Wide limit = 1;
    for (int i = 0; i < width; ++i) limit *= 10;
    return *value < limit;
}

bool is_float(std::string_view text) {
    text = skip_spaces(text);
    while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
    // DuckDB accepts "+-1".
    if (text.starts_with('+')) text.remove_prefix(1);
    if (text.starts_with('-')) text.remove_prefix(1);
    for (const std::string_view word : {"inf", "infinity", "nan"}) {
        if (equal_ignoring_case(text, word)) return true;
    }
    std::string digits;
    if (!take_digits(text, digits)) return false;
    if (text.starts_with('.')) {
        text.remove_prefix(1);
        if (!take_digits(text, digits)) return false;
    }
    if (digits.empty()) return false;
    if (text.empty()) return true;
    if (lower_ascii(text.front()) != 'e') return false;
    text.remove_prefix(1);
    take_sign(text);
    digits.clear();
    return take_digits(text, digits) && !digits.empty() && text.empty();
}

// --- Dates and times

namespace {

struct Date {
    std::int64_t year = 0;
    std::int64_t month = 0;
    std::int64_t day = 0;
    auto operator<=>(const Date&) const = default;
};

constexpr Date kFirstDate{-5877641, 6, 25};
constexpr Date kLastDate{5881580, 7, 10};
constexpr Date kFirstMoment{-290308, 12, 22};
constexpr Date kLastMoment{294247, 1, 10};

bool is_in_calendar(const Date& date) {
    constexpr std::array<int, 12> kDays{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    if (date.month < 1 || date.month > 12) return false;
    const bool is_leap = date.year % 4 == 0 && (date.year % 100 != 0 || date.year % 400 == 0);
    const int days =
        kDays[static_cast<std::size_t>(date.month) - 1] + (date.month == 2 && is_leap ? 1 : 0);
    return date.day >= 1 && date.day <= days && date >= kFirstDate && date <= kLastDate;
}

/// Consumes one or two digits. Returns -1 if there is no digit.
std::int64_t take_pair(std::string_view& text) {
    std::int64_t number = -1;
    for (int i = 0; i < 2 && !text.empty() && is_digit(text.front()); ++i) {
        number = std::max<std::int64_t>(number, 0) * 10 + (text.front() - '0');
        text.remove_prefix(1);
    }
    return number;
}

/// Matches `infinity` and `epoch`, with optional trailing whitespace.
bool is_special_date(std::string_view text) {
    if (equal_ignoring_case(text, "inf")) return true;
    for (const std::string_view word : {"infinity", "epoch"}) {
        if (equal_ignoring_case(text.substr(0, word.size()), word)) {
            return is_blank(text.substr(word.size()));
        }
    }
    return false;
}

/// Consumes ` (BC)`.
bool take_before_christ(std::string_view& text) {
    if (text.empty() || !is_space(text.front()) ||
        !equal_ignoring_case(text.substr(1, 4), "(bc)")) {
        return false;
    }
    text.remove_prefix(5);
    return true;
}

/// Consumes a date such as `2024-01-05`. `text` must start with a digit.
std::optional<Date> take_date(std::string_view& text, bool is_negative) {
    constexpr std::int64_t kYearMax = 100'000'000;
    DLOG_ASSERT(!text.empty() && is_digit(text.front()), text);
    if (text.find_first_not_of("0123456789") < 4) return std::nullopt;
    Date date;
    while (!text.empty() && is_digit(text.front())) {
        if (date.year >= kYearMax) return std::nullopt;
        date.year = date.year * 10 + (text.front() - '0');
        text.remove_prefix(1);
    }
    if (is_negative) date.year = -date.year;
    if (text.empty()) return std::nullopt;
    const char separator = text.front();
    if (!std::string_view(" -/\\").contains(separator)) return std::nullopt;
    text.remove_prefix(1);
    date.month = take_pair(text);
    if (date.month < 0 || !text.starts_with(separator)) return std::nullopt;
    text.remove_prefix(1);
    date.day = take_pair(text);
    if (date.day < 0) return std::nullopt;
    if (take_before_christ(text)) {
        if (is_negative || date.year == 0) return std::nullopt;
        date.year = 1 - date.year;
    }
    if (!text.empty() && is_digit(text.front())) return std::nullopt;
    return is_in_calendar(date) ? std::optional(date) : std::nullopt;
}

/// Consumes a time such as `10:11:12.5`. Seconds and minutes may be omitted at the end of `text`.
bool take_time(std::string_view& text) {
    text = skip_spaces(text);
    std::int64_t hour = -1;
    while (!text.empty() && is_digit(text.front()) && hour <= 24) {
        hour = std::max<std::int64_t>(hour, 0) * 10 + (text.front() - '0');
        text.remove_prefix(1);
    }
    if (hour < 0 || hour > 24 || !text.starts_with(':')) return false;
    std::int64_t rest = 0;  // the sum of minutes and seconds
    for (int part = 0; part < 2; ++part) {
        if (!text.starts_with(':')) return part == 1 && text.empty();
        text.remove_prefix(1);
        if (text.empty()) return true;
        const std::int64_t number = take_pair(text);
        if (number < 0 || number >= 60) return false;
        rest += number;
        if (hour == 24 && rest > 0) return false;
    }
    if (!text.starts_with('.')) return true;
    text.remove_prefix(1);
    for (; !text.empty() && is_digit(text.front()); text.remove_prefix(1))
        if (hour == 24 && text.front() != '0') return false;
    return true;
}

/// Consumes a UTC offset: `+02`, `+02:30`, `+02:30:15` or `+0230`.
bool take_offset(std::string_view& text) {
    const auto has_pair = [&text](std::size_t at) {
        return text.size() >= at + 2 && is_digit(text[at]) && is_digit(text[at + 1]);
    };
    if (text.empty() || (text.front() != '+' && text.front() != '-') || !has_pair(1)) return false;
    text.remove_prefix(3);
    if (has_pair(0)) {
        text.remove_prefix(2);
        return true;
    }
    if (!text.starts_with(':') || !has_pair(1)) return true;
    text.remove_prefix(3);
    // The seconds may be missing after the colon.
    if (text.starts_with(':')) text.remove_prefix(has_pair(1) ? 3 : 1);
    return true;
}

/// Returns true if the text is a valid suffix of a time: an optional zone, then whitespace.
bool is_zone(std::string_view text) {
    if (text.starts_with('Z')) return is_blank(text.substr(1));
    if (take_offset(text) || is_blank(text)) return is_blank(text);
    if (!is_space(text.front()) || !equal_ignoring_case(text.substr(1, 3), "utc")) return false;
    return is_blank(text.substr(4));
}

bool has_only_zeros(std::string_view text) {
    return text.find_first_of("123456789") == std::string_view::npos;
}

/// Returns true if the text is a valid time part after a date.
bool is_time_of_date(std::string_view text, bool has_zone) {
    if (text.starts_with('T')) text.remove_prefix(1);
    return is_time(text, has_zone);
}

}  // namespace

bool is_time(std::string_view text, bool has_zone) {
    return take_time(text) && is_zone(text) && (has_zone || has_only_zeros(text));
}

bool is_date(std::string_view text) {
    text = skip_spaces(text);
    const bool is_negative = text.starts_with('-');
    if (is_negative) text.remove_prefix(1);
    if (text.empty()) return false;
    if (!is_digit(text.front())) return is_special_date(text);
    if (!take_date(text, is_negative)) return false;
    return is_blank(text) || (has_only_zeros(text) && is_time_of_date(text, false));
}

bool is_timestamp(std::string_view text, bool has_zone) {
    text = skip_spaces(text);
    const bool is_negative = text.starts_with('-');
    if (is_negative) text.remove_prefix(1);
    if (text.empty()) return false;
    if (!is_digit(text.front())) return is_special_date(text);
    const auto date = take_date(text, is_negative);
    if (!date || *date < kFirstMoment || *date > kLastMoment) return false;
    // A time or an offset could leave the range.
    const bool is_at_limit = date->year == kFirstMoment.year || date->year == kLastMoment.year;
    return text.empty() || (!is_at_limit && is_time_of_date(text, has_zone));
}

bool is_uuid(std::string_view text) {
    constexpr std::ptrdiff_t kDigits = 32;
    if (text.starts_with('{')) {
        if (!text.ends_with('}')) return false;
        text = text.substr(1, text.size() - 2);
    }
    return std::ranges::count_if(text, is_hex_digit) == kDigits &&
           std::ranges::all_of(text, [&](char c) { return c == '-' || is_hex_digit(c); });
}

}  // namespace dlog::schema
