/// Dynamic filters: what joins and ORDER BY ... LIMIT tell the scans below them while a statement
/// runs.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Takes those dynamic filters out of each plan that would change its answer.
void register_dynamic_filters(duckdb::DBConfig& config);

}  // namespace dlog::duck
