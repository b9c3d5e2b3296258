#include "operators/subqueries.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_aggregate.hpp>
#include <duckdb/planner/operator/logical_cte.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_limit.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/sort_key.h"
#include "operators/added_columns.h"
#include "operators/side_effects.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
/// The joins whose subqueries contain an operator, outermost first.
using DependentJoins = std::vector<duckdb::LogicalDependentJoin*>;

constexpr std::int64_t kBigintMax = std::numeric_limits<std::int64_t>::max();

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
        const auto text = append_column(
            binder, (*join)->children[0],
            duckdb::BoundCastExpression::AddDefaultCastToType(
                duckdb::make_uniq<duckdb::BoundColumnRefExpression>(column.type, column.binding),
                LogicalType::VARCHAR));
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

/// Makes each reference to `column` in `plan` return `value` instead of NULL.
void read_null_as(std::int64_t value, duckdb::LogicalOperator& plan, duckdb::ColumnBinding column) {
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
        coalesce->children.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(
            duckdb::Value::Numeric(type, value)));
        *reference = std::move(coalesce);
    }
}

/// An aggregate without GROUP BY has a row even if its input is empty (the "COUNT bug": Ganski and
/// Wong, 1987). DuckDB always restores that row only for ANY, and its 0 only for `count`.
void keep_empty_aggregate(const duckdb::LogicalAggregate& aggregate, const DependentJoins& joins) {
    for (duckdb::LogicalDependentJoin* const join : joins) join->any_join = true;
    duckdb::LogicalOperator& subquery = *joins.back()->children[1];
    for (duckdb::idx_t i = 0; i < aggregate.expressions.size(); ++i) {
        const std::string_view name = plain_name(
            aggregate.expressions[i]->Cast<duckdb::BoundAggregateExpression>().function.name);
        if (name == "regr_count" || name == "approx_count_distinct" || name == "entropy")
            read_null_as(0, subquery, {aggregate.aggregate_index, i});
    }
    // In the empty grouping set, GROUPING() has a 1 bit for each of its at most 63 arguments.
    for (duckdb::idx_t i = 0; i < aggregate.grouping_functions.size(); ++i) {
        const std::size_t bits = std::min<std::size_t>(aggregate.grouping_functions[i].size(), 63);
        read_null_as(kBigintMax >> (63 - bits), subquery, {aggregate.groupings_index, i});
    }
    if (std::ranges::count_if(aggregate.grouping_sets, &duckdb::GroupingSet::empty) > 1)
        raise(sqlstate::kFeatureNotSupported,
              "a correlated subquery cannot have the empty grouping set more than once");
}

/// DuckDB adds a subquery's LIMIT to its OFFSET, which overflows with LIMIT ALL.
void remove_endless_limit(duckdb::LogicalLimit& limit) {
    using duckdb::LimitNodeType;
    const LimitNodeType offset_type = limit.offset_val.Type();
    if (limit.limit_val.Type() != LimitNodeType::CONSTANT_VALUE ||
        (offset_type != LimitNodeType::CONSTANT_VALUE && offset_type != LimitNodeType::UNSET))
        return;
    const auto offset = static_cast<std::int64_t>(
        offset_type == LimitNodeType::UNSET ? 0 : limit.offset_val.GetConstantValue());
    if (std::cmp_less(limit.limit_val.GetConstantValue(), kBigintMax - offset)) return;
    limit.limit_val = {};
    limit.offset_val = duckdb::BoundLimitNode::ConstantValue(offset);
}

bool reads_outer_row(duckdb::LogicalOperator& plan, const DependentJoins& joins) {
    bool is_found = false;
    for_each_expression(plan, [&](const BoundPtr& part) {
        if (part->GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF) return;
        const auto& binding = part->Cast<duckdb::BoundColumnRefExpression>().binding;
        for (const duckdb::LogicalDependentJoin* const join : joins)
            for (const duckdb::CorrelatedColumnInfo& column : join->correlated_columns)
                is_found |= column.binding == binding;
    });
    return is_found;
}

/// DuckDB mixes the rows that a correlated WITH query has for different outer rows if a further
/// subquery reads it, so that is rejected unless the reader has got a copy. Returns true if `plan`
/// reads one of the `correlated` WITH queries, and adds those that do to them.
bool reject_nested_readers(const duckdb::LogicalOperator& plan, std::set<duckdb::idx_t>& correlated,
                           bool is_nested) {
    if (plan.type == Operator::LOGICAL_CTE_REF) {
        const bool reads = correlated.contains(plan.Cast<duckdb::LogicalCTERef>().cte_index);
        if (reads && is_nested)
            raise({.sqlstate = sqlstate::kFeatureNotSupported,
                   .message = "a nested subquery cannot read a WITH query that refers to an outer "
                              "query",
                   .hint = "Give its tables other aliases than the tables between it and that "
                           "subquery have, or move the WITH clause there."});
        return reads;
    }
    const bool has_subquery =
        plan.type == Operator::LOGICAL_DEPENDENT_JOIN ||
        (plan.type == Operator::LOGICAL_COMPARISON_JOIN &&
         plan.Cast<duckdb::LogicalJoin>().join_type == duckdb::JoinType::MARK);
    bool reads = false;
    for (std::size_t i = 0; i < plan.children.size(); ++i) {
        reads |= reject_nested_readers(*plan.children[i], correlated,
                                       is_nested || (has_subquery && i == 1));
        if (reads && i == 0 && plan.type == Operator::LOGICAL_MATERIALIZED_CTE)
            correlated.insert(plan.Cast<duckdb::LogicalCTE>().table_index);
    }
    return reads;
}

/// Corrects or rejects an operator that DuckDB would decorrelate wrongly.
void correct_correlated(duckdb::LogicalOperator& plan, const DependentJoins& joins) {
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) {
        keep_empty_aggregate(plan.Cast<duckdb::LogicalAggregate>(), joins);
    } else if (plan.type == Operator::LOGICAL_LIMIT) {
        remove_endless_limit(plan.Cast<duckdb::LogicalLimit>());
    } else if (plan.type == Operator::LOGICAL_MATERIALIZED_CTE &&
               reads_outer_row(*plan.children[0], joins)) {
        if (plan.Cast<duckdb::LogicalCTE>().ctename.starts_with(kCopiedCtePrefix) &&
            has_volatile_call(*plan.children[0]))
            reject(
                "a subquery cannot read a WITH query that has both a volatile call and a "
                "reference to an outer query",
                "Move the WITH clause into that subquery.");
        std::set correlated{plan.Cast<duckdb::LogicalCTE>().table_index};
        reject_nested_readers(*plan.children[1], correlated, false);
    }
}

void visit_subqueries(duckdb::Binder& binder, duckdb::LogicalOperator& plan,
                      DependentJoins& joins) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // corrected when it was bound
    if (plan.type == Operator::LOGICAL_COMPARISON_JOIN)
        compare_interval_keys(binder.context, plan.Cast<duckdb::LogicalComparisonJoin>());
    if (!joins.empty()) correct_correlated(plan, joins);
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
