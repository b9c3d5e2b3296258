/// Names of columns that a SELECT gives none, as PostgreSQL chooses them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// `names` are DuckDB's, of the columns that the statement returns: `count_star()` becomes `count`,
/// `(a + 1)` becomes `?column?`.
std::vector<std::string> column_names(const duckdb::SQLStatement& statement,
                                      const duckdb::vector<std::string>& names);

/// For each of the `count` columns that a statement returns, its expression in the statement; null
/// where that is not known, as for the columns of `*`.
std::vector<const duckdb::ParsedExpression*> column_expressions(
    const duckdb::SQLStatement& statement, std::size_t count);

/// The statement's text from the type of a cast on, since DuckDB's parser gives several types one
/// name. It is empty for any other expression, and for null.
std::string_view cast_type_text(const duckdb::SQLStatement& statement,
                                const duckdb::ParsedExpression* expression);

/// Returns an empty text if nothing in the expression names its column.
std::string column_name(const duckdb::ParsedExpression& expression);

}  // namespace dlog::duck
