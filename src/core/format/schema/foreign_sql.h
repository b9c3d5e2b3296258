/// Safety checks for untrusted SQL. One user writes the SQL in a topic's settings, and other users
/// run, describe and dump it. These functions check it before it reaches a parser.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

/// Returns the SQL with comments and trailing semicolons replaced by spaces. Returns nothing if it
/// could terminate an enclosing statement or parenthesis, in DLog or in psql.
[[nodiscard]] std::optional<std::string> self_contained(std::string_view sql);

/// Returns false if the parse tree would be huge: the parser copies the operand of `CASE x WHEN`
/// for each WHEN, and cannot be interrupted.
[[nodiscard]] bool is_quick_to_parse(std::string_view sql);

/// Returns true if the query is short and shallow enough that parsing it is cheap.
[[nodiscard]] bool is_small_query(std::string_view sql);
/// Returns true if the query is small and calls only functions that are cheap to constant-fold.
[[nodiscard]] bool is_plain_query(std::string_view sql);

/// Returns the names in the FROM clauses of a query. Some may be those of its own subqueries.
[[nodiscard]] std::vector<std::string> relations_in(std::string_view query);

}  // namespace dlog::schema
