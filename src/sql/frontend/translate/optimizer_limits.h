/// Chooses the passes of DuckDB's optimizer, and keeps them from enlarging a plan exponentially.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Disables each pass that is not known to be correct. Limits the inlining of CTEs, and the
/// pushdown of filters through a chain of subqueries.
void register_optimizer_limits(duckdb::DBConfig& config);

/// Registers the function that stops a pushdown. Needs a transaction.
void add_pushdown_barrier(duckdb::ClientContext& context);

}  // namespace dlog::duck
