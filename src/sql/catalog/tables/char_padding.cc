#include "tables/char_padding.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include <duckdb/function/aggregate/distributive_function_utils.hpp>
#include <duckdb/function/function_binder.hpp>
#include <duckdb/function/lambda_functions.hpp>
#include <duckdb/parser/constraints/check_constraint.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/planner/constraints/bound_check_constraint.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_set_operation.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "duck/sql_trees.h"
#include "duck/types/postgres_text.h"
#include "tables/column_origins.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::BoundFunctionExpression;
using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::LogicalType;
using duckdb::Value;

/// These functions print an argument of any type, so they keep the padding. All others take `text`.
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

/// These functions compare the elements of their first argument with their second argument.
constexpr std::string_view kSearchingFunctions[] = {
    "&&", "<@", "@>", "array_position", "array_positions", "array_remove", "array_replace"};

bool is_text_or_texts(const LogicalType& type) {
    if (type.id() != duckdb::LogicalTypeId::LIST) return type == LogicalType::VARCHAR;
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

/// `x LIKE ANY (patterns)` is bound as list_transform(), with the columns of `x` as further
/// arguments.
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

[[noreturn]] void reject_lost_padding() {
    reject(
        "this query cannot keep the trailing spaces of char(n) values in rows, or of char(n) "
        "values with different lengths",
        "Cast the values to text, or select them as separate columns with one length each.");
}

/// Whether this is greatest() or least(), which would compare the padding.
bool is_extreme(Expression& expression) {
    const auto* const call = scalar_call_in(expression);
    const std::string_view name = call == nullptr ? "" : plain_name(call->function.name);
    return name == "greatest" || name == "least";
}

/// If a function prints a row value, its fields are padded in the row constructor. So a selected
/// field must be trimmed again, and a row value can be compared only at its constructor.
void protect_row_fields(duckdb::ClientContext& context, ColumnOrigins& origins,
                        duckdb::LogicalOperator& plan) {
    const auto expect_comparable = [&](Expression& row) {
        if (without_casts(row).GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF &&
            origins.has_padded_field(row))
            reject_lost_padding();
    };
    std::vector<std::pair<BoundPtr*, std::string>> selections;
    for_each_expression(plan, [&](BoundPtr& part) {
        if (part->GetExpressionClass() == ExpressionClass::BOUND_COMPARISON)
            duckdb::ExpressionIterator::EnumerateChildren(*part, expect_comparable);
        if (!is_field_selection(*part) || !is_text_or_texts(part->return_type)) return;
        if (std::string type = origins.type_of(*part); ddl::is_padded(type))
            selections.emplace_back(&part, std::move(type));
    });
    for (const auto& [selection, type] : selections) fit_expression(context, *selection, type);
}

/// Whether the plan sorts, groups or joins by rows that have a `char(n)` field.
bool has_padded_row_key(ColumnOrigins& origins, duckdb::LogicalOperator& plan) {
    bool found = false;
    const auto check = [&](Expression& key) { found = found || origins.has_padded_field(key); };
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) {
        for (BoundPtr& key : plan.Cast<duckdb::LogicalAggregate>().groups) check(*key);
    } else if (plan.type == Operator::LOGICAL_WINDOW) {
        for (BoundPtr& call : plan.expressions) {
            auto& window = call->Cast<duckdb::BoundWindowExpression>();
            for (BoundPtr& key : window.partitions) check(*key);
            for (auto& order : window.orders) check(*order.expression);
        }
    } else if (plan.type == Operator::LOGICAL_ORDER_BY || plan.type == Operator::LOGICAL_DISTINCT ||
               plan.type == Operator::LOGICAL_COMPARISON_JOIN) {
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(plan,
                                                             [&](BoundPtr* key) { check(**key); });
    } else if (const auto* const set = dynamic_cast<duckdb::LogicalSetOperation*>(&plan);
               set != nullptr && !(set->setop_all && plan.type == Operator::LOGICAL_UNION)) {
        for (duckdb::idx_t column = 0; column < set->column_count; ++column)
            for (BoundPtr* const value : origins.branches_of(plan, column)) check(**value);
    }
    return found || std::ranges::any_of(plan.children, [&](const auto& child) {
               return has_padded_row_key(origins, *child);
           });
}

