/// INSERT ... ON CONFLICT DO UPDATE, and INSERT OR REPLACE. DuckDB makes a MERGE of them.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Whether the statement is one, or explains one.
bool is_upsert(const duckdb::SQLStatement& statement);

/// DuckDB gives the MERGE only one of several new rows with the same key. Gives it all, so that it
/// can refuse them.
void keep_all_rows(duckdb::unique_ptr<duckdb::LogicalOperator>& merge);

/// For ON CONFLICT DO NOTHING, DuckDB keeps one new row of each unique key, and takes NULL for a
/// key like any other. This keeps all rows that have a NULL in it.
void keep_null_keys(duckdb::ClientContext& context, duckdb::LogicalOperator& merge);

}  // namespace dlog::duck
