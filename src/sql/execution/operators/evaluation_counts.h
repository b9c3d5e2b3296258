/// Evaluates subqueries for the rows for which PostgreSQL does. DuckDB evaluates one for all
/// distinct values of its outer columns, before the expression that contains it.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Runs before decorrelation. Afterwards, a correlated subquery with a volatile call runs for each
/// row, and a subquery under CASE or COALESCE only for the rows that reach it. The optimizer
/// cannot move or copy a volatile call.
void correct_evaluation_counts(duckdb::Binder& binder, duckdb::LogicalOperator& plan);

/// Registers the second half of that, which runs after decorrelation.
void register_case_guards(duckdb::DBConfig& config);

}  // namespace dlog::duck
