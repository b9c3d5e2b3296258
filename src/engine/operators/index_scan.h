/// The rows that an index has found, as an operator of a plan by which EXPLAIN names the index.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

[[nodiscard]] duckdb::unique_ptr<duckdb::LogicalOperator> make_index_scan(
    duckdb::idx_t table_index, std::string table, std::string index,
    duckdb::unique_ptr<duckdb::ColumnDataCollection> rows);

/// No statement can call it: DuckDB looks it up when it copies plans.
void add_index_scan_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
