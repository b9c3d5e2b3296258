/// SELECT ... FOR UPDATE and the other locking clauses: locks the rows that a query returns. DuckDB
/// has no such clause, so `mark_lock_clauses` adds each to its SELECT as a call. The two steps
/// below carry these to the plan.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Replaces those calls by sort keys that carry the offsets and keys of the rows to lock. Unlike
/// columns, sort keys do not change a query's output. Throws if a clause is not allowed. `unlocked`
/// gets the tables that need row ids before their rows can be locked.
void read_row_locks(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                    std::vector<std::string>& unlocked);

/// If the operator is a sort on those keys, or a LIMIT over such a sort, replaces the keys by a
/// filter that locks the rows. The filter is above the LIMIT, except for SKIP LOCKED. Call this for
/// each operator, top-down; `above` are its ancestors, from the root.
void place_row_locks(duckdb::ClientContext& context,
                     duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
                     std::span<duckdb::LogicalOperator* const> above);

void add_lock_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
