#include "operators/subqueries.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_aggregate.hpp>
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

/// Makes each reference to `column` in `plan` return 0 instead of NULL.
void read_null_as_zero(duckdb::LogicalOperator& plan, duckdb::ColumnBinding column) {
    std::vector<BoundPtr*> references;
    for_each_expression(plan, [&](BoundPtr& part) {
        if (part->GetExpressionClass() == duckdb::ExpressionClass::BOUND_COLUMN_REF &&
            part->Cast<duckdb::BoundColumnRefExpression>().binding == column)
            references.push_back(&part);
    });
    for (BoundPtr* const reference : references) {
        const LogicalType type = (*reference)->return_type;
        auto coalesce = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
            duckdb::ExpressionType::OPERATOR_COALESCE, type);
        coalesce->children.push_back(std::move(*reference));
        coalesce->children.push_back(
            duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::Numeric(type, 0)));
        *reference = std::move(coalesce);
    }
}

/// An aggregate without GROUP BY has a row even if its input is empty (the "COUNT bug": Ganski and
/// Wong, 1987). DuckDB always restores that row only for ANY, and its 0 only for `count`.
void keep_empty_aggregate(const duckdb::LogicalAggregate& aggregate, const DependentJoins& joins) {
    for (duckdb::LogicalDependentJoin* const join : joins) join->any_join = true;
    for (duckdb::idx_t i = 0; i < aggregate.expressions.size(); ++i) {
        const std::string_view name = plain_name(
            aggregate.expressions[i]->Cast<duckdb::BoundAggregateExpression>().function.name);
        if (name == "regr_count" || name == "approx_count_distinct" || name == "entropy")
            read_null_as_zero(*joins.back()->children[1], {aggregate.aggregate_index, i});
    }
}

void visit_subqueries(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                      DependentJoins& joins) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // corrected when it was bound
    if (plan.type == Operator::LOGICAL_COMPARISON_JOIN)
        compare_interval_keys(binder.context, plan.Cast<duckdb::LogicalComparisonJoin>());
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY && !joins.empty())
        keep_empty_aggregate(plan.Cast<duckdb::LogicalAggregate>(), joins);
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
