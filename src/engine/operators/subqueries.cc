#include "operators/subqueries.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_unnest_expression.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_unnest.hpp>

#include "duck/plan_expressions.h"
#include "types/sort_key.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
/// The joins whose subqueries contain an operator, outermost first.
using DependentJoins = std::vector<duckdb::LogicalDependentJoin*>;

/// Appends a column with the text of `column` to `rows`, and returns its binding.
duckdb::ColumnBinding append_text_column(duckdb::Binder& binder,
                                         duckdb::unique_ptr<duckdb::LogicalOperator>& rows,
                                         const duckdb::CorrelatedColumnInfo& column) {
    BoundArguments text;
    text.push_back(duckdb::BoundCastExpression::AddDefaultCastToType(
        duckdb::make_uniq<duckdb::BoundColumnRefExpression>(column.type, column.binding),
        LogicalType::VARCHAR));
    // Unlike a projection, UNNEST keeps the bindings of its input.
    auto element = duckdb::make_uniq<duckdb::BoundUnnestExpression>(LogicalType::VARCHAR);
    element->child = bind_function(binder.context, "list_value", std::move(text));
    const duckdb::idx_t table_index = binder.GenerateTableIndex();
    auto unnest = duckdb::make_uniq<duckdb::LogicalUnnest>(table_index);
    unnest->expressions.push_back(std::move(element));
    unnest->AddChild(std::move(rows));
    rows = std::move(unnest);
    return {table_index, 0};
}

/// DuckDB evaluates a subquery once for all outer rows with equal correlated values, although a
/// date plus `1 mon` differs from that date plus `30 days`. So the innermost of `joins` is also
/// correlated with the text of such values, which the joins around it have to pass on.
void correlate_by_text(duckdb::Binder& binder, const DependentJoins& joins) {
    if (!joins.back()->perform_delim) return;  // The subquery is evaluated for each row.
    const duckdb::CorrelatedColumns columns = joins.back()->correlated_columns;
    for (const duckdb::CorrelatedColumnInfo& column : columns) {
        if (!has_inexact_equality(column.type)) continue;
        auto join = std::ranges::find_if(joins, [&](duckdb::LogicalDependentJoin* each) {
            return std::ranges::count(each->children[0]->GetColumnBindings(), column.binding) > 0;
        });
        if (join == joins.end()) continue;
        const auto text = append_text_column(binder, (*join)->children[0], column);
        for (; join != joins.end(); ++join)
            (*join)->correlated_columns.AddColumnToBack(
                {text, LogicalType::VARCHAR, column.name, column.depth});
    }
}

/// DuckDB's nested-loop mark join cannot compare intervals.
void compare_interval_keys(duckdb::ClientContext& context, duckdb::LogicalComparisonJoin& join) {
    if (join.join_type != duckdb::JoinType::MARK) return;
    for (duckdb::JoinCondition& condition : join.conditions) {
        if (condition.comparison == duckdb::ExpressionType::COMPARE_EQUAL ||
            condition.left->return_type != LogicalType::INTERVAL)
            continue;
        condition.left = bind_sort_key(context, std::move(condition.left));
        condition.right = bind_sort_key(context, std::move(condition.right));
    }
}

void visit_subqueries(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                      DependentJoins& joins) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // corrected when it was bound
    if (plan.type == Operator::LOGICAL_COMPARISON_JOIN)
        compare_interval_keys(binder.context, plan.Cast<duckdb::LogicalComparisonJoin>());
    if (plan.type != Operator::LOGICAL_DEPENDENT_JOIN) {
        for (const auto& child : plan.children) visit_subqueries(binder, *child, joins);
        return;
    }
    visit_subqueries(binder, *plan.children[0], joins);
    joins.push_back(&plan.Cast<duckdb::LogicalDependentJoin>());
    correlate_by_text(binder, joins);
    visit_subqueries(binder, *plan.children[1], joins);
    joins.pop_back();
}

}  // namespace

void correct_subqueries(duckdb::Binder& binder, duckdb::LogicalOperator& plan) {
    DependentJoins joins;
    visit_subqueries(binder, plan, joins);
}

}  // namespace dlog::duck
