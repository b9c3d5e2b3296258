/// Implements ROLLBACK TO SAVEPOINT for temporary tables, which DuckDB does not support.
///
/// Before the first change after a savepoint, the tables that the transaction has modified so far
/// are copied. To roll back, DuckDB undoes all of the transaction's changes to temporary objects,
/// and the tables are then restored from the copies.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Call this for each operator of a plan, before the plan runs.
void note_temporary_change(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
