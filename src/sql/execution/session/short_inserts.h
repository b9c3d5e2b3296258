/// An INSERT without a column list, also in MERGE, may have fewer values than its table has
/// columns. As in PostgreSQL, the remaining columns get their defaults.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// If `error` is DuckDB's rejection of such an INSERT, lists the table's first columns in it and
/// returns true. Only binding reveals the number of a query's columns.
bool list_leading_columns(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                          const duckdb::ErrorData& error);

}  // namespace dlog::duck
