/// Keeps the calls of functions with side effects in subqueries.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// PostgreSQL evaluates a volatile output column of a subquery even if no outer query uses it, as
/// in `SELECT count(*) FROM (SELECT nextval('s') FROM t) AS x`. DuckDB's optimizer removes it.
/// This pass adds a filter that reads such a column and accepts every row.
void keep_side_effects(duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

}  // namespace dlog::duck
