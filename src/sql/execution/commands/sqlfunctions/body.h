/// Parses the SQL of a stored function.
#pragma once

#include <string>

#include "duck/duckdb.h"
#include "statements/routines/routine.h"

namespace dlog::duck {

/// Returns the translated query, in which each use of a parameter is `$n`. `name` is the function's
/// name without its schema. The query has no source positions. Requires a transaction; throws.
duckdb::unique_ptr<duckdb::SelectStatement> translated_body(duckdb::ClientContext& context,
                                                            const std::string& name,
                                                            const routines::Routine& routine);

/// Binds a query that sees nothing of the current statement.
duckdb::BoundStatement bind_alone(duckdb::Binder& binder, const duckdb::QueryNode& query);
/// Binds `SELECT * FROM table`.
duckdb::BoundStatement bind_table_alone(duckdb::ClientContext& context, const std::string& table);

}  // namespace dlog::duck
