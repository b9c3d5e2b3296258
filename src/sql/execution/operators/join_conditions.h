/// Index lookups for joins. If an index has found the rows of one table, their values in a join
/// condition select the rows of the other table, as an IN list would.
#pragma once

#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/scan_conditions.h"

namespace dlog::duck {

/// Adds `side IN (values)` to the conditions, if `side` is a column of the scan that an index can
/// compare. The values have the type of `side`.
void add_join_values(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                     const duckdb::Expression& side, std::vector<duckdb::Value> values,
                     ScanConditions& conditions);

/// Adds the equalities between the scan's columns and those of the plan's index scans. `above`
/// lists the operators from the plan's root to the scan's parent.
void add_join_conditions(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                         std::span<duckdb::LogicalOperator* const> above,
                         ScanConditions& conditions);

/// Whether the last operator of `path` is an inner join in which only the right side has conditions
/// for an index. Its scans must then be replaced first, so that they can select the left rows.
[[nodiscard]] bool starts_with_right_side(duckdb::ClientContext& context,
                                          std::span<duckdb::LogicalOperator* const> path);

}  // namespace dlog::duck
