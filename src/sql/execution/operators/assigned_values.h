/// Applies each column's length or precision in the plan of a write. Writes to topics also do this
/// later (`fit_columns`), but temporary tables do not, and ON CONFLICT compares keys earlier.
#pragma once

#include "duck/duckdb.h"
#include "operators/upserts.h"

namespace dlog::duck {

/// Must run before `handle_repeated_keys`.
void fit_assigned_values(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                         const ConflictClause& clause);

}  // namespace dlog::duck
