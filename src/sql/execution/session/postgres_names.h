/// Resolves names as PostgreSQL does, where DuckDB differs.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The tag of a table macro whose only column is named by the alias of the call.
inline constexpr const char* kColumnTakesAlias = "column_takes_alias";

/// Rewrites a statement to support:
///
/// - Schema-qualified columns, functions and tables: `public.t.c`, `pg_temp.t`. - A scalar function
///   in FROM, and `unnest` of several lists in FROM. - `= ANY (column)` in the condition of an
///   outer join. - The system columns of catalog tables, and their vector types, whose subscripts
///   start at 0. - `ctid` (`ctid.h`).
void resolve_names(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Throws 42P09 if `text` has an unquoted table name with uppercase letters, and topics exist in
/// both spellings. PostgreSQL and our DDL mean the lowercase one, but DuckDB's parser does not
/// record quoting.
void check_table_case(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                      std::string_view text);

/// Names are bound by a token scanner (statements/names/binding.h). Throws 0A000 if DuckDB's parser
/// finds a table in the bound `text` that the scanner has missed, and that would be read from
/// `public` although the search path says otherwise.
void check_tables_bound(duckdb::ClientContext& context, std::string_view text);

}  // namespace dlog::duck
