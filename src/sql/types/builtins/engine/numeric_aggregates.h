/// Numeric aggregates with PostgreSQL's result types (PostgreSQL 15 §9.21).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Replaces DuckDB's overloads. The average or variance of exact numbers is a `quotient_type`, the
/// sum of SMALLINT or INTEGER is a BIGINT, which divides as an integer, and the sum of REAL is a
/// REAL.
void define_numeric_aggregates(duckdb::ClientContext& context);

/// Returns the overloads of an aggregate in the system catalog.
duckdb::vector<duckdb::AggregateFunction>& aggregates_named(duckdb::ClientContext& context,
                                                            const char* name);

}  // namespace dlog::duck
