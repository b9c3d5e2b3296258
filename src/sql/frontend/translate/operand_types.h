/// Infers the types of parameters from their context, as PostgreSQL does.
#pragma once

#include <set>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// In `n + $1`, DuckDB cannot infer the type of `$1`. PostgreSQL uses the type of `n` (PostgreSQL
/// 15 §10.2). This function rewrites the expression to `n + CASE WHEN true THEN $1 ELSE n END`, and
/// returns the names of the parameters that it typed this way. A parameter inside a cast gets the
/// innermost cast's type. Parameters in `texts` default to text. Use the rewritten statement only
/// for type inference: running it could round values to the scale of `n`.
std::set<std::string> infer_parameter_types(duckdb::SQLStatement& statement,
                                            const std::set<std::string>& texts);

/// In PostgreSQL, a quoted literal takes the type of the value it is compared with. DuckDB treats
/// it as text in `(day, id) > ('2021-01-01', 5)` and `id = ANY (['5', '7'])`, so these are
/// rewritten.
void infer_literal_types(duckdb::SQLStatement& statement);

/// Returns the list in `x = ANY (list)`, or null. DuckDB's parser turns it into the subquery
/// `SELECT unnest(list)`, and expresses ALL with NOT and ANY.
duckdb::unique_ptr<duckdb::ParsedExpression>* list_of_any(duckdb::ParsedExpression& expression);
/// Replaces the string in `x = ANY ('{a,b}')` by a list of strings, which get the type of `x`.
void split_array_literal(duckdb::ParsedExpression& expression);

/// Returns the parameter in `CAST($1 AS NUMERIC)`, or null for any other expression.
const duckdb::ParsedExpression* numeric_parameter(const duckdb::ParsedExpression& expression);

/// Replaces `CAST($1 AS NUMERIC)` with `$1` for the parameters named in `decimals`. Their values
/// are already decimals with all the digits that the client sent, and NUMERIC may hold fewer.
void keep_digits(duckdb::SQLStatement& statement, const std::set<std::string>& decimals);

}  // namespace dlog::duck
