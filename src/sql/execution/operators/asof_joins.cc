/// DuckDB's ASOF JOIN has these defects:
/// 1. It checks only the first condition for NULL. A new first key separates all rows with a NULL.
/// 2. It finds the end of each equality key within a sort key, which works only for non-NULL
///    strings and fixed-width values. All other keys become strings.
/// 3. It ignores a predicate (a condition that is not a comparison of the two sides) if a key is
///    nested or compared by IS NOT DISTINCT FROM. String keys are compared by `=` instead.
/// 4. It projects away columns that the predicate needs. The projection moves above the join.
/// The rewrite runs after the optimizer, which therefore still sees the plain columns.
#include "operators/asof_joins.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>

#include "duck/errors.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::BoundConstantExpression;
using duckdb::ExpressionType;
using duckdb::JoinCondition;
using duckdb::LogicalType;
using duckdb::Value;

/// Evaluates to `marker` if a NULL on this side prevents any match, and otherwise to 0.
BoundPtr null_marker(const duckdb::vector<JoinCondition>& conditions,
                     BoundPtr JoinCondition::* side, std::int8_t marker) {
    auto choice = duckdb::make_uniq<duckdb::BoundCaseExpression>(LogicalType(LogicalType::TINYINT));
    choice->else_expr = duckdb::make_uniq<BoundConstantExpression>(Value::TINYINT(0));
    for (const JoinCondition& condition : conditions) {
        if (condition.comparison == ExpressionType::COMPARE_NOT_DISTINCT_FROM) continue;
        auto is_null = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
            ExpressionType::OPERATOR_IS_NULL, LogicalType::BOOLEAN);
        is_null->children.push_back((condition.*side)->Copy());
        duckdb::BoundCaseCheck& check = choice->case_checks.emplace_back();
        check.when_expr = std::move(is_null);
        check.then_expr = duckdb::make_uniq<BoundConstantExpression>(Value::TINYINT(marker));
    }
    return choice;
}

bool needs_string_key(const JoinCondition& condition) {
    if (condition.comparison == ExpressionType::COMPARE_NOT_DISTINCT_FROM) return true;
    const LogicalType& type = condition.left->return_type;
    return condition.comparison == ExpressionType::COMPARE_EQUAL &&
           type.id() != duckdb::LogicalTypeId::VARCHAR &&
           !duckdb::TypeIsConstantSize(type.InternalType());
}

/// Returns a non-NULL string that is equal for two keys exactly if they are not distinct.
BoundPtr string_key(duckdb::ClientContext& context, BoundPtr key) {
    const auto call = [&](const char* name, auto... given) {
        duckdb::vector<BoundPtr> arguments;
        (arguments.push_back(std::move(given)), ...);
        duckdb::ErrorData error;
        auto bound = duckdb::FunctionBinder(context).BindScalarFunction(
            DEFAULT_SCHEMA, name, std::move(arguments), error);
        if (!bound) error.Throw();
        return bound;
    };
    return call("hex", call("create_sort_key", std::move(key),
                            duckdb::make_uniq<BoundConstantExpression>(Value("ASC NULLS LAST"))));
}

void rewrite_asof_keys(duckdb::ClientContext& context, duckdb::vector<JoinCondition>& conditions) {
    if (conditions.size() < 2) return;
    JoinCondition no_nulls;
    no_nulls.comparison = ExpressionType::COMPARE_EQUAL;
    no_nulls.left = null_marker(conditions, &JoinCondition::left, 1);
    no_nulls.right = null_marker(conditions, &JoinCondition::right, 2);
    for (JoinCondition& condition : conditions) {
        if (!needs_string_key(condition)) continue;
        condition.left = string_key(context, std::move(condition.left));
        condition.right = string_key(context, std::move(condition.right));
        condition.comparison = ExpressionType::COMPARE_EQUAL;
    }
    conditions.insert(conditions.begin(), std::move(no_nulls));
}

void project_above_join(duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    const auto wanted = plan->GetColumnBindings();
    plan->Cast<duckdb::LogicalComparisonJoin>().right_projection_map.clear();
    const auto all = plan->GetColumnBindings();
    // Unlike a projection, a filter keeps the bindings of its columns.
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>();
    for (const auto& column : wanted)
        filter->projection_map.push_back(
            static_cast<duckdb::idx_t>(std::ranges::find(all, column) - all.begin()));
    filter->AddChild(std::move(plan));
    plan = std::move(filter);
}

void rewrite_asof_joins(duckdb::OptimizerExtensionInput& input,
                        duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    for (auto& child : plan->children) rewrite_asof_joins(input, child);
    if (plan->type != Operator::LOGICAL_ASOF_JOIN) return;
    auto& join = plan->Cast<duckdb::LogicalComparisonJoin>();
    rewrite_asof_keys(input.context, join.conditions);
    if (!join.predicate) return;
    for (const JoinCondition& condition : join.conditions)
        if (condition.left->return_type.IsNested())
            reject("an ASOF JOIN with further predicates cannot be ordered by the type " +
                       condition.left->return_type.ToString(),
                   "Use a scalar value in the inequality.");
    project_above_join(plan);
}

}  // namespace

void register_asof_joins(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = rewrite_asof_joins;
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
