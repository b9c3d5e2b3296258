/// The tables and views of `pg_catalog` and `information_schema`, whose rows the room `pgcatalog`
/// has.
#pragma once

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {

/// Puts them in the place of DuckDB's own, with their types and functions. Each is made when a
/// statement first names it.
void add_pg_catalog(duckdb::DatabaseInstance& database);

/// The call of the function that scans one of them. Unlike the view of its name, it has `xmin` and
/// the other system columns. Returns null for one whose rows come from other functions.
duckdb::unique_ptr<duckdb::TableRef> scan_of(const pgcatalog::Relation& table);

}  // namespace dlog::duck
