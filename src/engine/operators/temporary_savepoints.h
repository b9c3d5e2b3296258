/// Lets temporary tables go back to a savepoint, which DuckDB cannot do for its own tables.
///
/// Before the first change after a savepoint, the tables that the transaction has changed until
/// then are copied. To go back, DuckDB undoes all that the transaction has done to temporary
/// entries, and the copies take the place of their tables.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// To be called for each operator of a plan, before the plan runs.
void note_temporary_change(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
