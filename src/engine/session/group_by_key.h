/// A query that groups by a table's PRIMARY KEY may show the table's other columns too
/// (PostgreSQL 15 §7.2.3). Django and Rails write their aggregates so, and DuckDB refuses them.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// If `error` says that a column is missing in GROUP BY, adds the columns that the keys there
/// determine. That splits no group. Returns true if it has added one.
bool complete_groups(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                     const duckdb::ErrorData& error);

}  // namespace dlog::duck
