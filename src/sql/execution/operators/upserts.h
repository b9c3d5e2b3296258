/// INSERT ... ON CONFLICT, INSERT OR REPLACE and INSERT OR IGNORE. DuckDB plans them as a MERGE,
/// which `keyed_write.h` executes. This file finds the conflict clause and handles repeated keys.
#pragma once

#include "duck/duckdb.h"
#include "tables/transaction.h"

namespace dlog::duck {

/// Returns the conflict clause of the statement, or of the statement that it explains or executes.
ConflictClause conflict_clause_of(duckdb::ClientContext& context,
                                  const duckdb::SQLStatement& statement);

/// Makes a MERGE treat repeated keys as PostgreSQL does. DO NOTHING skips a row only if it
/// conflicts with a stored or an inserted row. DO UPDATE and MERGE fail if they affect a row twice.
/// Also makes ON CONFLICT wait for the rows that it leaves unchanged.
void handle_repeated_keys(duckdb::Binder& binder, duckdb::LogicalMergeInto& merge,
                          const ConflictClause& clause);

/// Throws SQLSTATE 21000 (cardinality_violation).
[[noreturn]] void reject_second_change(bool is_upsert);

}  // namespace dlog::duck
