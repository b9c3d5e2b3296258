/// One call or operator of a parsed statement, and what takes its place to mean what it does in
/// PostgreSQL. `postgres_sql` walks the statement, and has translated the arguments before.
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

/// Returns null if the expression is no call, or one that names a schema of DuckDB's.
duckdb::FunctionExpression* as_postgres_call(duckdb::ParsedExpression& expression,
                                             std::string_view text);

/// `text` is the user's statement. Returns how many times as large the arguments may have become,
/// since some are copied; 0 if the expression stays as it is.
std::size_t translate_expression(ParsedPtr& expression, std::string_view text);

/// Makes a call of unnest() return the elements of all dimensions.
void translate_unnest(duckdb::FunctionExpression& call);

/// DuckDB's parser reads B'101' and X'1f' as the texts "b101" and "x1f".
void translate_bit_string(duckdb::ConstantExpression& constant, std::string_view text);

/// Throws if an expression would grow by too large a factor.
void expect_growth(std::size_t growth);

/// Whether the name is that of a function which becomes other SQL.
bool has_formula(std::string_view name);

}  // namespace dlog::duck
