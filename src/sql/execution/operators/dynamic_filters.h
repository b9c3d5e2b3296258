/// Works around DuckDB's dynamic filters, which joins and ORDER BY ... LIMIT push down to scans at
/// run time.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers an optimizer pass that removes the dynamic filters that would change a query's result.
void register_dynamic_filters(duckdb::DBConfig& config);

}  // namespace dlog::duck
