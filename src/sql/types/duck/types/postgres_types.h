/// PostgreSQL types and casts that DuckDB lacks. Network address, geometric and range types are
/// stored as aliased VARCHAR. A cast validates and normalizes them, so equal values have equal
/// text.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers these types, the range constructor functions, and the cast of `'{1,2}'` to a list.
void add_postgres_types(duckdb::DatabaseInstance& database);

/// Lets time types accept a precision, as in `time(6)`, in one DuckDB catalog. The types still
/// store microseconds.
void allow_time_precisions(duckdb::ClientContext& context, const std::string& catalog);

}  // namespace dlog::duck
