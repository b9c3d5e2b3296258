/// `ctid`, by which `postgres_fdw` finds the rows again that it changes one by one.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Writes an expression of `_offset` for each `ctid` of a statement that reads only tables with a
/// PRIMARY KEY, unless one of them has a column of that name. Needs a transaction.
void write_row_places(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Whether the expression is a column called `ctid`.
bool is_row_place(const duckdb::ParsedExpression& expression);

/// Returns an expression that tells a row from all others of its table. `offset` names a table's
/// `_offset`; the partition stands above so many bits of it. It is negative for a row without a
/// record.
[[nodiscard]] duckdb::unique_ptr<duckdb::ParsedExpression> with_partition(
    const duckdb::ColumnRefExpression& offset, int bits);

}  // namespace dlog::duck
