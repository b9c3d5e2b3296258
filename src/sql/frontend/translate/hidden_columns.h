/// DuckDB prefers a subquery's output alias to a column of an outer query, whereas PostgreSQL does
/// not see the alias at all. If a table's columns are unknown to `scopes`, only the binder can tell
/// whether a name has both meanings.
#pragma once

#include <string>

#include <duckdb/parser/query_node/select_node.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds a condition that is always true, but whose binding fails with 42702 if an alias hides an
/// outer column `name` from `select`.
void expect_no_hidden_column(duckdb::SelectNode& select, const std::string& name);

/// Does the same for a parameter of a SQL function, in each query of the body that has the name.
void expect_no_hidden_parameter(duckdb::SQLStatement& body, const std::string& name);

/// Registers the function that such a condition calls.
void add_hidden_column_check(duckdb::ClientContext& context);

/// DuckDB's parser moves the sort keys of ARRAY(SELECT ...) to the outputs.
bool is_array_sort_key(const duckdb::ParsedExpression& output);

}  // namespace dlog::duck
