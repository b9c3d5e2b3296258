/// `dlog_cached_path(offset [, partition])`, which reads a path's value from its columns.
#pragma once

#include <memory>

#include "direct/documents/path_pins.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Returns a call that yields values of `type`. The arguments are a row's offset and, if there are
/// several columns, its partition. The plan keeps the columns alive.
[[nodiscard]] BoundPtr call_cached_path(duckdb::ClientContext& context,
                                        const std::shared_ptr<const CachedPaths>& columns,
                                        const duckdb::LogicalType& type, BoundArguments arguments);

/// Statements cannot call the function. It is registered because DuckDB looks it up to copy a plan.
void add_cached_path_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
