/// Executes writes to keyed tables (tables with a PRIMARY KEY).
#pragma once

#include <cstdint>
#include <vector>

#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "tables/transaction.h"

namespace dlog::duck {

enum class Action : std::uint8_t { kInsert, kUpdate, kDelete };

/// Inserts, updates or deletes one row without a plan. `row` has the table's columns, followed for
/// an existing row by the row ids with which it was read (`KeyedTable::kRowIds`).
void change_row(duckdb::ClientContext& context, KeyedTable& table, Action action,
                duckdb::DataChunk& row, std::vector<bool> is_assigned);

/// Returns the change that deletes a row, given the row ids with which it was read.
[[nodiscard]] RowChange deletion_at(LogTransaction& transaction, const contract::TopicPtr& topic,
                                    std::string key, std::int32_t partition, std::int64_t offset);

/// Inserts rows in the layout that `ddl::Database::copy_rows` describes.
void insert_copies(duckdb::ClientContext& context, KeyedTable& table,
                   duckdb::ColumnDataCollection& rows);

/// These functions return the sink of a write plan. `rows` produces the rows to change.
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
