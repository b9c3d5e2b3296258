/// DELETE of all rows of a table without a PRIMARY KEY.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Ends the plan with an operator that counts the rows and truncates the topic. Returns null unless
/// `rows` are all rows of the table, and the statement returns none of them.
duckdb::PhysicalOperator* plan_truncation(duckdb::PhysicalPlanGenerator& planner,
                                          duckdb::LogicalDelete& op,
                                          duckdb::PhysicalOperator& rows);

}  // namespace dlog::duck
