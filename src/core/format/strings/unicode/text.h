/// Case conversion and trimming of UTF-8 text, independent of the locale.
#pragma once

#include <string>
#include <string_view>

namespace dlog::unicode {

/// The full case mappings (Unicode §3.13), as in Java and XPath: "ß" becomes "SS".
[[nodiscard]] std::string to_upper(std::string_view text);
[[nodiscard]] std::string to_lower(std::string_view text);

/// The simple case mappings, as in Go: each character maps to one character.
[[nodiscard]] std::string to_simple_upper(std::string_view text);
[[nodiscard]] std::string to_simple_lower(std::string_view text);
/// Converts the first letter of each word to title case, and keeps the other letters.
[[nodiscard]] std::string capitalize_words(std::string_view text);

/// These remove white space, except for no-break spaces.
[[nodiscard]] std::string_view trim_left(std::string_view text);
[[nodiscard]] std::string_view trim_right(std::string_view text);

}  // namespace dlog::unicode
