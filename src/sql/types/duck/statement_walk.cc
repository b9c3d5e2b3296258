#include "duck/statement_walk.h"

#include <optional>
#include <utility>

#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/expression/subquery_expression.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/recursive_cte_node.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/query_node/set_operation_node.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/showref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

namespace dlog::duck {

using duckdb::StatementType;
using duckdb::TableReferenceType;

void StatementWalk::visit(duckdb::SQLStatement& statement) {
    switch (statement.type) {
        case StatementType::SELECT_STATEMENT:
            return visit(*statement.Cast<duckdb::SelectStatement>().node);
        case StatementType::CREATE_STATEMENT:
            return visit_created(*statement.Cast<duckdb::CreateStatement>().info);
        case StatementType::EXPLAIN_STATEMENT:
            return visit(*statement.Cast<duckdb::ExplainStatement>().stmt);
        case StatementType::PREPARE_STATEMENT:
            return visit(*statement.Cast<duckdb::PrepareStatement>().statement);
        default:
            return visit_change(statement);
    }
}

void StatementWalk::visit_created(duckdb::CreateInfo& info) {
    if (info.type == duckdb::CatalogType::TABLE_ENTRY)
        if (const auto& query = info.Cast<duckdb::CreateTableInfo>().query) visit(*query->node);
    if (info.type == duckdb::CatalogType::VIEW_ENTRY)
        if (const auto& query = info.Cast<duckdb::CreateViewInfo>().query) visit(*query->node);
}

void StatementWalk::visit_change(duckdb::SQLStatement& statement) {
    if (statement.type == StatementType::INSERT_STATEMENT) {
        auto& insert = statement.Cast<duckdb::InsertStatement>();
        visit(insert.cte_map);
        if (insert.select_statement) visit(*insert.select_statement->node);
        if (insert.on_conflict_info) {
            visit(insert.on_conflict_info->condition);
            visit(insert.on_conflict_info->set_info.get());
        }
        visit(insert.returning_list);
    } else if (statement.type == StatementType::UPDATE_STATEMENT) {
        auto& update = statement.Cast<duckdb::UpdateStatement>();
        visit(update.cte_map);
        visit(update.from_table);
        visit(update.set_info.get());
        visit(update.returning_list);
    } else if (statement.type == StatementType::DELETE_STATEMENT) {
        auto& remove = statement.Cast<duckdb::DeleteStatement>();
        visit(remove.cte_map);
        for (TablePtr& table : remove.using_clauses) visit(table);
        visit(remove.condition);
        visit(remove.returning_list);
    } else if (statement.type == StatementType::MERGE_INTO_STATEMENT) {
        auto& merge = statement.Cast<duckdb::MergeIntoStatement>();
        visit(merge.cte_map);
        visit(merge.source);
        visit(merge.join_condition);
        for (auto& [when, actions] : merge.actions)
            for (auto& action : actions) {
                visit(action->condition);
                visit(action->update_info.get());
                visit(action->expressions);
            }
        visit(merge.returning_list);
    }
}

void StatementWalk::visit(duckdb::QueryNode& query) {
    // The names of a WITH are visible only within its query.
    std::optional<duckdb::case_insensitive_set_t> outer_names;
    if (!query.cte_map.map.empty()) outer_names = with_names_;
    visit(query.cte_map);
    if (query.type == duckdb::QueryNodeType::SELECT_NODE) {
        auto& select = query.Cast<duckdb::SelectNode>();
        visit(select.from_table);
        visit(select.select_list);
        visit(select.where_clause);
        visit(select.groups.group_expressions);
        visit(select.having);
        visit(select.qualify);
        if (at_select) at_select(select);
    } else if (query.type == duckdb::QueryNodeType::SET_OPERATION_NODE) {
        for (const auto& part : query.Cast<duckdb::SetOperationNode>().children) visit(*part);
    } else if (query.type == duckdb::QueryNodeType::RECURSIVE_CTE_NODE) {
        visit(*query.Cast<duckdb::RecursiveCTENode>().left);
        visit(*query.Cast<duckdb::RecursiveCTENode>().right);
    }
    duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
        query, [this](ExpressionPtr& expression) { visit(expression); });
    if (outer_names) with_names_ = *std::move(outer_names);
}

void StatementWalk::visit(duckdb::CommonTableExpressionMap& with) {
    for (const auto& [name, table] : with.map) {
        // Only a recursive CTE can refer to itself.
        if (table->query->node->type == duckdb::QueryNodeType::RECURSIVE_CTE_NODE)
            with_names_.insert(name);
        visit(*table->query->node);
        with_names_.insert(name);
    }
}

void StatementWalk::visit(TablePtr& table) {
    if (!table) return;
    if (table->type == TableReferenceType::JOIN) {
        auto& join = table->Cast<duckdb::JoinRef>();
        visit(join.left);
        visit(join.right);
        visit(join.condition);
    } else if (table->type == TableReferenceType::SUBQUERY) {
        visit(*table->Cast<duckdb::SubqueryRef>().subquery->node);
    } else if (table->type == TableReferenceType::TABLE_FUNCTION) {
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            *table->Cast<duckdb::TableFunctionRef>().function,
            [this](ExpressionPtr& argument) { visit(argument); });
    } else if (table->type == TableReferenceType::EXPRESSION_LIST) {
        for (auto& row : table->Cast<duckdb::ExpressionListRef>().values) visit(row);
    } else if (table->type == TableReferenceType::PIVOT) {
        visit_pivot(table->Cast<duckdb::PivotRef>());
    } else if (table->type == TableReferenceType::BASE_TABLE) {
        if (const auto& at = table->Cast<duckdb::BaseTableRef>().at_clause)
            visit(at->ExpressionMutable());
    } else if (table->type == TableReferenceType::SHOW_REF) {
        if (const auto& query = table->Cast<duckdb::ShowRef>().query) visit(*query);
    }
    if (at_table) at_table(table);
}

void StatementWalk::visit_pivot(duckdb::PivotRef& pivot) {
    visit(pivot.source);
    visit(pivot.aggregates);
    for (duckdb::PivotColumn& column : pivot.pivots) {
        visit(column.pivot_expressions);
        for (duckdb::PivotColumnEntry& entry : column.entries) visit(entry.expr);
        if (column.subquery) visit(*column.subquery);
    }
}

void StatementWalk::visit(duckdb::UpdateSetInfo* assigned) {
    if (assigned == nullptr) return;
    visit(assigned->expressions);
    visit(assigned->condition);
}

void StatementWalk::visit(duckdb::vector<ExpressionPtr>& expressions) {
    for (ExpressionPtr& expression : expressions) visit(expression);
}

void StatementWalk::visit(ExpressionPtr& expression) {
    if (!expression) return;
    if (expression->GetExpressionClass() == duckdb::ExpressionClass::SUBQUERY)
        visit(*expression->Cast<duckdb::SubqueryExpression>().subquery->node);
    duckdb::ParsedExpressionIterator::EnumerateChildren(
        *expression, [this](ExpressionPtr& child) { visit(child); });
    if (at_expression) at_expression(expression);
}

const std::string* StatementWalk::with_query_of(const duckdb::BaseTableRef& table) const {
    const auto found = with_names_.find(table.table_name);
    return table.schema_name.empty() && found != with_names_.end() ? &*found : nullptr;
}

}  // namespace dlog::duck
