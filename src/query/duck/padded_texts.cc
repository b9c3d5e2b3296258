#include "duck/padded_texts.h"

#include <algorithm>
#include <span>
#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/lambda_functions.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>

#include "ddl/column_types.h"
#include "duck/builtin.h"
#include "duck/column_origins.h"
#include "duck/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::BoundFunctionExpression;
using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

/// These take any type and print it. All other functions take a text, which has no padding.
constexpr std::string_view kPrintingFunctions[] = {"array_to_json",
                                                   "array_to_string",
                                                   "concat",
                                                   "concat_ws",
                                                   "format",
                                                   "json_agg",
                                                   "json_build_array",
                                                   "json_build_object",
                                                   "json_object_agg",
                                                   "jsonb_agg",
                                                   "jsonb_build_array",
                                                   "jsonb_build_object",
                                                   "jsonb_object_agg",
                                                   "nested_text",
                                                   "octet_length",
                                                   "row_to_json",
                                                   "to_json",
                                                   "to_jsonb"};

/// These compare the elements of their first argument with their second.
constexpr std::string_view kSearchingFunctions[] = {
    "&&", "<@", "@>", "array_position", "array_positions", "array_remove", "array_replace"};

bool is_text_or_texts(const LogicalType& type) {
    if (type.id() != LogicalTypeId::LIST) return type == LogicalType::VARCHAR;
    return is_text_or_texts(duckdb::ListType::GetChildType(type));
}

BoundFunctionExpression* scalar_call_in(Expression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return nullptr;
    return &expression.Cast<BoundFunctionExpression>();
}

bool is_like_call(const BoundFunctionExpression& call) {
    return call.function.name.contains("~~") || call.function.name.ends_with("like_escape");
}

bool is_pattern_match(const BoundFunctionExpression& call) {
    return call.children.size() > 1 && (call.function.name.contains('~') || is_like_call(call));
}

/// LIKE 'a%' and LIKE '%a%' do not depend on trailing spaces, and an index can serve the first.
bool ignores_padding(const BoundFunctionExpression& call) {
    const std::string* const pattern = literal_in(*call.children[1]);
    if (!is_like_call(call) || call.children.size() > 2 || pattern == nullptr ||
        !pattern->ends_with('%'))
        return false;
    const std::size_t last = pattern->find_last_not_of('%');
    return last == std::string::npos || !std::string_view(" _\\").contains((*pattern)[last]);
}

/// `x LIKE ANY (patterns)` is a list_transform(), whose further arguments are the columns in `x`.
bool is_quantified_match(BoundFunctionExpression& call) {
    if (call.function.name != "list_transform" || !call.bind_info) return false;
    const auto& body = call.bind_info->Cast<duckdb::ListLambdaBindData>().lambda_expr;
    const auto* const match = body ? scalar_call_in(*body) : nullptr;
    return match != nullptr && is_pattern_match(*match) &&
           match->children[0]->GetExpressionClass() == ExpressionClass::BOUND_REF;
}

void wrap_in_builtin(duckdb::ClientContext& context, BoundPtr& value, std::string_view function,
                     Value constant) {
    const LogicalType type = value->return_type;
    BoundArguments arguments;
    arguments.push_back(std::move(value));
    arguments.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(std::move(constant)));
    value = duckdb::BoundCastExpression::AddCastToType(
        context, bind_function(context, builtin_name(function), std::move(arguments)), type);
}

class PaddingCorrector {
  public:
    PaddingCorrector(duckdb::ClientContext& context, duckdb::LogicalOperator& plan)
        : context_(context), origins_(plan) {}

    void correct_operators(duckdb::LogicalOperator& plan) {
        for (const auto& child : plan.children) correct_operators(*child);
        if (plan.type == Operator::LOGICAL_DEPENDENT_JOIN) {
            // A correlated `x IN (query)`
            auto& operands = plan.Cast<duckdb::LogicalDependentJoin>().expression_children;
            const auto outputs = plan.children.back()->GetColumnBindings();
            for (std::size_t i = 0; i < std::min(operands.size(), outputs.size()); ++i)
                if (BoundPtr* const output = origins_.source_of(outputs[i]))
                    compare(operands[i], *output);
        }
        if (auto* const join = dynamic_cast<duckdb::LogicalComparisonJoin*>(&plan))
            for (auto& condition : join->conditions) compare(condition.left, condition.right);
        for (duckdb::idx_t column = 0; unite(origins_.branches_of(plan, column));) ++column;
    }

