/// The tables and views of `pg_catalog` and `information_schema`. `pgcatalog` supplies their rows.
#pragma once

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {

/// Replaces DuckDB's versions, and registers their types and functions. Each relation is created
/// lazily, when a statement first refers to it.
void add_pg_catalog(duckdb::DatabaseInstance& database);

/// Returns the table function call that scans a system relation. Unlike the view of the same name,
/// it has `xmin` and the other system columns. Returns null if other functions supply the rows.
duckdb::unique_ptr<duckdb::TableRef> scan_of(const pgcatalog::Relation& table);

}  // namespace dlog::duck
