/// Comparisons of nested values that `row_constructors` leaves to DuckDB, such as rows within rows.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Casts the fields individually, so that each pair compares as it would on its own.
///
/// DuckDB casts the whole row instead. Its optimizer then moves that cast to the constant on the
/// other side, even if this rounds the constant: `(a, b) < (1.4, 7)` becomes `(a, b) < (1, 7)`.
void cast_row_fields(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

/// DuckDB's optimizer merges two bounds into a BETWEEN, which it cannot evaluate for a nested type.
/// This extension separates them again.
void register_nested_bounds(duckdb::DBConfig& config);

}  // namespace dlog::duck
