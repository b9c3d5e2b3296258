/// The types of parameters, as PostgreSQL finds them: by what stands around them.
#pragma once

#include <set>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// In `n + $1`, DuckDB does not know the type of `$1`. In PostgreSQL it is the type of `n`
/// (PostgreSQL 15 §10.2). So this function writes `n + CASE WHEN true THEN $1 ELSE n END`, and
/// returns the names of all parameters that it has given a type so. One within a cast has the
/// cast's type, whatever that value is cast to next. Those in `texts` are texts where nothing else
/// says their type. The changed statement must not run, since it may round values to the decimals
/// of `n`: it only tells the types.
std::set<std::string> give_parameters_types(duckdb::SQLStatement& statement,
                                            const std::set<std::string>& texts);

/// In PostgreSQL a quoted literal has the type of what it is compared with. DuckDB takes it for a
/// text in `(day, id) > ('2021-01-01', 5)` and in `id = ANY (['5', '7'])`, so these are rewritten.
void give_literals_types(duckdb::SQLStatement& statement);

/// Returns the list of `x = ANY (list)`, or null. DuckDB's parser has made a subquery of it:
/// `SELECT unnest(list)`. It writes ALL with NOT and ANY.
duckdb::unique_ptr<duckdb::ParsedExpression>* list_of_any(duckdb::ParsedExpression& expression);

/// The parameter in `CAST($1 AS NUMERIC)`, null for any other expression.
const duckdb::ParsedExpression* numeric_parameter(const duckdb::ParsedExpression& expression);

/// Writes `$1` for `CAST($1 AS NUMERIC)`: a parameter's value already is a decimal, with the digits
/// that the client has sent, and NUMERIC may have room for fewer of them. `decimals` names the
/// parameters with such values.
void keep_digits(duckdb::SQLStatement& statement, const std::set<std::string>& decimals);

}  // namespace dlog::duck
