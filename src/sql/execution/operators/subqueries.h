/// Workarounds for subqueries in DuckDB 1.5.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Keeps a correlated subquery from reusing its result for an equal but different outer value, and
/// from losing the aggregate of an empty input. Also makes inequalities with ANY and ALL work on
/// intervals. Runs before decorrelation, and raises 0A000 for what that would get wrong.
void correct_subqueries(duckdb::Binder& binder, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
