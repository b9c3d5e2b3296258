/// SELECT ... FOR UPDATE and the other locking clauses: reports the rows that a query returns to
/// the transaction's `ReadValidation`. DuckDB has no such clause, so it is carried from SQL text to
/// plan in the three steps below.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rewrites each locking clause as a function call in the first column of its SELECT. Throws if a
/// clause is invalid.
[[nodiscard]] std::string mark_row_locks(std::string text);

/// Replaces those calls by sort keys that carry the offsets of the rows to lock. Unlike columns,
/// sort keys do not change a query's output. Throws if a clause is not allowed.
void read_row_locks(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// If the operator is a sort on those keys, or a LIMIT over such a sort, replaces the keys by a
/// filter above it that locks the rows. Call this for each operator, top-down.
void place_row_locks(duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

void add_lock_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
