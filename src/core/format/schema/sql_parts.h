/// Parsing helpers shared by table DDL and topic settings. Like `SqlReader`'s `take` functions,
/// they consume tokens only on a match.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

/// Parses an identifier, which is lowercased unless it is quoted, as in PostgreSQL.
[[nodiscard]] std::optional<std::string> take_identifier(SqlReader& reader);
/// Like `take_identifier`, but skips a `public.` or `dlog.public.` qualifier.
[[nodiscard]] std::optional<std::string> take_relation(SqlReader& reader);
/// Consumes `a.b.c`, without the qualifiers of the default schema unless fewer than `kept_count`
/// names would remain. Returns none for other text.
[[nodiscard]] std::vector<std::string> take_dotted_names(SqlReader& reader,
                                                         std::size_t kept_count = 1);
/// Parses an identifier list such as `(a, b)`.
[[nodiscard]] std::optional<std::vector<std::string>> take_identifiers(SqlReader& reader);
/// Parses an optionally signed integer.
[[nodiscard]] std::optional<std::int64_t> take_integer(SqlReader& reader);
/// Parses a string literal and returns its decoded value.
[[nodiscard]] std::optional<std::string> take_string(SqlReader& reader);
/// Parses balanced parentheses and returns the text between them.
[[nodiscard]] std::optional<std::string_view> take_bracketed(SqlReader& reader);

/// Consumes tokens until, outside of brackets, it reaches a comma, a semicolon, a closing bracket
/// or a token for which `is_last` is true. `is_last` is not called for the first token. Returns the
/// consumed text, which is empty if there is none or a bracket is unclosed.
[[nodiscard]] std::string_view take_until(SqlReader& reader,
                                          bool (*is_last)(const SqlReader&) = nullptr);

/// Formats an identifier list such as `a, "B"`.
[[nodiscard]] std::string identifiers_text(const std::vector<std::string>& names);

}  // namespace dlog::schema
