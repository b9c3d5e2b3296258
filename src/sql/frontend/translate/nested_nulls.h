/// Applies PostgreSQL's NULL semantics for rows and arrays, where this needs a bound plan.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rewrites the plan so that:
/// - IS [NOT] NULL of a row tests all its fields (PostgreSQL 15 §9.2). A named STRUCT that is not a
///   whole-row reference remains a single value.
/// - A whole-row reference to the unmatched side of an outer join is NULL.
/// - ANY and ALL of a NULL array are NULL (§9.24.3).
void correct_nested_nulls(duckdb::Binder& binder, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
