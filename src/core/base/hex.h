/// Hexadecimal encoding. Output is lowercase.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/bytes.h"

namespace dlog {

inline constexpr std::string_view kHexDigits = "0123456789abcdef";

/// Formats the lowest `digits` hex digits of the number.
[[nodiscard]] inline std::string hex(std::uint64_t number, std::size_t digits) {
    std::string text;
    while (digits > 0) text += kHexDigits[number >> (4 * --digits) & 15];
    return text;
}

/// Formats two digits per byte, without separators: "00ff".
[[nodiscard]] inline std::string hex(ByteView bytes) {
    std::string text;
    for (const std::uint8_t byte : bytes) {
        text += kHexDigits[byte >> 4];
        text += kHexDigits[byte & 15];
    }
    return text;
}

/// Returns the value of a hex digit of either case, or -1 for any other character.
[[nodiscard]] constexpr int hex_value(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/// Writes every byte as %XX except the unreserved characters of RFC 3986 §2.3 and those in `kept`.
[[nodiscard]] inline std::string percent_encoded(std::string_view text,
                                                 std::string_view kept = "") {
    std::string encoded;
    for (const char c : text) {
        if (is_alphanumeric(c) || std::string_view("-._~").contains(c) || kept.contains(c)) {
            encoded += c;
        } else {
            encoded += '%' + upper_ascii(hex(static_cast<std::uint8_t>(c), 2));
        }
    }
    return encoded;
}

}  // namespace dlog
