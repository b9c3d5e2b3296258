/// Spells SQL so that DuckDB finds the same tokens and values in it as `SqlLexer`. Stored SQL is
/// checked by itself and then embedded in other statements, which is safe only if they agree.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog {

/// Rewrites literals that have escapes in plain quotes, since DuckDB decodes only some escapes.
///
/// DuckDB also replaces non-ASCII whitespace in a pass that misreads comments and dollar quotes.
/// So text that has such whitespace loses its comments and dollar quotes, and keeps the whitespace
/// only within literals.
///
/// Tokens keep their positions unless a literal grows. The error is the message of a syntax error.
/// It quotes no literal, which might be a password.
[[nodiscard]] std::expected<std::string, std::string> normalize_sql(std::string_view text);

}  // namespace dlog
