/// Emulates the `ctid` column, which `postgres_fdw` uses to identify each row that it modifies.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Replaces each `ctid` by an expression over `_offset`, if the statement reads only tables with a
/// PRIMARY KEY and none of them has a column named `ctid`. Requires an active transaction.
void rewrite_ctids(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Whether the expression is a column called `ctid`.
bool is_ctid(const duckdb::ParsedExpression& expression);

/// Returns an expression that uniquely identifies a row in its table. `offset` refers to the
/// table's `_offset`, and the partition is shifted left by `bits`. The value is negative for a row
/// that has no record yet.
[[nodiscard]] duckdb::unique_ptr<duckdb::ParsedExpression> with_partition(
    const duckdb::ColumnRefExpression& offset, int bits);

}  // namespace dlog::duck
