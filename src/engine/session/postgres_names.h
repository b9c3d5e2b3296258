/// Names in statements as PostgreSQL finds them, where DuckDB would not.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Like `Parser::ParseQuery`. DuckDB reserves words that PostgreSQL does not, such as `at` and
/// `show`, and takes no key word for an alias without AS. If such a word stands at a syntax error,
/// it is tried as a name.
void parse_with_free_words(duckdb::Parser& parser, const std::string& text);

/// Rewrites a statement so that these work:
///
/// - A column, a function or a table with its schema: `public.t.c`, `pg_temp.t`.
/// - A function with one value in FROM, and `unnest` of several lists there.
/// - `= ANY (column)` in the condition of an outer join.
/// - The system columns of the catalog's tables, and their vectors, which count from 0.
/// - `ctid` (`ctid.h`).
void resolve_names(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Throws 42P09 if `text` has a table name with capitals and without quotes, and topics exist in
/// both spellings. PostgreSQL and our DDL mean the lowercase one, but DuckDB's parser forgets the
/// quotes.
void check_table_case(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                      std::string_view text);

}  // namespace dlog::duck
