#include "duck/plan_expressions.h"

#include <algorithm>
#include <utility>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/expression/list.hpp>

namespace dlog::duck {

using duckdb::ExpressionClass;

constexpr std::string_view kBuiltinPrefix = "pg:";

std::string builtin_name(std::string_view name) {
    return std::string(kBuiltinPrefix).append(name);
}

std::string_view plain_name(std::string_view name) {
    return name.starts_with(kBuiltinPrefix) ? name.substr(kBuiltinPrefix.size()) : name;
}

BoundPtr bind_function(duckdb::ClientContext& context, const std::string& name,
                       BoundArguments arguments) {
    duckdb::ErrorData error;
    const bool is_operator = !duckdb::StringUtil::CharacterIsAlpha(name[0]);
    auto bound = duckdb::FunctionBinder(context).BindScalarFunction(
        DEFAULT_SCHEMA, name, std::move(arguments), error, is_operator);
    if (!bound) error.Throw();
    return bound;
}

bool is_written_cast(const duckdb::Expression& expression) {
    // A cast of the binder has the position of its operand, or none.
    return expression.GetExpressionClass() == duckdb::ExpressionClass::BOUND_CAST &&
           expression.GetQueryLocation().IsValid() &&
           expression.GetQueryLocation() !=
               expression.Cast<duckdb::BoundCastExpression>().child->GetQueryLocation();
}

void cast_argument(BoundPtr& argument, const duckdb::LogicalType& type) {
    argument = duckdb::BoundCastExpression::AddDefaultCastToType(std::move(argument), type);
}

void refer_to_chunk(BoundPtr& expression) {
    duckdb::ExpressionIterator::EnumerateExpression(expression, [](BoundPtr& part) {
        if (part->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return;
        part = duckdb::make_uniq<duckdb::BoundReferenceExpression>(
            part->return_type, part->Cast<duckdb::BoundColumnRefExpression>().binding.column_index);
    });
}

BoundArguments* call_arguments(duckdb::Expression& expression, const char* name) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return nullptr;
    auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
    return call.function.name == name ? &call.children : nullptr;
}

const duckdb::BoundColumnRefExpression* generated_column(duckdb::Expression& field) {
    static const std::string pad = builtin_name(kPadFunction);
    if (const BoundArguments* const padded = call_arguments(field, pad.c_str()))
        return generated_column(*padded->front());
    const bool is_generated = field.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF &&
                              !field.GetQueryLocation().IsValid();
    return is_generated ? &field.Cast<duckdb::BoundColumnRefExpression>() : nullptr;
}

BoundArguments* whole_row_columns(duckdb::Expression& expression) {
    BoundArguments* const columns = call_arguments(expression, "struct_pack");
    const auto is_generated = [](const BoundPtr& field) {
        return generated_column(*field) != nullptr;
    };
    return columns != nullptr && std::ranges::all_of(*columns, is_generated) ? columns : nullptr;
}

BoundPtr* unnested_list(const duckdb::LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_PROJECTION || plan.expressions.size() != 1 ||
        plan.expressions[0]->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF)
        return nullptr;
    const duckdb::LogicalOperator& unnest = *plan.children.at(0);
    if (unnest.type != Operator::LOGICAL_UNNEST || unnest.expressions.size() != 1 ||
        unnest.children.at(0)->type != Operator::LOGICAL_DUMMY_SCAN ||
        plan.expressions[0]->Cast<duckdb::BoundColumnRefExpression>().depth > 0)
        return nullptr;
    return &unnest.expressions[0]->Cast<duckdb::BoundUnnestExpression>().child;
}

}  // namespace dlog::duck
