#include "translate/row_comparisons.h"

#include <utility>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/filter/conjunction_filter.hpp>
#include <duckdb/planner/filter/expression_filter.hpp>

#include "base/assert.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::BoundCastExpression;
using duckdb::BoundComparisonExpression;
using duckdb::BoundFunctionExpression;
using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::StructType;

/// Returns the call if the expression is `row(...)`, possibly cast to another unnamed row type.
/// Rows with unbound parameters are skipped, because the statement is bound again when it runs.
BoundFunctionExpression* row_in(duckdb::Expression& expression) {
    const LogicalType& type = expression.return_type;
    if (type.id() != duckdb::LogicalTypeId::STRUCT || !StructType::IsUnnamed(type)) return nullptr;
    duckdb::Expression* inner = &expression;
    if (inner->GetExpressionClass() == ExpressionClass::BOUND_CAST) {
        const auto& cast = inner->Cast<BoundCastExpression>();
        if (cast.try_cast) return nullptr;
        inner = cast.child.get();
    }
    if (inner->GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return nullptr;
    auto& call = inner->Cast<BoundFunctionExpression>();
    const bool is_row =
        call.function.name == "row" && call.children.size() == StructType::GetChildCount(type);
    return is_row && !call.HasParameter() ? &call : nullptr;
}

/// Builds a row of `type` by casting each field of `row`. The fields are moved out of `row`.
BoundPtr cast_fields(duckdb::ClientContext& context, BoundFunctionExpression& row,
                     const LogicalType& type) {
    DLOG_ASSERT(row.children.size() == StructType::GetChildCount(type), row.children.size());
    duckdb::vector<BoundPtr> fields;
    for (duckdb::idx_t i = 0; i < row.children.size(); ++i)
        fields.push_back(BoundCastExpression::AddCastToType(context, std::move(row.children[i]),
                                                            StructType::GetChildType(type, i)));
    auto made = duckdb::FunctionBinder(context).BindScalarFunction(row.function, std::move(fields));
    DLOG_ASSERT(made->return_type.id() == duckdb::LogicalTypeId::STRUCT);
    return made;
}

/// DuckDB's common type for two rows may have a smaller scale than it uses for single numbers.
void compare_pairs(duckdb::ClientContext& context, BoundComparisonExpression& comparison) {
    auto* const left = row_in(*comparison.left);
    auto* const right = row_in(*comparison.right);
    if (left == nullptr || right == nullptr || left->return_type == right->return_type) return;
    auto fields = StructType::GetChildTypes(comparison.left->return_type);
    for (duckdb::idx_t i = 0; i < fields.size(); ++i) {
        LogicalType alone;
        if (fields[i].second.id() == duckdb::LogicalTypeId::DECIMAL &&
            BoundComparisonExpression::TryBindComparison(context, left->children[i]->return_type,
                                                         right->children.at(i)->return_type, alone,
                                                         comparison.GetExpressionType()))
            fields[i].second = std::move(alone);
    }
    const auto type = LogicalType::STRUCT(std::move(fields));
    comparison.left = cast_fields(context, *left, type);
    comparison.right = cast_fields(context, *right, type);
}

void split_nested_between(BoundPtr& expression) {
    duckdb::ExpressionIterator::EnumerateChildren(
        *expression, [](BoundPtr& child) { split_nested_between(child); });
    if (expression->GetExpressionClass() != ExpressionClass::BOUND_BETWEEN) return;
    auto& between = expression->Cast<duckdb::BoundBetweenExpression>();
    if (!between.input->return_type.IsNested() || between.input->IsVolatile()) return;
    expression = duckdb::make_uniq<duckdb::BoundConjunctionExpression>(
        duckdb::ExpressionType::CONJUNCTION_AND,
        duckdb::make_uniq<BoundComparisonExpression>(
            between.LowerComparisonType(), between.input->Copy(), std::move(between.lower)),
        duckdb::make_uniq<BoundComparisonExpression>(
            between.UpperComparisonType(), between.input->Copy(), std::move(between.upper)));
}

void split_nested_between(duckdb::TableFilter& filter) {
    if (filter.filter_type == duckdb::TableFilterType::EXPRESSION_FILTER)
        split_nested_between(filter.Cast<duckdb::ExpressionFilter>().expr);
    if (filter.filter_type != duckdb::TableFilterType::CONJUNCTION_AND) return;
    for (auto& part : filter.Cast<duckdb::ConjunctionAndFilter>().child_filters)
        split_nested_between(*part);
}

void split_nested_bounds(duckdb::OptimizerExtensionInput& input,
                         duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    for (auto& child : plan->children) split_nested_bounds(input, child);
    duckdb::LogicalOperatorVisitor::EnumerateExpressions(
        *plan, [](BoundPtr* expression) { split_nested_between(*expression); });
    if (plan->type != Operator::LOGICAL_GET) return;
    for (auto& [column, filter] : plan->Cast<duckdb::LogicalGet>().table_filters.filters)
        split_nested_between(*filter);
}

}  // namespace

void register_nested_bounds(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = split_nested_bounds;
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

void cast_row_fields(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [&](BoundPtr& expression) {
        if (expression->GetExpressionClass() == ExpressionClass::BOUND_COMPARISON)
            return compare_pairs(context, expression->Cast<BoundComparisonExpression>());
        // Rows are also compared in IN, in joins, and as fields of other rows.
        if (expression->GetExpressionClass() != ExpressionClass::BOUND_CAST) return;
        if (auto* const row = row_in(*expression)) {
            auto made = cast_fields(context, *row, expression->return_type);
            made->SetAlias(expression->GetAlias());
            expression = std::move(made);
        }
    });
}

}  // namespace dlog::duck
