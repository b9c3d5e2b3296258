#include "duck/types/json_comparisons.h"

#include <string>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/planner/collation_binding.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_order.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/sort_key.h"
#include "pgtypes/types.h"

namespace dlog::duck {
namespace {

constexpr const char* kJsonCastHint =
    "Cast the JSON value to the type that it holds, as in (doc->>'price')::numeric.";

/// Returns the operand of a cast that the binder has added, or else the expression itself.
const duckdb::Expression& without_implicit_cast(const duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_CAST) return expression;
    const duckdb::Expression& source = *expression.Cast<duckdb::BoundCastExpression>().child;
    // Such a cast takes the position of its operand in the statement.
    return expression.GetQueryLocation() == source.GetQueryLocation() ? source : expression;
}

/// DuckDB calls this for each comparison operand, after it has cast both to a common type.
bool check_json_number(duckdb::ClientContext& /*context*/, BoundPtr& operand,
                       const duckdb::LogicalType& type, duckdb::CollationType /*wanted*/) {
    const duckdb::Expression& source = without_implicit_cast(*operand);
    if (&source == operand.get()) return false;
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

/// These are stored as text, whose order is not theirs.
void expect_no_range_or_shape(const duckdb::LogicalType& type) {
    const pgtypes::PgType* const kept =
        type.HasAlias() ? pgtypes::find_type(type.GetAlias()) : nullptr;
    if (kept != nullptr && kept->form >= pgtypes::Form::kShape)
        reject("values of type " + std::string(kept->name) + " cannot be ordered",
               "Cast them to text if any order will do.");
}

/// PostgreSQL compares these by area, by number of points or by numeric value, and not by text.
void expect_text_equality(const duckdb::Expression& operand) {
    for (const char* const name : {"box", "circle", "line", "path", "numrange", "nummultirange"})
        if (equal_ignoring_case(operand.return_type.GetAlias(), name))
            reject("values of type " + std::string(name) + " cannot be compared",
                   "Cast them to text to compare their spelling.");
}

bool is_equality_test(duckdb::ExpressionType type) {
    using enum duckdb::ExpressionType;
    return type == COMPARE_EQUAL || type == COMPARE_NOTEQUAL || type == COMPARE_IN ||
           type == COMPARE_NOT_IN;
}

void expect_ordered_type(const duckdb::Expression& operand) {
    expect_no_range_or_shape(operand.return_type);
    if (operand.return_type.IsJSONType())
        raise(sqlstate::kUndefinedFunction, "values of type json have no order", kJsonCastHint);
}

void sort_json_by_value(duckdb::ClientContext& context,
                        duckdb::vector<duckdb::BoundOrderByNode>& orders) {
    const auto is_json = [](const duckdb::LogicalType& type) { return type.IsJSONType(); };
    for (duckdb::BoundOrderByNode& order : orders) {
        expect_no_range_or_shape(order.expression->return_type);
        if (!duckdb::TypeVisitor::Contains(order.expression->return_type, is_json)) continue;
        const auto type = duckdb::TypeVisitor::VisitReplace(
            order.expression->return_type,
            [&](const duckdb::LogicalType& part) { return is_json(part) ? jsonb_type() : part; });
        order.expression = bind_sort_key(context, duckdb::BoundCastExpression::AddCastToType(
                                                      context, std::move(order.expression), type));
    }
}

void correct_json_sorts(duckdb::ClientContext& context, duckdb::Expression& expression) {
    if (expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_WINDOW) {
        auto& window = expression.Cast<duckdb::BoundWindowExpression>();
        sort_json_by_value(context, window.orders);
        sort_json_by_value(context, window.arg_orders);
    }
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_AGGREGATE) return;
    auto& aggregate = expression.Cast<duckdb::BoundAggregateExpression>();
    if (aggregate.order_bys) sort_json_by_value(context, aggregate.order_bys->orders);
    const std::string& name = aggregate.function.name;
    if (aggregate.children.size() > 1 && (name.starts_with("arg") || name.ends_with("_by")))
        expect_ordered_type(without_implicit_cast(*aggregate.children[1]));
}

void correct_json_operators(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    for (const auto& child : plan.children) correct_json_operators(context, *child);
    if (plan.type == Operator::LOGICAL_ORDER_BY)
        sort_json_by_value(context, plan.Cast<duckdb::LogicalOrder>().orders);
    if (plan.type == Operator::LOGICAL_DISTINCT && plan.Cast<duckdb::LogicalDistinct>().order_by)
        sort_json_by_value(context, plan.Cast<duckdb::LogicalDistinct>().order_by->orders);
    if (plan.type != Operator::LOGICAL_COMPARISON_JOIN) return;
    for (const auto& condition : plan.Cast<duckdb::LogicalComparisonJoin>().conditions) {
        if (is_order_comparison(condition.comparison)) expect_ordered_type(*condition.left);
        if (is_equality_test(condition.comparison)) expect_text_equality(*condition.left);
    }
}

}  // namespace

void add_json_number_check(duckdb::ClientContext& context) {
    duckdb::CollationBinding::Get(context).RegisterCollation(
        duckdb::CollationCallback(check_json_number));
}

void correct_json_order(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    correct_json_operators(context, plan);
    for_each_expression(plan, [&](const BoundPtr& expression) {
        correct_json_sorts(context, *expression);
        if (is_equality_test(expression->GetExpressionType()))
            duckdb::ExpressionIterator::EnumerateChildren(std::as_const(*expression),
                                                          expect_text_equality);
        if (!depends_on_order(*expression)) return;
        // A function returns one of its operands.
        if (!is_order_comparison(expression->GetExpressionType()))
            return expect_ordered_type(*expression);
        const duckdb::Expression& comparison = *expression;
        duckdb::ExpressionIterator::EnumerateChildren(comparison, expect_ordered_type);
    });
}

}  // namespace dlog::duck
