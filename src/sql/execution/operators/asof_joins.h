/// Works around wrong results of DuckDB 1.5's ASOF JOIN. DuckDB 2.0.1 does not need this.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rewrites the conditions of each ASOF JOIN into equivalent ones that DuckDB evaluates correctly.
void register_asof_joins(duckdb::DBConfig& config);

}  // namespace dlog::duck