    void correct(Expression& expression) {
        using enum duckdb::ExpressionType;
        const duckdb::ExpressionType type = expression.GetExpressionType();
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_COMPARISON) {
            auto& comparison = expression.Cast<duckdb::BoundComparisonExpression>();
            compare(comparison.left, comparison.right);
        } else if (expression.GetExpressionClass() == ExpressionClass::BOUND_BETWEEN) {
            auto& between = expression.Cast<duckdb::BoundBetweenExpression>();
            compare(between.input, between.lower);
            compare(between.input, between.upper);
        } else if (type == COMPARE_IN || type == COMPARE_NOT_IN) {
            auto& operands = expression.Cast<duckdb::BoundOperatorExpression>().children;
            for (std::size_t i = 1; i < operands.size(); ++i) compare(operands[0], operands[i]);
        } else if (auto* const call = scalar_call_in(expression)) {
            if (call->children.size() > 1 &&
                std::ranges::count(kSearchingFunctions, plain_name(call->function.name)) > 0)
                compare(call->children[0], call->children[1]);
            pad_arguments(*call);
        }
        if (is_text_or_texts(expression.return_type)) unite(ColumnOrigins::branches_of(expression));
    }

  private:
    void compare(BoundPtr& left, BoundPtr& right) {
        if (left->return_type.id() == LogicalTypeId::STRUCT) {
            auto* const first = scalar_call_in(without_casts(*left));
            auto* const second = scalar_call_in(without_casts(*right));
            if (first == nullptr || second == nullptr || first->function.name != "row" ||
                second->function.name != "row" || first->children.size() != second->children.size())
                return;
            for (std::size_t i = 0; i < first->children.size(); ++i)
                compare(first->children[i], second->children[i]);
        }
        if (!is_text_or_texts(left->return_type)) return;
        unite({&left, &right});
        unite({&right, &left});
    }

    /// Trims the others if the branches resolve to `char(n)`. Returns false if there are none.
    bool unite(const Branches& branches) {
        if (branches.empty()) return false;
        if (origins_.padded_type_of(branches).empty()) return true;
        for (BoundPtr* const branch : branches) {
            Expression& value = **branch;
            if (!is_text_or_texts(value.return_type) || ddl::is_padded(origins_.type_of(value)))
                continue;
            // Indexes and column files need a constant.
            if (const std::string* const text = literal_in(value))
                value.Cast<duckdb::BoundConstantExpression>().value =
                    Value(std::string(without_padding(*text)));
            else if (value.GetExpressionClass() != ExpressionClass::BOUND_CONSTANT ||
                     value.return_type.IsNested())
                fit_expression(context_, *branch, kAnyChar);
        }
        return true;
    }

    void pad_arguments(BoundFunctionExpression& call) {
        std::span<BoundPtr> arguments = call.children;
        const std::string_view name = plain_name(call.function.name);
        if (is_pattern_match(call))
            arguments = arguments.first(ignores_padding(call) ? 0 : 1);
        else if (is_quantified_match(call))
            arguments = arguments.subspan(1);
        else if (std::ranges::count(kPrintingFunctions, name) == 0)
            return;
        for (BoundPtr& argument : arguments) pad(argument);
    }

    void pad(BoundPtr& value) {
        if (duckdb::TypeVisitor::Contains(value->return_type, LogicalTypeId::STRUCT))
            return pad_fields(*value);
        if (!is_text_or_texts(value->return_type)) return;
        const std::string type = origins_.type_of(*value);
        if (!ddl::is_padded(type) || type == "CHAR(0)") return;
        if (const auto length = ddl::length_of(type))
            return wrap_in_builtin(context_, value, kPadFunction,
                                   Value::BIGINT(static_cast<std::int64_t>(*length)));
        const Branches branches = ColumnOrigins::branches_of(*value);
        if (branches.empty())
            refuse(
                "a pattern match or a printing function needs the trailing spaces of a bpchar "
                "value whose length is unknown",
                "Cast the value to text, or to char(n).");
        for (BoundPtr* const branch : branches) pad(*branch);
    }

    /// Pads the fields where the row is built, which for json_agg() is in an aggregate below.
    void pad_fields(Expression& rows) {
        if (rows.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF) {
            const auto binding = rows.Cast<duckdb::BoundColumnRefExpression>().binding;
            if (BoundPtr* const source = origins_.source_of(binding)) pad_fields(**source);
            return;
        }
        duckdb::ExpressionIterator::EnumerateChildren(rows, [&](BoundPtr& part) {
            const bool is_field = rows.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION;
            if (is_field || part->return_type.IsNested()) pad(part);
        });
    }

    duckdb::ClientContext& context_;
    ColumnOrigins origins_;
};

/// A cast from one text type to another only had to be seen by `ColumnOrigins`.
void remove_text_casts(BoundPtr& expression) {
    auto* const call = scalar_call_in(*expression);
    if (call == nullptr || plain_name(call->function.name) != kFitFunction) return;
    const std::string* const declared = literal_in(*call->children.back());
    if (declared == nullptr || ddl::has_modifier(*declared)) return;
    expression = BoundPtr(std::move(call->children[0]));
    remove_text_casts(expression);
}

}  // namespace

void fit_expression(duckdb::ClientContext& context, BoundPtr& value, std::string_view declared) {
    wrap_in_builtin(context, value, kFitFunction, Value(std::string(declared)));
}

void correct_padded_texts(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    PaddingCorrector corrector(context, plan);
    corrector.correct_operators(plan);
    for_each_expression(plan, [&](BoundPtr& expression) { corrector.correct(*expression); });
    for_each_expression(plan, remove_text_casts);
}

}  // namespace dlog::duck
