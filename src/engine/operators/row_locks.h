/// SELECT ... FOR UPDATE and its kin: tells the transaction's `ReadChecks` which rows a query has
/// returned. DuckDB has no such clause, so it takes three steps from the text to the plan.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Turns each locking clause into a call of a function, as the first column of its SELECT. Throws.
[[nodiscard]] std::string mark_row_locks(std::string text);

/// Replaces these calls by sort keys that have the offsets of the locked tables' rows. Unlike
/// columns, sort keys do not change what a query returns. Throws.
void read_row_locks(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// If the operator sorts by such keys, or limits rows that are sorted so, puts a filter above it
/// that locks the rows instead. To be called for each operator, from the root down.
void place_row_locks(duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

void add_lock_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
