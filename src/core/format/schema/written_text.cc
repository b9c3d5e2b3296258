#include "schema/written_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>

#include "base/ascii.h"
#include "base/json_tree.h"
#include "base/parse_number.h"
#include "base/text.h"

namespace dlog::schema {

namespace {

bool are_digits(std::string_view text) {
    return std::ranges::all_of(text, is_digit);
}

bool take(std::string_view& text, std::string_view part) {
    if (!text.starts_with(part)) return false;
    text.remove_prefix(part.size());
    return true;
}

/// Accepts `12` and `0`, but not `012` or an empty string.
bool is_whole(std::string_view text) {
    return !text.empty() && are_digits(text) && (text.size() == 1 || text.front() != '0');
}

bool is_written_number(std::string_view text, std::size_t scale, bool has_whole) {
    const bool is_negative = take(text, "-");
    if (is_negative && text.find_first_not_of("0.") == std::string_view::npos) return false;
    if (scale == 0) return is_whole(text);
    const std::size_t point = std::min(text.find('.'), text.size());
    const std::string_view whole = text.substr(0, point);
    return (has_whole ? is_whole(whole) : whole.empty()) && text.size() == point + 1 + scale &&
           are_digits(text.substr(point + 1));
}

template <class T>
std::string shortest_text(T number) {
    constexpr int kFixedMin = -4;
    constexpr int kFixedMax = 15;
    std::array<char, 32> buffer{};
    const auto end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), number,
                                   std::chars_format::scientific)
                         .ptr;
    std::string_view shortest(buffer.data(), end);
    const std::size_t e = shortest.find('e');
    if (e == std::string_view::npos) return std::string(shortest);  // inf, nan
    int exponent = 0;
    const char* const sign = shortest.data() + e + 1;
    std::from_chars(sign + (*sign == '+' ? 1 : 0), end, exponent);
    if (exponent < kFixedMin || exponent > kFixedMax) return std::string(shortest);

    std::string written = take(shortest, "-") ? "-" : "";
    std::string digits(1, shortest.front());
    if (shortest[1] == '.') digits += shortest.substr(2, shortest.find('e') - 2);
    if (exponent < 0) {
        digits.insert(0, static_cast<std::size_t>(-exponent), '0');
        exponent = 0;
    }
    const auto whole = static_cast<std::size_t>(exponent) + 1;
    if (digits.size() <= whole) digits.append(whole + 1 - digits.size(), '0');
    return written + digits.substr(0, whole) + '.' + digits.substr(whole);
}

template <class T>
bool is_written_float(std::string_view text) {
    const auto number = parse_as<T>(text);
    return number && text == shortest_text(*number);
}

/// Consumes a date such as `2024-01-05` or `0044-03-15 (BC)`.
bool skip_written_date(std::string_view& text) {
    constexpr std::size_t kYearDigits = 4;
    const std::size_t year = std::min(text.find('-'), text.size());
    const std::string_view digits = text.substr(0, year);
    const bool is_plain = are_digits(digits) && digits.size() >= kYearDigits &&
                          (digits.size() == kYearDigits || digits.front() != '0');
    // The year 0 is written as 1 BC.
    if (!is_plain || digits == "0000") return false;
    text.remove_prefix(year);
    constexpr std::size_t kRest = std::string_view("-01-05").size();
    if (text.size() < kRest || text[3] != '-' || !are_digits(text.substr(1, 2)) ||
        !are_digits(text.substr(4, 2))) {
        return false;
    }
    text.remove_prefix(kRest);
    take(text, " (BC)");
    return true;
}

/// Accepts ` 10:11:12` or ` 10:11:12.5`.
bool is_written_time(std::string_view text) {
    constexpr std::size_t kSeconds = std::string_view(" 10:11:12").size();
    constexpr std::size_t kDecimalsMax = 6;
    if (text.size() < kSeconds || text[0] != ' ' || text[3] != ':' || text[6] != ':') return false;
    // 24:00 is written as the next day.
    if (text.substr(1, 2) == "24") return false;
    for (const std::size_t at : {1, 4, 7}) {
        if (!are_digits(text.substr(at, 2))) return false;
    }
    text.remove_prefix(kSeconds);
    if (text.empty()) return true;
    return take(text, ".") && !text.empty() && text.size() <= kDecimalsMax && are_digits(text) &&
           text.back() != '0';
}

bool is_written_timestamp(std::string_view text, bool has_zone) {
    if (!skip_written_date(text)) return false;
    constexpr std::string_view kZone = "+00";
    if (has_zone && !text.ends_with(kZone)) return false;
    if (has_zone) text.remove_suffix(kZone.size());
    return is_written_time(text);
}

bool is_written_uuid(std::string_view text) {
    constexpr std::string_view kForm = "00000000-0000-0000-0000-000000000000";
    if (text.size() != kForm.size()) return false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const bool is_lower_hex = is_digit(text[i]) || (text[i] >= 'a' && text[i] <= 'f');
        if (kForm[i] == '-' ? text[i] != '-' : !is_lower_hex) return false;
    }
    return true;
}

bool is_infinite(std::string_view text) {
    return text == "infinity" || text == "-infinity";
}

}  // namespace

std::string written_float(float number) {
    return shortest_text(number);
}

std::string written_float(double number) {
    return shortest_text(number);
}

bool is_written(std::string_view text, const ColumnType& type) {
    switch (type.kind) {
        case TypeKind::kBoolean:
            return text == "true" || text == "false";
        case TypeKind::kInteger:
            return is_written_number(text, 0, true);
        case TypeKind::kFloat:
            return type.name == "FLOAT" ? is_written_float<float>(text)
                                        : is_written_float<double>(text);
        case TypeKind::kDecimal:
            return is_written_number(text, type.scale, type.width > type.scale);
        case TypeKind::kText:
            if (type.name == "CHAR" && text.ends_with(' ')) return false;
            return is_utf8(text) && (type.name != "JSON" || is_json_text(text));
        case TypeKind::kDate:
            return is_infinite(text) || (skip_written_date(text) && text.empty());
        case TypeKind::kTimestamp:
            return is_infinite(text) || is_written_timestamp(text, type.name != "TIMESTAMP");
        case TypeKind::kUuid:
            return is_written_uuid(text);
    }
    return false;
}

}  // namespace dlog::schema
