/// Escapes untrusted strings (group, client and topic names) for terminals, logs and JSON.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

namespace dlog {

/// Returns true if the whole string is valid UTF-8 (RFC 3629 §4).
[[nodiscard]] bool is_utf8(std::string_view text);

/// Escapes a string for display on a terminal. Control characters, bidirectional overrides, line
/// breaks and invalid UTF-8 bytes become \xNN, so different names stay distinguishable. A shell can
/// read the result back inside $'…'.
[[nodiscard]] std::string printable(std::string_view text);

/// Appends the escaped content of a JSON string, without quotes (RFC 8259 §7). Characters that
/// `printable` escapes become \uNNNN, which is lossless. Only invalid UTF-8 becomes U+FFFD.
void append_json_text(std::string& out, std::string_view text);

/// Formats a number with leading zeros, in at least `width` characters. It should not be negative.
[[nodiscard]] inline std::string zero_padded(std::int64_t number, std::size_t width) {
    const std::string digits = std::to_string(number);
    return std::string(digits.size() < width ? width - digits.size() : 0, '0') + digits;
}

/// Returns "1 topic" or "2 topics".
[[nodiscard]] std::string plural(std::integral auto count, std::string_view noun) {
    return std::to_string(count) + ' ' + std::string(noun) + (count == 1 ? "" : "s");
}

}  // namespace dlog
