/// Hash joins for outer joins that have more conditions than their keys.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// DuckDB 1.5 compares all pairs of rows unless each condition of an outer join compares one side
/// with the other. Rewrites such joins if they have an equality. Runs before decorrelation.
void plan_outer_joins(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

}  // namespace dlog::duck
