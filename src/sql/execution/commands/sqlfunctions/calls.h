/// Expands the calls of SQL functions. When DuckDB looks a function up:
///
/// 1. Each overload is parsed, and bound on its own with the restrictions of a view.
/// 2. A body that is a plain expression becomes a macro, so it costs nothing at run time.
/// 3. Any other body becomes a macro that passes its unbound arguments to `dlog_function()`.
/// 4. That table function replaces itself by the body. Constant arguments are substituted, so that
///    indexes, ORDER BY and LIMIT work as in any query. The other arguments are computed in a
///    subquery of their own, where the body's tables are not in scope, and joined laterally.
#pragma once

#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds the functions that expansions use, and makes the log's catalog find stored functions.
void add_sql_functions(duckdb::DatabaseInstance& database);

/// A stored function cannot have such a name, unless it is in a created schema.
bool is_builtin_function(duckdb::ClientContext& context, const std::string& name);

/// Throws unless the function with this full name can be called. Requires a transaction.
void check_sql_function(duckdb::ClientContext& context, const std::string& name);

/// Call it before a statement is prepared, because a transaction can go on after a statement has
/// exceeded the limit.
void reset_expansion_limit(duckdb::ClientContext& context);

}  // namespace dlog::duck
