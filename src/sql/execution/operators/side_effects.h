/// Keeps the calls of functions with side effects in subqueries.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Whether it is a call whose result may differ each time, such as `random()`. DuckDB also marks
/// `error()` as volatile.
[[nodiscard]] bool is_volatile_call(const duckdb::Expression& part);
[[nodiscard]] bool has_volatile_call(duckdb::LogicalOperator& plan);

/// PostgreSQL evaluates a volatile output column of a subquery even if no outer query uses it, as
/// in `SELECT count(*) FROM (SELECT nextval('s') FROM t) AS x`. DuckDB's optimizer removes it.
/// This pass adds a filter that reads such a column and accepts every row. It also moves
/// such an output above a sort, so that `nextval` numbers the rows in their order.
void keep_side_effects(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

}  // namespace dlog::duck
