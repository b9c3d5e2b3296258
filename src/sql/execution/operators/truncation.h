/// Executes an unconditional DELETE on a table without a PRIMARY KEY by truncating the topic.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds a sink that counts the rows and truncates the topic. Returns null unless `rows` scans the
/// whole table and the statement has no RETURNING.
duckdb::PhysicalOperator* plan_truncation(duckdb::PhysicalPlanGenerator& planner,
                                          duckdb::LogicalDelete& op,
                                          duckdb::PhysicalOperator& rows);

}  // namespace dlog::duck
