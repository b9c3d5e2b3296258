/// String literals and quoted names (PostgreSQL 15 §4.1.1 and §4.1.2): their extent and value.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dlog {

/// The value of a string or quoted name token. Returns nothing if an escape is malformed, or yields
/// a zero byte or invalid UTF-8. `SqlToken::value` then returns the token's text.
[[nodiscard]] std::optional<std::string> decode_literal(std::string_view text);

/// The position of the opening quote if the text, which is not empty, starts with ', ", E', U&' or
/// U&".
[[nodiscard]] std::optional<std::size_t> opening_quote(std::string_view text);
/// Returns the size of the literal that starts `text`, which must have an `opening_quote`,
/// including continuation lines and a UESCAPE clause. Returns nothing if the literal is
/// unterminated.
[[nodiscard]] std::optional<std::size_t> quoted_literal_size(std::string_view text,
                                                             bool has_escapes);

/// The position after the whitespace and `--` comments that start at `at`.
[[nodiscard]] std::size_t skip_line_space(std::string_view text, std::size_t at);
/// The size of the non-ASCII whitespace character that the text starts with, or 0. DuckDB accepts
/// these between tokens.
[[nodiscard]] std::size_t unicode_space_size(std::string_view text);

}  // namespace dlog
