/// Normalizes SQL so that DuckDB finds the same tokens and values in it as `SqlLexer`. Stored SQL
/// is validated on its own and then embedded in other statements, which is safe only if the two
/// lexers agree.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace dlog {

/// Rewrites each literal that has escapes as a plain quoted literal, since DuckDB decodes only some
/// escapes.
///
/// DuckDB also replaces non-ASCII whitespace in a pass that misreads comments and dollar quotes. If
/// the text has such whitespace, this function therefore removes comments and dollar quoting, and
/// keeps that whitespace only within literals.
///
/// Tokens keep their positions unless a literal grows. The error is the message of a syntax error.
/// It quotes no literal, which might be a password.
[[nodiscard]] std::expected<std::string, std::string> normalize_sql(std::string_view text);

}  // namespace dlog
