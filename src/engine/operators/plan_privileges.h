/// The rights of a bound statement: it may use the log, and entries of the session's own.
#pragma once

#include <string>

#include <duckdb/planner/planner_extension.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws unless the statement leaves the server's own entries alone, and the databases that the
/// engine has for itself. To be called before the engine puts its scans into the plan.
void check_plan(duckdb::PlannerExtensionInput& input, const duckdb::BoundStatement& statement);

/// Whether the server itself has an entry of this name and type, such as the view `pg_class`.
bool is_of_server(duckdb::ClientContext& context, duckdb::CatalogType type,
                  const std::string& name);

}  // namespace dlog::duck
