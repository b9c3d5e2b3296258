#include "types/json_comparisons.h"

#include <string>

#include <duckdb/planner/collation_binding.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "types/jsonb_type.h"

namespace dlog::duck {
namespace {

constexpr const char* kJsonCastHint =
    "Cast the JSON value to the type that it holds, as in (doc->>'price')::numeric.";

/// DuckDB calls this for each comparison operand, after it has cast both to a common type.
bool check_json_number(duckdb::ClientContext& /*context*/, BoundPtr& operand,
                       const duckdb::LogicalType& type, duckdb::CollationType /*wanted*/) {
    if (operand->GetExpressionClass() != duckdb::ExpressionClass::BOUND_CAST) return false;
    const duckdb::Expression& source = *operand->Cast<duckdb::BoundCastExpression>().child;
    // A cast that the binder has added takes the position of its operand in the statement.
    if (!(operand->GetQueryLocation() == source.GetQueryLocation())) return false;
    const bool is_rounded = holds_json(source.return_type) && type.IsNumeric() &&
                            type.id() != duckdb::LogicalTypeId::DOUBLE;
    // For IN (subquery), DuckDB casts the number instead, so that 4 differs from 4.0.
    const bool is_text = type.IsJSONType() && source.return_type.IsNumeric();
    if (is_rounded || is_text)
        raise(sqlstate::kUndefinedFunction, "a JSON value cannot be compared with a number",
              kJsonCastHint);
    return false;
}

bool is_order_comparison(duckdb::ExpressionType type) {
    using enum duckdb::ExpressionType;
    return type == COMPARE_LESSTHAN || type == COMPARE_LESSTHANOREQUALTO ||
           type == COMPARE_GREATERTHAN || type == COMPARE_GREATERTHANOREQUALTO ||
           type == COMPARE_BETWEEN;
}

/// Whether the expression's result depends on the order of its operands' values.
bool depends_on_order(const duckdb::Expression& expression) {
    std::string name;
    if (expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_AGGREGATE)
        name = expression.Cast<duckdb::BoundAggregateExpression>().function.name;
    if (expression.GetExpressionType() == duckdb::ExpressionType::WINDOW_AGGREGATE)
        name = expression.Cast<duckdb::BoundWindowExpression>().aggregate->name;
    if (expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_FUNCTION)
        name = expression.Cast<duckdb::BoundFunctionExpression>().function.name;
    return name == "min" || name == "max" || name == "least" || name == "greatest" ||
           is_order_comparison(expression.GetExpressionType());
}

void expect_ordered_type(const duckdb::Expression& operand) {
    if (operand.return_type.IsJSONType())
        raise(sqlstate::kUndefinedFunction, "values of type json have no order", kJsonCastHint);
}

void check_json_joins(const duckdb::LogicalOperator& plan) {
    for (const auto& child : plan.children) check_json_joins(*child);
    if (plan.type != Operator::LOGICAL_COMPARISON_JOIN) return;
    for (const auto& condition : plan.Cast<duckdb::LogicalComparisonJoin>().conditions)
        if (is_order_comparison(condition.comparison)) expect_ordered_type(*condition.left);
}

}  // namespace

void add_json_number_check(duckdb::ClientContext& context) {
    duckdb::CollationBinding::Get(context).RegisterCollation(
        duckdb::CollationCallback(check_json_number));
}

void check_json_order(duckdb::LogicalOperator& plan) {
    check_json_joins(plan);
    for_each_expression(plan, [](const BoundPtr& expression) {
        if (!depends_on_order(*expression)) return;
        // A function returns one of its operands.
        if (!is_order_comparison(expression->GetExpressionType()))
            return expect_ordered_type(*expression);
        const duckdb::Expression& comparison = *expression;
        duckdb::ExpressionIterator::EnumerateChildren(comparison, expect_ordered_type);
    });
}

}  // namespace dlog::duck
