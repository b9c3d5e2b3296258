/// SQL in a topic's settings is one user's text, which others run, describe and dump. These
/// functions look at it before a parser does.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dlog::schema {

/// Returns the text with blanks for its comments and its last semicolons. Returns nothing if it
/// could end a statement or a bracket around it, here or in psql.
[[nodiscard]] std::optional<std::string> self_contained(std::string_view sql);

/// Returns false if the parse tree would be huge: the parser copies the operand of `CASE x WHEN`
/// for each WHEN, and cannot be interrupted.
[[nodiscard]] bool is_quick_to_parse(std::string_view sql);

/// Whether a query is so short and flat that it takes no time to parse it.
[[nodiscard]] bool is_small_query(std::string_view sql);
/// Whether it is small, and calls such plain functions that its constants take no time either.
[[nodiscard]] bool is_plain_query(std::string_view sql);

}  // namespace dlog::schema
