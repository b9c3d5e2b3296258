/// How statements change keyed tables.
#pragma once

#include <cstdint>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

enum class Action : std::uint8_t { kInsert, kUpdate, kDelete };

/// Inserts, updates or deletes one row without a plan. `row` has the table's columns. If the row is
/// not new, the ids with which it was read stand behind them (`KeyedTable::kRowIds`).
void change_row(duckdb::ClientContext& context, KeyedTable& table, Action action,
                duckdb::DataChunk& row);

/// Inserts rows that are laid out as for `ddl::Database::copy_rows`.
void insert_copies(duckdb::ClientContext& context, KeyedTable& table,
                   duckdb::ColumnDataCollection& rows);

/// Each ends a plan whose `rows` say what to change.
duckdb::PhysicalOperator& plan_keyed_insert(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalInsert& op,
                                            duckdb::PhysicalOperator& rows);
duckdb::PhysicalOperator& plan_keyed_update(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalUpdate& op,
                                            duckdb::PhysicalOperator& rows);
duckdb::PhysicalOperator& plan_keyed_delete(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalDelete& op,
                                            duckdb::PhysicalOperator& rows);
duckdb::PhysicalOperator& plan_keyed_merge(duckdb::ClientContext& context,
                                           duckdb::PhysicalPlanGenerator& planner,
                                           duckdb::LogicalMergeInto& op,
                                           duckdb::PhysicalOperator& rows);

}  // namespace dlog::duck
