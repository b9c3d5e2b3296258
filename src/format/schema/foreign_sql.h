/// SQL in a topic's settings is one user's text, which others run, describe and dump. These
/// functions look at it before a parser does.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace dlog::schema {

/// Returns the text with blanks for its comments and its last semicolons. Returns nothing if it
/// could end a statement or a bracket around it, here or in psql.
[[nodiscard]] std::optional<std::string> self_contained(std::string_view sql);

/// Returns in small letters each word that may be called as a function, also within quotes and
/// comments: no lexer can find a call that is not among them. Names with Unicode escapes count as
/// the name "u&".
[[nodiscard]] std::set<std::string> called_names(std::string_view sql);

/// Whether a query is so short and flat, and calls such plain functions, that it takes no time to
/// parse it and to compute its constants.
[[nodiscard]] bool is_plain_query(std::string_view sql);

}  // namespace dlog::schema
