/// Rejects bound plans that PostgreSQL rejects, or for which it has another result.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Call it before any pass changes the plan.
void check_postgres_rules(duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
