/// Column types of the system catalog. `regclass` and similar types are numbers that print as
/// names. `int2vector` and `oidvector` are lists that print as `1 2`.
#pragma once

#include "duck/duckdb.h"
#include "pgcatalog/object_names.h"

namespace dlog::duck {

/// Registers these types with their casts, and the types such as `name` that are plain strings or
/// numbers here. Needs a transaction.
void add_catalog_types(duckdb::ClientContext& context);

duckdb::LogicalType object_type(pgcatalog::ObjectKind kind);
/// Returns the DuckDB type for a catalog column of this PostgreSQL type.
duckdb::LogicalType column_type(pgcatalog::Oid type);

/// If `is_required`, a NULL is stored as the type's zero value.
void set_cell(duckdb::Vector& vector, std::size_t row, const pgcatalog::Cell& cell,
              bool is_required = false);

}  // namespace dlog::duck
