/// The SQL functions for Snowflake ids, timestamps and leases
/// (docs/guides/models/counters-ids-and-locks.md).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Requires a transaction.
void add_coordination_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
