/// Types and casts that PostgreSQL has and DuckDB lacks. Addresses, shapes and ranges are texts
/// with the name of their type. A cast checks them and gives equal values the same text.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds these types, the functions that make ranges, and the cast of `'{1,2}'` to a list.
void add_postgres_types(duckdb::DatabaseInstance& database);

/// Lets the types of times have a precision in one of DuckDB's catalogs, as in `time(6)`. Their
/// values keep their microseconds.
void allow_precisions(duckdb::ClientContext& context, const std::string& catalog);

}  // namespace dlog::duck
