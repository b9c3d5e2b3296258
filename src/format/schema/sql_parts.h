/// The parts that statements about tables and the settings of topics have in common. Like those of
/// `SqlReader`, these functions move on only if they find what they are asked for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

/// Takes a name as PostgreSQL means it: in small letters, unless it has quotes.
[[nodiscard]] std::optional<std::string> take_identifier(SqlReader& reader);
/// Like `take_identifier`, and passes over `public.` or `dlog.public.` before the name.
[[nodiscard]] std::optional<std::string> take_relation(SqlReader& reader);
/// Takes `(a, b)`.
[[nodiscard]] std::optional<std::vector<std::string>> take_identifiers(SqlReader& reader);
/// Takes a number that may have a sign.
[[nodiscard]] std::optional<std::int64_t> take_integer(SqlReader& reader);
/// Takes a string, and returns it without quotes and escapes.
[[nodiscard]] std::optional<std::string> take_string(SqlReader& reader);
/// Takes a pair of round brackets, and returns the text between them.
[[nodiscard]] std::optional<std::string_view> take_bracketed(SqlReader& reader);

/// Takes tokens up to one outside of brackets for which `is_last` is true, or a comma, a semicolon
/// or a closing bracket. The first token is not shown to `is_last`. Returns their text, which is
/// empty if there are none or a bracket stays open.
[[nodiscard]] std::string_view take_until(SqlReader& reader,
                                          bool (*is_last)(const SqlReader&) = nullptr);

/// `a, "B"`
[[nodiscard]] std::string identifiers_text(const std::vector<std::string>& names);

}  // namespace dlog::schema
