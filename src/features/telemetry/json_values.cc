#include "telemetry/json_values.h"

#include <charconv>
#include <cmath>
#include <cstddef>

#include "base/calendar.h"
#include "base/hex.h"
#include "base/text.h"

namespace dlog::telemetry {

namespace {

constexpr std::uint64_t kNsPerSecond = 1'000'000'000;
constexpr std::uint64_t kSecondsPerDay = 86'400;

/// Has no early exit, so that the compiler can vectorize the loop.
bool is_plain_ascii(std::string_view text) {
    unsigned special = 0;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        special |= static_cast<unsigned>(byte < 0x20) | static_cast<unsigned>(byte >= 0x7f) |
                   static_cast<unsigned>(byte == '"') | static_cast<unsigned>(byte == '\\');
    }
    return special == 0;
}

/// Writes the last `count` digits of the number.
void put_digits(char* at, std::size_t count, std::uint64_t number) {
    for (; count > 0; number /= 10) at[--count] = static_cast<char>('0' + number % 10);
}

template <class Number>
void append_number(std::string& out, Number number) {
    char text[32];
    out.append(text, std::to_chars(text, text + sizeof text, number).ptr);
}

}  // namespace

void append_text(std::string& out, std::string_view text) {
    out += '"';
    if (is_plain_ascii(text)) {
        out += text;
    } else {
        append_json_text(out, text);
    }
    out += '"';
}

void append_hex(std::string& out, std::string_view bytes) {
    std::size_t at = out.size() + 1;
    out.append(2 * bytes.size() + 2, '"');
    for (const std::uint8_t byte : as_bytes(bytes)) {
        out[at++] = kHexDigits[byte >> 4];
        out[at++] = kHexDigits[byte & 15];
    }
}

void append_time(std::string& out, std::uint64_t unix_ns) {
    const std::uint64_t second = unix_ns / kNsPerSecond;
    const std::uint64_t fraction = unix_ns % kNsPerSecond;
    const CivilDate date = date_of(static_cast<std::int64_t>(second / kSecondsPerDay));
    char text[] = "\"0000-00-00T00:00:00.000000000";
    put_digits(text + 1, 4, static_cast<std::uint64_t>(date.year));
    put_digits(text + 6, 2, static_cast<std::uint64_t>(date.month));
    put_digits(text + 9, 2, static_cast<std::uint64_t>(date.day));
    put_digits(text + 12, 2, second / 3'600 % 24);
    put_digits(text + 15, 2, second / 60 % 60);
    put_digits(text + 18, 2, second % 60);
    put_digits(text + 21, 9, fraction);
    const std::size_t digits = fraction % 1'000'000 == 0 ? 3 : fraction % 1'000 == 0 ? 6 : 9;
    out.append(text, 21 + digits);
    out += "Z\"";
}

void append_double(std::string& out, double number) {
    if (std::isnan(number)) {
        out += "\"NaN\"";
    } else if (std::isinf(number)) {
        out += number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
    } else {
        append_number(out, number);
    }
}

void append_integer(std::string& out, std::int64_t number) {
    append_number(out, number);
}

void append_text_member(std::string& out, std::string_view name, std::string_view text) {
    if (text.empty()) return;
    append_name(out, name);
    append_text(out, text);
}

void append_hex_member(std::string& out, std::string_view name, std::string_view bytes) {
    if (bytes.empty()) return;
    append_name(out, name);
    append_hex(out, bytes);
}

void append_json_member(std::string& out, std::string_view name, std::string_view json) {
    if (json.empty()) return;
    append_name(out, name);
    out += json;
}

}  // namespace dlog::telemetry
