/// PostgreSQL's rules for NULL in rows and arrays that need a bound plan.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rewrites the plan so that:
/// - IS [NOT] NULL of a row tests all its fields (PostgreSQL 15 §9.2). A named STRUCT that is not a
///   whole-row reference remains a single value.
/// - A whole-row reference to the unmatched side of an outer join is NULL.
/// - ANY and ALL of a NULL array are NULL (§9.24.3).
void correct_nested_nulls(duckdb::Binder& binder, duckdb::LogicalOperator& plan);

/// Whether the expression is the name of a table, used as a value.
bool is_whole_row(duckdb::Expression& expression);

}  // namespace dlog::duck