class PaddingCorrector {
  public:
    PaddingCorrector(duckdb::ClientContext& context, ColumnOrigins& origins,
                     bool has_padded_row_key = false)
        : context_(context), origins_(origins), has_padded_row_key_(has_padded_row_key) {}

    void correct_operators(duckdb::LogicalOperator& plan) {
        for (const auto& child : plan.children) correct_operators(*child);
        if (plan.type == Operator::LOGICAL_DEPENDENT_JOIN) {
            // Handles a correlated `x IN (query)`.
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
            // PostgreSQL resolves a list of several constants and the left operand to one common
            // type.
            Branches constants = {&operands[0]};
            for (std::size_t i = 1; i < operands.size(); ++i)
                if (operands[i]->IsScalar()) constants.push_back(&operands[i]);
            if (constants.size() > 2 && is_text_or_texts(operands[0]->return_type))
                unite(constants);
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
        if (left->return_type.id() == duckdb::LogicalTypeId::STRUCT) {
            auto* const first = scalar_call_in(without_casts(*left));
            auto* const second = scalar_call_in(without_casts(*right));
            if (first == nullptr || second == nullptr || first->function.name != "row" ||
                second->function.name != "row" || first->children.size() != second->children.size())
                return;
            for (std::size_t i = 0; i < first->children.size(); ++i)
                compare(first->children[i], second->children[i]);
        }
        // The operators of `text` take precedence over those of `char(n)` (PostgreSQL 15 §10.2).
        if (!is_text_or_texts(left->return_type) || origins_.is_text(*left) ||
            origins_.is_text(*right))
            return;
        unite({&left, &right});
        unite({&right, &left});
    }

    /// If the branches resolve to `char(n)`, trims those of other types. Returns false if
    /// `branches` is empty.
    bool unite(const Branches& branches) {
        if (branches.empty()) return false;
        if (origins_.padded_type_of(branches).empty()) return true;
        for (BoundPtr* const branch : branches) {
            Expression& value = **branch;
            if (!is_text_or_texts(value.return_type) || ddl::is_padded(origins_.type_of(value)))
                continue;
            // Trim a literal in place, because indexes and column files need a constant.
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
        if (has_padded_row_key_ && origins_.has_padded_field(*value)) reject_lost_padding();
        // Row values are padded in their constructor, which for json_agg() is inside an aggregate.
        for (BoundPtr* const field : origins_.fields_of(*value))
            if (!contains_rows((*field)->return_type)) pad(*field);
        if (!is_text_or_texts(value->return_type)) return;
        const std::string type = origins_.type_of(*value);
        if (!ddl::is_padded(type) || type == "CHAR(0)") return;
        if (const auto length = ddl::length_of(type))
            return wrap_in_builtin(context_, value, kPadFunction,
                                   Value::BIGINT(static_cast<std::int64_t>(*length)));
        const Branches branches = ColumnOrigins::branches_of(*value);
        if (branches.empty() || is_extreme(*value))
            reject(
                "a pattern match or a printing function needs the trailing spaces of a bpchar "
                "value whose length is unknown",
                "Cast the value to text, or to char(n).");
        for (BoundPtr* const branch : branches) pad(*branch);
    }

    duckdb::ClientContext& context_;
    ColumnOrigins& origins_;
    const bool has_padded_row_key_;
};

struct PaddedResultColumns : duckdb::ClientContextState {
    static constexpr const char* kName = "dlog_padded_result";
    std::vector<std::size_t> columns;
};

/// Pads result columns that have no single length.
/// 1. It follows a column down to the expressions that have a length, and pads those.
/// 2. The intermediate columns now have trailing spaces, so all their other uses are trimmed. A
///    UNION becomes a UNION ALL below a DISTINCT, which is such a use.
/// 3. It rejects a plan that compares such a column in any other way, or that it cannot follow.
/// It must run first, because `origins` caches the columns' original types.
class ResultPadder {
  public:
    ResultPadder(duckdb::ClientContext& context, ColumnOrigins& origins)
        : context_(context), origins_(origins) {}

    void pad_result(duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
                    std::span<const std::size_t> columns) {
        for_each_expression(*plan, [&](BoundPtr& part) {
            if (const auto* const column = reference_in(*part))
                ++use_counts_[key_of(column->binding)];
        });
        plan->ResolveOperatorTypes();
        const auto bindings = plan->GetColumnBindings();
        for (const std::size_t column : columns) {
            if (column >= bindings.size()) continue;
            duckdb::BoundColumnRefExpression output(plan->types.at(column), bindings[column]);
            if (!needs_padding(output)) continue;
            // ORDER BY and DISTINCT need trimmed values, but the fields of a row value cannot be
            // trimmed.
            if (contains_rows(output.return_type) && use_counts_[key_of(output.binding)] > 0)
                reject_lost_padding();
            pad_column(output.binding);
        }
        if (!padded_.empty()) trim_other_uses(plan);
    }

  private:
    using ColumnKey = std::pair<duckdb::idx_t, duckdb::idx_t>;

    static duckdb::BoundColumnRefExpression* reference_in(Expression& expression) {
        if (expression.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return nullptr;
        return &expression.Cast<duckdb::BoundColumnRefExpression>();
    }

    /// All references to a WITH query share its columns.
    ColumnKey key_of(duckdb::ColumnBinding binding) const {
        const auto* const source = origins_.operator_of(binding.table_index);
        if (source != nullptr && source->type == Operator::LOGICAL_CTE_REF)
            return {source->Cast<duckdb::LogicalCTERef>().cte_index, binding.column_index};
        return {binding.table_index, binding.column_index};
    }

    bool needs_padding(Expression& value) {
        if (contains_rows(value.return_type)) return origins_.has_padded_field(value);
        return is_text_or_texts(value.return_type) && ddl::is_padded(origins_.type_of(value));
    }

    /// Returns whether the column's values may have trailing spaces now.
    bool pad_column(duckdb::ColumnBinding binding) {
        const ColumnKey key = key_of(binding);
        duckdb::LogicalOperator* const source = origins_.operator_of(key.first);
        if (source == nullptr || !visited_.insert(key).second) return padded_.contains(key);
        const bool is_padded = ddl::is_padded(origins_.type_of(binding));
        if (source->type == Operator::LOGICAL_UNION) {
            // UNION without ALL needs trimmed values, but the fields of a row value cannot be
            // trimmed.
            if (!is_padded && !source->Cast<duckdb::LogicalSetOperation>().setop_all)
                reject_lost_padding();
            for (const auto& child : source->children)
                pad_column(child->GetColumnBindings().at(key.second));
            if (is_padded) unions_.insert(source);
        } else if (source->type == Operator::LOGICAL_MATERIALIZED_CTE) {
            pad_column(source->children.at(0)->GetColumnBindings().at(key.second));
        } else if (source->type == Operator::LOGICAL_EXPRESSION_GET) {
            for (BoundPtr* const value : origins_.branches_of(*source, key.second)) pad(*value);
        } else if (source->type == Operator::LOGICAL_UNNEST) {
            pad(source->expressions.at(key.second)->Cast<duckdb::BoundUnnestExpression>().child);
        } else if (BoundPtr* const value = origins_.source_of(binding);
                   value != nullptr && grouping_of(binding) == nullptr) {
            pad(*value);
        } else if (write_target(*source) != nullptr ||
                   (source->type == Operator::LOGICAL_GET && source->children.empty())) {
            return false;  // A stored column without a length has no padding.
        } else {
            reject_lost_padding();
        }
        if (is_padded) padded_.insert(key);
        return is_padded;
    }

    void pad(BoundPtr& value) {
        if (!needs_padding(*value)) return;
        const bool has_rows = contains_rows(value->return_type);
        if (const auto length = ddl::length_of(origins_.type_of(*value)); length && !has_rows)
            return wrap_in_builtin(context_, value, kPadFunction,
                                   Value::BIGINT(static_cast<std::int64_t>(*length)));
        auto* const call = scalar_call_in(*value);
        const std::string_view name = call == nullptr ? "" : plain_name(call->function.name);
        if (auto* const column = reference_in(*value)) {
            // Other uses of the column need trimmed values, but the fields of a row value cannot be
            // trimmed.
            if (column->depth > 0 || (has_rows && use_counts_[key_of(column->binding)] > 1))
                reject_lost_padding();
            if (!has_rows) replace_group(*column);
            if (!pad_column(column->binding)) return;
            final_uses_.insert(column);
            // The cast to `text` keeps literals that are combined with this value from being
            // trimmed.
            fit_expression(context_, value, "TEXT");
        } else if (name == kFitFunction) {
            // A cast to `bpchar` keeps the spaces that its operand has.
            if (is_field_selection(*call->children[0])) reject_lost_padding();
            value = BoundPtr(std::move(call->children[0]));
            pad(value);
        } else if (value->GetExpressionClass() == ExpressionClass::BOUND_CAST) {
            pad(value->Cast<duckdb::BoundCastExpression>().child);
        } else if (name == "row" || name == "struct_pack") {
            for (BoundPtr& field : call->children) pad(field);
        } else if (value->GetExpressionClass() == ExpressionClass::BOUND_AGGREGATE) {
            auto& aggregate = value->Cast<duckdb::BoundAggregateExpression>();
            const std::string& function = aggregate.function.name;
            // DuckDB's `max(x, n)` returns an array, which first() cannot replace.
            if (!has_rows && aggregate.children.size() == 1 &&
                (function == "min" || function == "max"))
                order_extreme(aggregate);
            const bool compares_none =
                function == "first" || function == "array_agg" || function == "list";
            if (!compares_none || aggregate.IsDistinct()) reject_lost_padding();
            pad(aggregate.children.at(0));
        } else {
            const Branches branches = ColumnOrigins::branches_of(*value);
            if (branches.empty() || is_extreme(*value)) reject_lost_padding();
            for (BoundPtr* const branch : branches) pad(*branch);
        }
    }

    /// `max(x)` becomes `first(x ORDER BY x DESC)`, whose argument can be padded.
    static void order_extreme(duckdb::BoundAggregateExpression& extreme) {
        const auto order = extreme.function.name == "max" ? duckdb::OrderType::DESCENDING
                                                          : duckdb::OrderType::ASCENDING;
        extreme.order_bys = duckdb::make_uniq<duckdb::BoundOrderModifier>();
        extreme.order_bys->orders.emplace_back(order, duckdb::OrderByNullType::NULLS_LAST,
                                               extreme.children.at(0)->Copy());
        extreme.function = duckdb::FirstFunctionGetter::GetFunction(extreme.return_type);
        extreme.function.name = "first";
        extreme.bind_info = nullptr;
        extreme.aggr_type = duckdb::AggregateType::NON_DISTINCT;
    }

    /// Returns null unless the column is a GROUP BY key.
    duckdb::LogicalAggregate* grouping_of(duckdb::ColumnBinding binding) const {
        auto* const source = origins_.operator_of(binding.table_index);
        if (source == nullptr || source->type != Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
            return nullptr;
        auto& grouping = source->Cast<duckdb::LogicalAggregate>();
        return grouping.group_index == binding.table_index ? &grouping : nullptr;
    }

    /// A grouping key must stay trimmed, so the result uses the group's first value instead.
    void replace_group(duckdb::BoundColumnRefExpression& column) {
        duckdb::LogicalAggregate* const grouping = grouping_of(column.binding);
        if (grouping == nullptr || grouping->grouping_sets.size() > 1) return;
        const Expression& key = *grouping->groups.at(column.binding.column_index);
        if (key.IsVolatile()) return;
        BoundArguments arguments;
        arguments.push_back(key.Copy());
        grouping->expressions.push_back(duckdb::FunctionBinder(context_).BindAggregateFunction(
            duckdb::FirstFunctionGetter::GetFunction(key.return_type), std::move(arguments)));
        grouping->expressions.back()->Cast<duckdb::BoundAggregateExpression>().function.name =
            "first";
        column.binding = {grouping->aggregate_index, grouping->expressions.size() - 1};
    }

    void trim_other_uses(duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
        for (auto& child : plan->children) trim_other_uses(child);
        if (unions_.contains(plan.get())) separate_distinct(plan);
        const auto trim = [&](BoundPtr* expression) {
            duckdb::ExpressionIterator::EnumerateExpression(*expression, [&](BoundPtr& part) {
                const auto* const column = reference_in(*part);
                if (column != nullptr && padded_.contains(key_of(column->binding)) &&
                    final_uses_.insert(column).second)
                    fit_expression(context_, part, kAnyChar);
            });
        };
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(*plan, trim);
        if (plan->type != Operator::LOGICAL_DEPENDENT_JOIN) return;
        auto& join = plan->Cast<duckdb::LogicalDependentJoin>();
        trim(&join.join_condition);
        for (BoundPtr& operand : join.expression_children) trim(&operand);
    }

    static void separate_distinct(duckdb::unique_ptr<duckdb::LogicalOperator>& rows) {
        if (std::exchange(rows->Cast<duckdb::LogicalSetOperation>().setop_all, true)) return;
        rows->ResolveOperatorTypes();
        duckdb::vector<BoundPtr> keys;
        for (const duckdb::ColumnBinding binding : rows->GetColumnBindings())
            keys.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
                rows->types.at(keys.size()), binding));
        auto distinct = duckdb::make_uniq<duckdb::LogicalDistinct>(std::move(keys),
                                                                   duckdb::DistinctType::DISTINCT);
        distinct->AddChild(std::move(rows));
        rows = std::move(distinct);
    }

    duckdb::ClientContext& context_;
    ColumnOrigins& origins_;
    std::map<ColumnKey, std::size_t> use_counts_;
    std::set<ColumnKey> visited_;
    std::set<ColumnKey> padded_;
    std::set<const duckdb::LogicalOperator*> unions_;
    /// Column references that are already trimmed, or that carry the padding to the result.
    std::set<const Expression*> final_uses_;
};

/// The binder drops casts to `text`, so only the parsed condition shows whether it uses a `char(n)`
/// column as `text`. Throws SQLSTATE 0A000 if it does so only in some places.
bool is_cast_everywhere(const duckdb::ParsedExpression& condition, const std::string& column) {
    const auto is_column = [&](const duckdb::ParsedExpression& part) {
        return part.GetExpressionClass() == ExpressionClass::COLUMN_REF &&
               duckdb::StringUtil::CIEquals(
                   part.Cast<duckdb::ColumnRefExpression>().GetColumnName(), column);
    };
    std::size_t use_count = 0;
    std::size_t cast_count = 0;
    bool casts_spaces = false;
    has_part(condition, [&](const duckdb::ParsedExpression& part) {
        use_count += is_column(part) ? 1 : 0;
        if (part.GetExpressionClass() != ExpressionClass::CAST) return false;
        const auto& cast = part.Cast<duckdb::CastExpression>();
        const std::string target = duckdb::StringUtil::Lower(cast.cast_type.ToString());
        if (!target.contains("char") && !target.contains("text")) return false;
        const duckdb::ParsedExpression& operand = *cast.child;
        cast_count += is_column(operand) ? 1 : 0;
        casts_spaces |= operand.GetExpressionClass() == ExpressionClass::CONSTANT &&
                        operand.Cast<duckdb::ConstantExpression>().value.ToString().ends_with(' ');
        return false;
    });
    if (cast_count < use_count && (cast_count > 0 || casts_spaces))
        reject("a CHECK constraint of a temporary table cannot use the char(n) column \"" + column +
                   "\" both as text and as char(n)",
               "Cast the column to text everywhere in the condition, or remove the casts.");
    return cast_count > 0;
}

/// DuckDB evaluates the CHECK constraints of temporary tables, outside of the plan's expressions.
void correct_temporary_checks(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    for (const auto& child : plan.children) correct_temporary_checks(context, *child);
    const duckdb::TableCatalogEntry* const table = write_target(plan);
    if (table == nullptr || !table->IsDuckTable() || plan.type == Operator::LOGICAL_DELETE) return;
    const auto& bound = plan.type == Operator::LOGICAL_INSERT
                            ? plan.Cast<duckdb::LogicalInsert>().bound_constraints
                        : plan.type == Operator::LOGICAL_UPDATE
                            ? plan.Cast<duckdb::LogicalUpdate>().bound_constraints
                            : plan.Cast<duckdb::LogicalMergeInto>().bound_constraints;
    for (std::size_t i = 0; i < bound.size(); ++i) {
        if (bound[i]->type != duckdb::ConstraintType::CHECK) continue;
        const auto& parsed = table->GetConstraints().at(i)->Cast<duckdb::CheckConstraint>();
        std::vector<std::string> types;
        for (const auto& column : table->GetColumns().Physical()) {
            std::string& type = types.emplace_back(declared_type_of(*table, column.Name()));
            if (ddl::is_padded(type) && is_cast_everywhere(*parsed.expression, column.Name()))
                type.clear();
        }
        ColumnOrigins origins(std::move(types));
        PaddingCorrector corrector(context, origins);
        duckdb::ExpressionIterator::EnumerateExpression(
            bound[i]->Cast<duckdb::BoundCheckConstraint>().expression,
            [&](BoundPtr& part) { corrector.correct(*part); });
    }
}

/// CREATE TABLE AS passes lengths and precisions in the table's tags, which is also where temporary
/// tables keep their declared types.
void tag_declared_types(duckdb::LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_CREATE_TABLE || plan.children.empty()) return;
    duckdb::CreateTableInfo& table = plan.Cast<duckdb::LogicalCreateTable>().info->Base();
    const auto names = table.columns.GetColumnNames();
    ColumnOrigins origins(*plan.children[0]);
    if (const auto place =
            find_unstorable_column(origins, *plan.children[0], table.columns.GetColumnTypes()))
        reject_unstorable_column(names.at(*place));
    const auto types = stored_types_of(origins, *plan.children[0], table.columns.GetColumnTypes());
    const auto bindings = plan.children[0]->GetColumnBindings();
    for (std::size_t i = 0; i < std::min(types.size(), bindings.size()); ++i) {
        const std::string declared = origins.type_of(bindings[i]);
        if (ddl::is_padded(types[i]))
            table.tags[names[i]] = types[i];
        else if (ddl::has_modifier(declared) && declared.ends_with(']') == types[i].ends_with(']'))
            table.tags[names[i]] = declared;
        else if (types[i] == "VARCHAR")  // As in PostgreSQL, an expression has the type `text`.
            table.tags[names[i]] = declared == "VARCHAR" ? declared : "TEXT";
    }
}

/// Removes casts between text types, which were needed only by `ColumnOrigins`.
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

PaddedResultScope::PaddedResultScope(duckdb::ClientContext& context,
                                     std::vector<std::size_t> columns)
    : context_(context) {
    context.registered_state->GetOrCreate<PaddedResultColumns>(PaddedResultColumns::kName)
        ->columns = std::move(columns);
}

PaddedResultScope::~PaddedResultScope() {
    context_.registered_state->Remove(PaddedResultColumns::kName);
}

void apply_char_padding(duckdb::ClientContext& context,
                        duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    tag_declared_types(*plan);
    correct_temporary_checks(context, *plan);
    ColumnOrigins origins(*plan);
    protect_row_fields(context, origins, *plan);
    const bool has_row_key = has_padded_row_key(origins, *plan);
    if (const auto result =
            context.registered_state->Get<PaddedResultColumns>(PaddedResultColumns::kName))
        ResultPadder(context, origins).pad_result(plan, result->columns);
    PaddingCorrector corrector(context, origins, has_row_key);
    corrector.correct_operators(*plan);
    for_each_expression(*plan, [&](BoundPtr& expression) { corrector.correct(*expression); });
    for_each_expression(*plan, remove_text_casts);
}

}  // namespace dlog::duck
