/// Set-returning functions, wherever PostgreSQL allows them (PostgreSQL 15 §7.2.1.4, §38.5.9). They
/// are implemented as functions that return lists, which `unnest` expands to rows.
#pragma once

#include <cstdint>
#include <string_view>

#include <duckdb/parser/query_node/select_node.hpp>

#include "translate/postgres_calls.h"

namespace dlog::duck {

/// Makes generate_series() return INTEGER for INTEGER arguments. Needs a transaction.
void add_integer_series(duckdb::ClientContext& context);

/// The context of an expression. A set expands to rows only in the select list. It is an error
/// where a single value is needed: in CASE, COALESCE, VALUES and a window. Elsewhere,
/// generate_series() returns a list and regexp_matches() a boolean, as in DuckDB. In a filter, NULL
/// has the same effect as FALSE.
enum class Place : std::uint8_t { kOutput, kFilter, kSingleValue, kElsewhere };

/// Returns the context for the children of an expression.
Place child_context(const duckdb::ParsedExpression& expression, Place place);

/// Wraps a call of a set-returning function in `unnest`. Returns false for any other expression.
/// `text` is the user's statement.
bool unnest_set_function(ParsedPtr& expression, Place place, std::string_view text);

/// With ORDER BY, PostgreSQL expands the sets in the outputs after DISTINCT ON, unless one is a
/// sort key. DuckDB expands them first, so this throws 0A000. Call it after `unnest_set_function`.
void check_distinct_sets(duckdb::SelectNode& select);

/// Translates a function in FROM. In `FROM generate_series(1, 3) AS i`, the column is also named
/// `i`. Returns true if the column is named `value` and the table alias should refer to it.
bool translate_table_function(duckdb::unique_ptr<duckdb::TableRef>& table, std::string_view text);

}  // namespace dlog::duck
