/// The SQL functions for Snowflake ids, timestamps and leases (docs/coordination.md).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Requires a transaction.
void add_coordination_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
