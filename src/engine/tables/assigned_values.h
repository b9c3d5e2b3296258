/// Applies the length or precision of a column in the plan of a write. The writers of topics do
/// that too (`fit_columns`), but temporary tables have none, and ON CONFLICT compares keys earlier.
#pragma once

#include "duck/duckdb.h"
#include "operators/upserts.h"

namespace dlog::duck {

/// Must run before `handle_repeated_keys`.
void fit_assigned_values(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                         const ConflictClause& clause);

}  // namespace dlog::duck
