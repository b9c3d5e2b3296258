/// The types of the catalog's columns. `regclass` and its kin are numbers that show as names, and
/// `int2vector` and `oidvector` are lists that show as `1 2`.
#pragma once

#include "duck/duckdb.h"
#include "pgcatalog/object_names.h"

namespace dlog::duck {

/// Adds these types with their casts, and those that are plain texts or numbers here, as `name` is.
/// Needs a transaction.
void add_catalog_types(duckdb::ClientContext& context);

duckdb::LogicalType object_type(pgcatalog::ObjectKind kind);
/// The engine's type for a column of the catalog that has this one of PostgreSQL's.
duckdb::LogicalType column_type(pgcatalog::Oid type);
/// Whether clients get its values as the texts that its cast to VARCHAR makes.
bool is_shown_as_text(const duckdb::LogicalType& type);

/// A NULL gives the type's zero if `is_required`.
void set_cell(duckdb::Vector& vector, std::size_t row, const pgcatalog::Cell& cell,
              bool is_required = false);

}  // namespace dlog::duck
