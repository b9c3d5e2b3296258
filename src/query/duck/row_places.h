/// `ctid`, by which `postgres_fdw` finds the rows again that it changes one by one.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Writes an expression of `_offset` for each `ctid` of a statement that reads only tables with a
/// PRIMARY KEY, unless one of them has a column of that name. Needs a transaction.
void write_row_places(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Whether the expression is a column called `ctid`.
bool is_row_place(const duckdb::ParsedExpression& expression);

}  // namespace dlog::duck
