/// SELECT ... FOR UPDATE and the other locking clauses: locks the rows that a query returns. DuckDB
/// has no such clause, so it is carried from SQL text to plan in the three steps below.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Rewrites each locking clause as a function call in the first column of its SELECT. Throws if a
/// clause is invalid.
[[nodiscard]] std::string mark_row_locks(std::string text);

/// Replaces those calls by sort keys that carry the offsets and keys of the rows to lock. Unlike
/// columns, sort keys do not change a query's output. Returns whether there may be a clause, and
/// throws if one is not allowed. `unlocked` gets the tables that need row ids before their rows can
/// be locked.
bool read_row_locks(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                    std::vector<std::string>& unlocked);

/// If the operator is a sort on those keys, or a LIMIT over such a sort, replaces the keys by a
/// filter that locks the rows. The filter is above the LIMIT, except for SKIP LOCKED. Call this for
/// each operator, top-down; `above` are its ancestors, from the root.
void place_row_locks(duckdb::ClientContext& context,
                     duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
                     std::span<duckdb::LogicalOperator* const> above);

void add_lock_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
