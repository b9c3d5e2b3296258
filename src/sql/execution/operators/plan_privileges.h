/// Privilege checks on a bound plan: a statement may use only the log and its session's own
/// objects.
#pragma once

#include <string>

#include <duckdb/planner/planner_extension.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws if the statement modifies system catalog entries or accesses the engine's internal
/// databases. Call this before the engine adds its own scans to the plan.
void check_plan(duckdb::PlannerExtensionInput& input, const duckdb::BoundStatement& statement);

}  // namespace dlog::duck
