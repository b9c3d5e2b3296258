/// Wraps the rows that an index lookup found in a plan operator, so that EXPLAIN shows the index.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

[[nodiscard]] duckdb::unique_ptr<duckdb::LogicalOperator> make_index_scan(
    duckdb::idx_t table_index, std::string table, std::string index,
    duckdb::unique_ptr<duckdb::ColumnDataCollection> rows);

/// Returns null unless `make_index_scan` has made the operator.
[[nodiscard]] const duckdb::ColumnDataCollection* rows_of_index_scan(
    const duckdb::LogicalGet& scan);

/// Statements cannot call the function. It is registered because DuckDB looks it up to copy a plan.
void add_index_scan_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
