#include "telemetry/promql/text.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/split.h"
#include "base/utf8.h"

namespace dlog::promql {
namespace {

struct Unit {
    std::string_view name;
    std::int64_t ms;
};

constexpr std::int64_t kDayMs = 86'400'000;
constexpr Unit kUnits[] = {{"y", 365 * kDayMs}, {"w", 7 * kDayMs}, {"d", kDayMs}, {"h", 3'600'000},
                           {"m", 60'000},       {"s", 1'000},      {"ms", 1}};

/// Returns the shortest representation that parses back to the same value.
std::string digits_of(double value, std::chars_format format) {
    if (std::isnan(value)) return "NaN";
    if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
    char text[352];  // the smallest double has 324 decimal places
    const auto written = std::to_chars(text, text + sizeof text, value, format);
    DLOG_ASSERT(written.ec == std::errc());
    return {text, written.ptr};
}

std::string plain_between(double value, double least, double end) {
    const double size = std::fabs(value);
    if (size == 0 || (size >= least && size < end)) return plain_text(value);
    return digits_of(value, std::chars_format::scientific);
}

}  // namespace

std::expected<std::int64_t, std::string> parse_duration(std::string_view text) {
    if (text == "0") return 0;
    if (text.empty()) return std::unexpected("empty duration string");
    constexpr std::string_view kDigits = "0123456789";
    const auto invalid = [&] {
        return std::unexpected("not a valid duration string: " + quote(text));
    };
    std::int64_t sum = 0;
    const Unit* next_unit = kUnits;
    for (std::string_view rest = text; !rest.empty();) {
        const std::string_view digits = take_front(rest, rest.find_first_not_of(kDigits));
        const std::string_view name = take_front(rest, rest.find_first_of(kDigits));
        std::int64_t count = 0;
        if (std::from_chars(digits.begin(), digits.end(), count).ec != std::errc() || name.empty())
            return invalid();
        const Unit* unit = std::ranges::find(kUnits, name, &Unit::name);
        if (unit == std::end(kUnits))
            return std::unexpected("unknown unit " + quote(name) + " in duration " + quote(text));
        if (unit < next_unit) return invalid();
        next_unit = unit + 1;
        if (count > (kDurationMsMax - sum) / unit->ms)
            return std::unexpected("duration out of range");
        sum += count * unit->ms;
    }
    return sum;
}

std::optional<double> parse_value(std::string_view text) {
    if (equal_ignoring_case(text, "nan")) return std::nan("");
    if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
    double value = 0;
    const auto read = std::from_chars(text.begin(), text.end(), value);
    if (read.ec != std::errc() || read.ptr != text.end() || std::isnan(value)) return std::nullopt;
    return value;
}

std::string value_text(double value) {
    return plain_between(value, 1e-6, 1e21);
}

std::string short_text(double value) {
    return plain_between(value, 1e-4, 1e6);
}

std::string plain_text(double value) {
    if (!std::isfinite(value) || std::fabs(value) < 1e16)
        return digits_of(value, std::chars_format::fixed);
    // C++ prints all digits of a large number; Go prints the shortest digits and pads with zeros.
    std::string text = digits_of(value, std::chars_format::scientific);
    std::erase(text, '.');
    const std::size_t e = text.find('e');
    std::size_t exponent = 0;
    std::from_chars(text.data() + e + 2, text.data() + text.size(), exponent);
    text.resize(e);
    text.resize(exponent + (value < 0 ? 2 : 1), '0');
    return text;
}

std::string quote(std::string_view text) {
    constexpr std::string_view kEscaped = "\a\b\f\n\r\t\v\\\"";
    constexpr std::string_view kLetters = "abfnrtv\\\"";
    std::string all = "\"";
    while (!text.empty()) {
        const Character character = take_character(text);
        if (const std::size_t at = kEscaped.find(character.bytes); at != std::string_view::npos) {
            all.append(1, '\\').append(1, kLetters[at]);
        } else if (character.code < 0x20 || character.code == 0x7f ||
                   character.code == kNoCharacter) {
            for (const char c : character.bytes)
                all += "\\x" + hex(static_cast<std::uint8_t>(c), 2);
        } else {
            all += character.bytes;
        }
    }
    return all + '"';
}

std::string quote_character(std::string_view text) {
    std::string shown = quote(text.empty() ? "\uFFFD" : take_character(text).bytes);
    shown.front() = shown.back() = '\'';
    return shown;
}

std::expected<void, std::string> take_escape(std::string_view& rest, std::string_view quotes,
                                             std::string& to) {
    constexpr std::string_view kLetters = "abfnrtv\\";
    // For example, "U+002E '.'".
    const auto shown = [](std::string_view text) {
        const std::string quoted = quote_character(text);
        const char32_t code = std::min<char32_t>(take_character(text).code, 0x10ffff);
        return "U+" + upper_ascii(hex(code, code > 0xffff ? 6 : 4)) + ' ' + quoted;
    };
    if (rest.empty()) return unexpected("escape sequence not terminated");
    const char letter = rest[0];
    if (quotes.contains(letter) || kLetters.contains(letter)) {
        to += quotes.contains(letter) ? letter : "\a\b\f\n\r\t\v\\"[kLetters.find(letter)];
        rest.remove_prefix(1);
        return {};
    }
    const bool is_octal = letter >= '0' && letter <= '7';
    const bool is_byte = is_octal || letter == 'x';
    if (!is_byte && lower_ascii(letter) != 'u')
        return unexpected("unknown escape sequence " + shown(rest));
    if (!is_octal) rest.remove_prefix(1);
    const int base = is_octal ? 8 : 16;
    const int digit_count = is_octal ? 3 : letter == 'x' ? 2 : letter == 'u' ? 4 : 8;
    char32_t code = 0;
    for (int left = digit_count; left > 0; --left, rest.remove_prefix(1)) {
        if (rest.empty()) return unexpected("escape sequence not terminated");
        const int digit = hex_value(rest[0]);
        if (digit < 0 || digit >= base)
            return unexpected("illegal character " + shown(rest) + " in escape sequence");
        code = code * static_cast<char32_t>(base) + static_cast<char32_t>(digit);
    }
    if (is_byte ? code > 0xff : !is_character(code))
        return unexpected("escape sequence is an invalid Unicode code point");
    if (is_byte) to += static_cast<char>(code);
    if (!is_byte) append_utf8(to, code);
    return {};
}

std::string position_text(std::string_view text, std::size_t position) {
    const std::string_view before = text.substr(0, position);
    const std::size_t line_start = before.rfind('\n') + 1;  // 0 on the first line
    return std::to_string(std::ranges::count(before, '\n') + 1) + ':' +
           std::to_string(before.size() - line_start + 1);
}

}  // namespace dlog::promql
