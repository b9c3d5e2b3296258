/// JSON string escaping (RFC 8259 §7). For human-readable output use `append_json_text` in
/// `text.h`, which also escapes terminal control characters.
#pragma once

#include <string>
#include <string_view>

namespace dlog {

inline constexpr std::string_view kUpperHexDigits = "0123456789ABCDEF";

/// Appends the escape of a character below U+10000 in its shortest form: \n, or \u001B.
void append_json_escape(std::string& to, char32_t code,
                        std::string_view hex_digits = kUpperHexDigits);

/// Appends a quoted string with minimal escaping, as DuckDB does. Record keys are compared
/// bytewise, so all code that builds JSON keys must use this function, with the default digits.
void append_json_string(std::string& to, std::string_view text,
                        std::string_view hex_digits = kUpperHexDigits);

}  // namespace dlog
