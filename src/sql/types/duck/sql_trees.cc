#include "duck/sql_trees.h"

#include <utility>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/conjunction_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/set_operation_node.hpp>
#include <duckdb/parser/tableref/column_data_ref.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/assert.h"

namespace dlog::duck {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

ExpressionTree expression_of(const std::string& sql,
                             std::initializer_list<const ParsedExpression*> parts) {
    ExpressionTree expression = std::move(duckdb::Parser::ParseExpressionList(sql).at(0));
    replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
        if (part.GetExpressionClass() != ExpressionClass::PARAMETER) return nullptr;
        const std::size_t number = std::stoul(part.Cast<duckdb::ParameterExpression>().identifier);
        DLOG_ASSERT(number >= 1 && number <= parts.size(), number, parts.size());
        return copy_of(*parts.begin()[number - 1]);
    });
    return expression;
}

SelectTree select_of(const std::string& sql, duckdb::unique_ptr<duckdb::TableRef> from) {
    duckdb::Parser parser;
    parser.ParseQuery(sql);
    auto select = duckdb::unique_ptr_cast<duckdb::QueryNode, duckdb::SelectNode>(
        std::move(parser.statements.at(0)->Cast<duckdb::SelectStatement>().node));
    if (from) select->from_table = std::move(from);
    return select;
}

duckdb::unique_ptr<duckdb::SelectStatement> statement_of(QueryTree query) {
    auto statement = duckdb::make_uniq<duckdb::SelectStatement>();
    statement->node = std::move(query);
    return statement;
}

SelectTree copy_of(const duckdb::SelectNode& select) {
    return duckdb::unique_ptr_cast<duckdb::QueryNode, duckdb::SelectNode>(select.Copy());
}

ExpressionTree copy_of(const ParsedExpression& expression) {
    ExpressionTree copy = expression.Copy();
    copy->ClearAlias();
    return copy;
}

ExpressionTree column_named(const std::string& table, const std::string& column) {
    return duckdb::make_uniq<duckdb::ColumnRefExpression>(column, table);
}

duckdb::vector<std::string> numbered_names(const std::string& prefix, std::size_t count) {
    duckdb::vector<std::string> names;
    for (std::size_t i = 0; i < count; ++i) names.push_back(prefix + std::to_string(i));
    return names;
}

duckdb::unique_ptr<duckdb::TableRef> as_table(QueryTree query, const std::string& alias,
                                              duckdb::vector<std::string> columns) {
    auto table = duckdb::make_uniq<duckdb::SubqueryRef>(statement_of(std::move(query)), alias);
    table->column_name_alias = std::move(columns);
    return table;
}

duckdb::unique_ptr<duckdb::TableRef> as_table(duckdb::ColumnDataCollection& rows,
                                              const std::string& alias,
                                              duckdb::vector<std::string> columns) {
    auto table = duckdb::make_uniq<duckdb::ColumnDataRef>(&rows, std::move(columns));
    table->alias = alias;
    return table;
}

QueryTree union_of(std::vector<SelectTree> queries) {
    DLOG_ASSERT(!queries.empty());
    if (queries.size() == 1) return std::move(queries.front());
    auto all = duckdb::make_uniq<duckdb::SetOperationNode>();
    all->setop_type = duckdb::SetOperationType::UNION;
    all->setop_all = true;
    for (SelectTree& query : queries) all->children.push_back(std::move(query));
    return all;
}

void add_join(duckdb::SelectNode& select, duckdb::unique_ptr<duckdb::TableRef> right,
              duckdb::JoinRefType kind, duckdb::JoinType type, ExpressionTree condition) {
    auto join = duckdb::make_uniq<duckdb::JoinRef>(kind);
    join->type = type;
    join->left = std::move(select.from_table);
    join->right = std::move(right);
    join->condition = std::move(condition);
    select.from_table = std::move(join);
}

void add_condition(ExpressionTree& conditions, ExpressionTree condition) {
    if (conditions)
        condition = duckdb::make_uniq<duckdb::ConjunctionExpression>(
            duckdb::ExpressionType::CONJUNCTION_AND, std::move(conditions), std::move(condition));
    conditions = std::move(condition);
}

void replace_parts(ExpressionTree& expression,
                   const std::function<ExpressionTree(const ParsedExpression&)>& replace) {
    if (!expression) return;
    if (ExpressionTree other = replace(*expression)) {
        other->SetAlias(expression->GetAlias());
        expression = std::move(other);
        return;
    }
    duckdb::ParsedExpressionIterator::EnumerateChildren(
        *expression, [&](ExpressionTree& part) { replace_parts(part, replace); });
}

bool has_part(const ParsedExpression& expression,
              const std::function<bool(const ParsedExpression&)>& is_it) {
    bool is_found = is_it(expression);
    duckdb::ParsedExpressionIterator::EnumerateChildren(
        expression,
        [&](const ParsedExpression& part) { is_found = is_found || has_part(part, is_it); });
    return is_found;
}

bool is_same_value(const ParsedExpression& one, const ParsedExpression& other) {
    if (one.Equals(other)) return true;
    if (one.GetExpressionClass() != ExpressionClass::COLUMN_REF ||
        other.GetExpressionClass() != ExpressionClass::COLUMN_REF)
        return false;
    const auto& first = one.Cast<duckdb::ColumnRefExpression>();
    const auto& second = other.Cast<duckdb::ColumnRefExpression>();
    return first.IsQualified() != second.IsQualified() &&
           duckdb::StringUtil::CIEquals(first.GetColumnName(), second.GetColumnName());
}

}  // namespace dlog::duck
