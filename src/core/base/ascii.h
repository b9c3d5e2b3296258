/// ASCII character classes and case conversion, independent of the locale.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace dlog {

[[nodiscard]] constexpr bool is_digit(char c) {
    return c >= '0' && c <= '9';
}
[[nodiscard]] constexpr bool is_letter(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}
[[nodiscard]] constexpr bool is_alphanumeric(char c) {
    return is_letter(c) || is_digit(c);
}
/// A letter, a digit or an underscore.
[[nodiscard]] constexpr bool is_name_character(char c) {
    return is_alphanumeric(c) || c == '_';
}
[[nodiscard]] constexpr bool is_hex_digit(char c) {
    return is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}
/// Like `isspace` in the C locale, this includes the vertical tab and the form feed.
[[nodiscard]] constexpr bool is_space(char c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
}

[[nodiscard]] constexpr char lower_ascii(char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
[[nodiscard]] constexpr char upper_ascii(char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}

[[nodiscard]] inline std::string lower_ascii(std::string_view text) {
    std::string lower(text);
    for (char& c : lower) c = lower_ascii(c);
    return lower;
}
[[nodiscard]] inline std::string upper_ascii(std::string_view text) {
    std::string upper(text);
    for (char& c : upper) c = upper_ascii(c);
    return upper;
}

/// Returns true if the strings are equal when ASCII case is ignored.
[[nodiscard]] constexpr bool equal_ignoring_case(std::string_view one, std::string_view other) {
    return std::ranges::equal(one, other,
                              [](char a, char b) { return lower_ascii(a) == lower_ascii(b); });
}

}  // namespace dlog
