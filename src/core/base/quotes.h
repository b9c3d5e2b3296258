/// Quoting of SQL identifiers and string literals.
#pragma once

#include <string>
#include <string_view>

namespace dlog {

/// Encloses `text` in quotes and doubles any embedded quote.
[[nodiscard]] inline std::string in_quotes(std::string_view text, char quote) {
    std::string all(1, quote);
    for (const char c : text) all.append(c == quote ? 2 : 1, c);
    return all + quote;
}

/// Returns the name in double quotes, whether or not it needs them.
[[nodiscard]] inline std::string sql_identifier(std::string_view name) {
    return in_quotes(name, '"');
}

/// Returns a standard string literal, in which a backslash has no special meaning.
[[nodiscard]] inline std::string sql_string(std::string_view text) {
    return in_quotes(text, '\'');
}

}  // namespace dlog
