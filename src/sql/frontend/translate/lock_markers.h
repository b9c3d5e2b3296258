/// Puts FOR UPDATE and the other locking clauses, which DuckDB's parser rejects, into its tree.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds a call of `parser::kLockClauseFunction` for each clause in `statement.query`, as the first
/// column of its SELECT. Throws 0A000 if the tree does not have that SELECT.
void mark_lock_clauses(duckdb::SQLStatement& statement);

}  // namespace dlog::duck
