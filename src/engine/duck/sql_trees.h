/// Builds parsed statements from pieces of others.
#pragma once

#include <functional>
#include <initializer_list>
#include <string>
#include <vector>

#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/query_node/select_node.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

using ExpressionTree = duckdb::unique_ptr<duckdb::ParsedExpression>;
using ExpressionTrees = duckdb::vector<ExpressionTree>;
using QueryTree = duckdb::unique_ptr<duckdb::QueryNode>;
using SelectTree = duckdb::unique_ptr<duckdb::SelectNode>;
using TableTree = duckdb::unique_ptr<duckdb::TableRef>;

/// Parses an expression of the engine's own, in which `$1` stands for a copy of the first part.
ExpressionTree expression_of(const std::string& sql,
                             std::initializer_list<const duckdb::ParsedExpression*> parts = {});
/// Parses a SELECT of the engine's own. With `from`, that is what it selects from.
SelectTree select_of(const std::string& sql, duckdb::unique_ptr<duckdb::TableRef> from = nullptr);
duckdb::unique_ptr<duckdb::SelectStatement> statement_of(QueryTree query);
SelectTree copy_of(const duckdb::SelectNode& select);
/// A copy without its alias.
ExpressionTree copy_of(const duckdb::ParsedExpression& expression);
ExpressionTree column_named(const std::string& table, const std::string& column);

template <class... Arguments>
ExpressionTree call_of(const char* name, Arguments... arguments) {
    ExpressionTrees children;
    (children.push_back(std::move(arguments)), ...);
    return duckdb::make_uniq<duckdb::FunctionExpression>(name, std::move(children));
}

/// `prefix0`, `prefix1` and so on.
duckdb::vector<std::string> numbered_names(const std::string& prefix, std::size_t count);
duckdb::unique_ptr<duckdb::TableRef> as_table(QueryTree query, const std::string& alias,
                                              duckdb::vector<std::string> columns = {});
/// `rows` outlives the statement.
duckdb::unique_ptr<duckdb::TableRef> as_table(duckdb::ColumnDataCollection& rows,
                                              const std::string& alias,
                                              duckdb::vector<std::string> columns);
/// There is at least one query.
QueryTree union_of(std::vector<SelectTree> queries);

/// Joins `right` to all that the SELECT reads.
void add_join(duckdb::SelectNode& select, duckdb::unique_ptr<duckdb::TableRef> right,
              duckdb::JoinRefType kind, duckdb::JoinType type, ExpressionTree condition);
/// `conditions AND condition`, where the first may be null.
void add_condition(ExpressionTree& conditions, ExpressionTree condition);

/// Calls `replace` for the expression, and for its parts unless it returns one to take its place.
/// It does not look into subqueries.
void replace_parts(ExpressionTree& expression,
                   const std::function<ExpressionTree(const duckdb::ParsedExpression&)>& replace);
/// Whether `is_it` is true for the expression or a part of it, outside of subqueries.
bool has_part(const duckdb::ParsedExpression& expression,
              const std::function<bool(const duckdb::ParsedExpression&)>& is_it);
/// Like `Equals`, but `t.a` is also `a`.
bool is_same_value(const duckdb::ParsedExpression& one, const duckdb::ParsedExpression& other);

inline bool is_constant(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == duckdb::ExpressionClass::CONSTANT;
}

}  // namespace dlog::duck
