/// Chooses names for unaliased result columns as PostgreSQL does.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Converts DuckDB's result column `names` to PostgreSQL's: `count_star()` becomes `count`, and `(a
/// + 1)` becomes `?column?`.
std::vector<std::string> column_names(const duckdb::SQLStatement& statement,
                                      const duckdb::vector<std::string>& names);

/// Returns the expression for each of the statement's `count` result columns. An entry is null if
/// the expression is unknown, as for the columns of `*`.
std::vector<const duckdb::ParsedExpression*> column_expressions(
    const duckdb::SQLStatement& statement, std::size_t count);

/// Returns the statement text starting at a cast's type name, since DuckDB's parser maps several
/// types to one name. Returns an empty string if `expression` is null or not a cast.
std::string_view cast_type_text(const duckdb::SQLStatement& statement,
                                const duckdb::ParsedExpression* expression);

/// Returns an empty string if the expression implies no column name.
std::string column_name(const duckdb::ParsedExpression& expression);

}  // namespace dlog::duck
