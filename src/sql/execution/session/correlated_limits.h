/// DuckDB requires a constant LIMIT in a correlated subquery. A parameter is one when the statement
/// runs, but not yet when it is described.
#pragma once

#include <exception>

#include "duck/duckdb.h"

namespace dlog::duck {

/// If `thrown` is that error, returns a copy of the statement that has the same parameters and
/// columns, but no parameter in a LIMIT or OFFSET. It must not be run. Otherwise returns null.
duckdb::unique_ptr<duckdb::SQLStatement> without_parameter_limits(
    const duckdb::SQLStatement& statement, const std::exception& thrown);

}  // namespace dlog::duck
