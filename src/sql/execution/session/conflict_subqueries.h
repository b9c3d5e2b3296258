/// Subqueries in ON CONFLICT DO UPDATE.
///
/// DuckDB turns the clause into a MERGE, which can have subqueries, but rejects each one that it
/// finds on the way. So a subquery travels inside the type of a constant, which DuckDB does not
/// visit, as the argument of a function that binds it.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Call it last before binding, because no other pass finds the subqueries afterward.
[[nodiscard]] duckdb::unique_ptr<duckdb::SQLStatement> hide_conflict_subqueries(
    duckdb::unique_ptr<duckdb::SQLStatement> statement);

void add_conflict_subquery_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
