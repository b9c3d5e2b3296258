/// INSERT ... ON CONFLICT ON CONSTRAINT, which DuckDB lacks.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Replaces the placeholder of the clause (statements/parser/placeholders.h) with the columns of
/// the constraint. Throws 42704 if the table has no constraint of that name.
void resolve_conflict_constraint(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

}  // namespace dlog::duck
