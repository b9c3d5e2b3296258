/// Rewrites a single call or operator in a parse tree to give it PostgreSQL's semantics.
/// `postgres_sql` walks the statement, and translates the arguments first.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

using ParsedPtr = duckdb::unique_ptr<duckdb::ParsedExpression>;
using ParsedArguments = duckdb::vector<ParsedPtr>;

template <class... Arguments>
ParsedPtr make_call(const std::string& name, Arguments... arguments) {
    ParsedArguments all;
    (all.push_back(std::move(arguments)), ...);
    return duckdb::make_uniq<duckdb::FunctionExpression>(name, std::move(all));
}

/// Returns null if the expression is not a call, or is qualified with a DuckDB schema.
duckdb::FunctionExpression* as_postgres_call(duckdb::ParsedExpression& expression,
                                             std::string_view text);

/// `text` is the user's statement. Returns the growth factor, an upper bound on how often an
/// argument was duplicated, or 0 if the expression is unchanged.
std::size_t translate_expression(ParsedPtr& expression, std::string_view text);

/// Makes a call of unnest() return the elements of all dimensions.
void translate_unnest(duckdb::FunctionExpression& call);

/// DuckDB's parser reads B'101' and X'1f' as the strings "b101" and "x1f".
void translate_bit_string(duckdb::ConstantExpression& constant, std::string_view text);

/// Throws 54001 if rewriting would grow an expression by too large a factor.
void expect_growth(std::size_t growth);

/// Returns whether calls of this function are expanded to another SQL expression.
bool has_sql_expansion(std::string_view name);

}  // namespace dlog::duck
