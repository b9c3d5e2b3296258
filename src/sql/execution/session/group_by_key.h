/// A query that groups by a table's PRIMARY KEY may also select the table's other columns
/// (PostgreSQL 15 §7.2.3). Django and Rails generate such queries, and DuckDB rejects them.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// If `error` reports a column missing from GROUP BY, adds the columns that are functionally
/// dependent on the grouped keys. This splits no group. Returns true if it added a column.
bool complete_groups(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                     const duckdb::ErrorData& error);

}  // namespace dlog::duck
