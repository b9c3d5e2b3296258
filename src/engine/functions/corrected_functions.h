/// Overloads of DuckDB's functions and operators for times, texts and bit strings that get
/// PostgreSQL's results in place. They keep their names, which plans are analyzed by.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Within a transaction.
void correct_functions(duckdb::ClientContext& context);

/// Throws for min() and max() of `timetz` and `bit`, which DuckDB compares by their stored bytes,
/// and for string_agg() of `bytea`, which it casts to text.
void check_aggregates(duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
