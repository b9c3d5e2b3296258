/// Table functions that DuckDB's binder replaces by a query: `cypher()`, `sparql()`, `query()`, and
/// those behind stored views and SQL functions.
#pragma once

#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

/// Numbers the `rows` that replace `function` if it has WITH ORDINALITY. DuckDB would ignore the
/// clause.
[[nodiscard]] TableTree with_ordinality_of(const duckdb::TableFunctionRef& function,
                                           TableTree rows);

/// Makes all such functions support WITH ORDINALITY, and throw SQLSTATE 54001 if the statement has
/// grown excessively. Call it after they are registered. Needs a transaction.
void wrap_replaced_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
