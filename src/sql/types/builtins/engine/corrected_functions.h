/// Patches DuckDB's functions and operators for times, strings and bit strings to return
/// PostgreSQL's results. They keep their names, because plan analysis depends on them.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Needs a transaction.
void correct_functions(duckdb::ClientContext& context);

/// Throws for min() and max() of `timetz` and `bit`, which DuckDB compares by their stored bytes,
/// and for string_agg() of `bytea`, which it casts to text.
void check_aggregates(duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
