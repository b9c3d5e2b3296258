/// Helpers that build parse trees from parts of other parse trees.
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

/// Parses an internal SQL expression, and replaces `$1`, `$2`, ... with copies of `parts`.
ExpressionTree expression_of(const std::string& sql,
                             std::initializer_list<const duckdb::ParsedExpression*> parts = {});
/// Parses an internal SELECT. If `from` is given, it replaces the FROM clause.
SelectTree select_of(const std::string& sql, duckdb::unique_ptr<duckdb::TableRef> from = nullptr);
duckdb::unique_ptr<duckdb::SelectStatement> statement_of(QueryTree query);
SelectTree copy_of(const duckdb::SelectNode& select);
/// Returns a copy without the alias.
ExpressionTree copy_of(const duckdb::ParsedExpression& expression);
ExpressionTree column_named(const std::string& table, const std::string& column);

template <class... Arguments>
ExpressionTree call_of(const char* name, Arguments... arguments) {
    ExpressionTrees children;
    (children.push_back(std::move(arguments)), ...);
    return duckdb::make_uniq<duckdb::FunctionExpression>(name, std::move(children));
}

/// Returns `prefix0`, `prefix1` and so on.
duckdb::vector<std::string> numbered_names(const std::string& prefix, std::size_t count);
duckdb::unique_ptr<duckdb::TableRef> as_table(QueryTree query, const std::string& alias,
                                              duckdb::vector<std::string> columns = {});
/// `rows` must outlive the statement.
duckdb::unique_ptr<duckdb::TableRef> as_table(duckdb::ColumnDataCollection& rows,
                                              const std::string& alias,
                                              duckdb::vector<std::string> columns);
/// Returns the UNION ALL of the queries. There must be at least one.
QueryTree union_of(std::vector<SelectTree> queries);

/// Joins `right` to the existing FROM clause of the SELECT.
void add_join(duckdb::SelectNode& select, duckdb::unique_ptr<duckdb::TableRef> right,
              duckdb::JoinRefType kind, duckdb::JoinType type, ExpressionTree condition);
/// Sets `conditions` to `conditions AND condition`. `conditions` may be null.
void add_condition(ExpressionTree& conditions, ExpressionTree condition);

/// Calls `replace` on the expression. A non-null result replaces it; otherwise the function
/// recurses into its children. Subqueries are not visited.
void replace_parts(ExpressionTree& expression,
                   const std::function<ExpressionTree(const duckdb::ParsedExpression&)>& replace);
/// Returns whether `is_it` holds for the expression or a subexpression, ignoring subqueries.
bool has_part(const duckdb::ParsedExpression& expression,
              const std::function<bool(const duckdb::ParsedExpression&)>& is_it);
/// Like `Equals`, but treats `t.a` and `a` as equal.
bool is_same_value(const duckdb::ParsedExpression& one, const duckdb::ParsedExpression& other);

inline bool is_constant(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == duckdb::ExpressionClass::CONSTANT;
}

}  // namespace dlog::duck
