#include "operators/plan_corrections.h"

#include <algorithm>
#include <utility>

#include <duckdb/execution/expression_executor.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "builtins/engine/corrected_functions.h"
#include "builtins/engine/sort_key_aggregates.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/json_comparisons.h"
#include "duck/types/literals.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "operators/added_columns.h"
#include "translate/nested_nulls.h"
#include "translate/row_comparisons.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::LogicalTypeId;

/// PostgreSQL sorts the input of a DISTINCT aggregate, and applications rely on that order.
void sort_distinct_input(duckdb::ClientContext& context, duckdb::BoundAggregateExpression& call) {
    const std::string& name = call.function.name;
    if (!call.IsDistinct() || call.order_bys || (name != "array_agg" && name != "string_agg"))
        return;
    BoundPtr key = call.children.at(0)->Copy();
    if (key->IsVolatile()) return;
    if (needs_sort_key(key->return_type)) key = bind_sort_key(context, std::move(key));
    call.order_bys = duckdb::make_uniq<duckdb::BoundOrderModifier>();
    call.order_bys->orders.emplace_back(duckdb::OrderType::ASCENDING,
                                        duckdb::OrderByNullType::NULLS_LAST, std::move(key));
}

/// DuckDB would turn each inner array into a string.
void check_array_dimensions(const duckdb::BoundCastExpression& cast) {
    const auto element_of = [](const duckdb::LogicalType& type) {
        return type.id() == LogicalTypeId::LIST ? duckdb::ListType::GetChildType(type)
                                                : duckdb::LogicalType();
    };
    const duckdb::LogicalType inner = element_of(cast.child->return_type);
    if (inner.id() == LogicalTypeId::LIST && !inner.HasAlias() &&
        element_of(cast.return_type) == duckdb::LogicalType::VARCHAR)
        reject("a cast cannot change the number of an array's dimensions",
               "Name each dimension in the type, as in text[][].");
}

/// Of the numbers, PostgreSQL converts only `integer` to and from `boolean`.
void check_boolean_cast(const duckdb::BoundCastExpression& cast) {
    const duckdb::LogicalType& from = cast.child->return_type;
    const duckdb::LogicalType& to = cast.return_type;
    const duckdb::LogicalType& other = from == duckdb::LogicalType::BOOLEAN ? to : from;
    if (is_written_cast(cast) && !cast.try_cast && other.IsNumeric() &&
        other.id() != LogicalTypeId::INTEGER &&
        (from == duckdb::LogicalType::BOOLEAN || to == duckdb::LogicalType::BOOLEAN))
        raise({.sqlstate = "42846",
               .message = "cannot cast type " + postgres_name(from) + " to " + postgres_name(to),
               .hint = "Cast to integer first."},
              cast.GetQueryLocation());
}

/// Returns the value of `expression` if it is a constant, and NULL otherwise.
duckdb::Value value_if_constant(duckdb::ClientContext& context,
                                const duckdb::Expression& expression) {
    duckdb::Value value;
    if (!expression.IsFoldable() || expression.HasParameter() ||
        !duckdb::ExpressionExecutor::TryEvaluateScalar(context, expression, value))
        return duckdb::Value();
    return value;
}

/// DuckDB's optimizer replaces a comparison of `date_trunc('day', t)` with a constant by a
/// condition on `t`. That is wrong for infinity (duckdb #24303), and may be true or false instead
/// of NULL (#24368), which only a filter with `=` can ignore.
void protect_date_trunc(duckdb::ClientContext& context, BoundPtr& expression, bool is_filter) {
    const bool is_comparison =
        expression->GetExpressionClass() == ExpressionClass::BOUND_COMPARISON;
    const bool is_logical = expression->GetExpressionClass() == ExpressionClass::BOUND_CONJUNCTION;
    duckdb::ExpressionIterator::EnumerateChildren(*expression, [&](BoundPtr& child) {
        protect_date_trunc(context, child, is_filter && is_logical);
    });
    if (!is_comparison) return;
    auto& compared = expression->Cast<duckdb::BoundComparisonExpression>();
    const bool is_left = call_arguments(*compared.left, "date_trunc") != nullptr;
    BoundPtr& call = is_left ? compared.left : compared.right;
    if (call_arguments(*call, "date_trunc") == nullptr) return;
    const duckdb::Value other =
        value_if_constant(context, is_left ? *compared.right : *compared.left);
    const bool is_infinite = !other.IsNull() && other.type().IsTemporal() &&
                             (other == duckdb::Value::Infinity(other.type()) ||
                              other == duckdb::Value::NegativeInfinity(other.type()));
    if (is_filter && expression->GetExpressionType() != ExpressionType::COMPARE_NOTEQUAL &&
        !is_infinite)
        return;
    auto hidden = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
        ExpressionType::OPERATOR_COALESCE, call->return_type);
    hidden->children.push_back(std::move(call));
    call = std::move(hidden);
}

/// DuckDB adds an offset of `ROWS` to a row number without a check for overflow (duckdb #24307).
void limit_frame_offsets(duckdb::ClientContext& context, duckdb::BoundWindowExpression& call) {
    constexpr std::int64_t kOffsetMax = std::int64_t{1} << 62;
    const auto limit = [&](duckdb::WindowBoundary boundary, BoundPtr& offset) {
        if (boundary != duckdb::WindowBoundary::EXPR_FOLLOWING_ROWS) return;
        const duckdb::Value value = value_if_constant(context, *offset);
        if (!value.IsNull() && value.GetValue<std::int64_t>() > kOffsetMax)
            offset = duckdb::make_uniq<duckdb::BoundConstantExpression>(
                duckdb::Value::BIGINT(kOffsetMax));
    };
    limit(call.start, call.start_expr);
    limit(call.end, call.end_expr);
}

bool is_range_offset(duckdb::WindowBoundary bound) {
    return bound == duckdb::WindowBoundary::EXPR_PRECEDING_RANGE ||
           bound == duckdb::WindowBoundary::EXPR_FOLLOWING_RANGE;
}

/// DuckDB computes a bound of a RANGE frame as the key plus or minus the offset. An integer bound
/// gets a wider type, because it may be beyond the range of the key's type.
void widen_range_bounds(duckdb::ClientContext& context, duckdb::BoundWindowExpression& call) {
    if (!is_range_offset(call.start) && !is_range_offset(call.end)) return;
    BoundPtr& key = call.orders.at(0).expression;
    if (!key->return_type.IsIntegral()) return;
    const bool is_narrow = duckdb::GetTypeIdSize(key->return_type.InternalType()) < 8;
    const duckdb::LogicalType wide = is_narrow ? LogicalTypeId::BIGINT : LogicalTypeId::HUGEINT;
    cast_argument(key, wide);
    for (BoundPtr* const bound : {&call.start_expr, &call.end_expr}) {
        if (!*bound) continue;
        for (const char* const sign : {"+", "-"})
            if (BoundArguments* const operands = call_arguments(**bound, sign)) {
                for (BoundPtr& operand : *operands) cast_argument(operand, wide);
                *bound = bind_function(context, sign, std::move(*operands));
            }
        cast_argument(*bound, wide);
    }
}

/// With an offset, DuckDB finds the bounds of a RANGE frame by a binary search that compares
/// intervals in another order than its sort. PostgreSQL orders them by their length.
void order_range_by_length(duckdb::ClientContext& context, duckdb::BoundWindowExpression& call) {
    if (!is_range_offset(call.start) && !is_range_offset(call.end)) return;
    for (BoundPtr* const value :
         {&call.orders.at(0).expression, &call.start_expr, &call.end_expr}) {
        if (!*value || (*value)->return_type.id() != LogicalTypeId::INTERVAL) continue;
        BoundArguments interval;
        interval.push_back(std::move(*value));
        *value = bind_function(context, "epoch_us", std::move(interval));
    }
}

/// DuckDB evaluates an aggregate's arguments also for the rows that its FILTER rejects.
void guard_filtered_arguments(duckdb::BoundAggregateExpression& call) {
    if (!call.filter || call.filter->IsVolatile()) return;
    for (BoundPtr& argument : call.children)
        if (!argument->IsFoldable() && (argument->CanThrow() || argument->IsVolatile()))
            argument = value_if(call.filter->Copy(), std::move(argument));
}

bool has_union(const duckdb::LogicalOperator& plan) {
    return plan.type == Operator::LOGICAL_UNION ||
           std::ranges::any_of(plan.children, [](const auto& child) { return has_union(*child); });
}

/// A streaming lead() repeats rows at the end of each part of a UNION (duckdb #25995). It does not
/// stream if it has a partition.
void buffer_lead(duckdb::LogicalOperator& window) {
    for (const BoundPtr& expression : window.expressions) {
        auto& call = expression->Cast<duckdb::BoundWindowExpression>();
        if (call.GetExpressionType() == ExpressionType::WINDOW_LEAD && call.partitions.empty() &&
            call.orders.empty() && has_union(window))
            call.partitions.push_back(
                duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::INTEGER(0)));
    }
}

/// DuckDB returns an updated row of a temporary table once for each partner in a join.
void update_rows_once(duckdb::LogicalUpdate& update) {
    if (!update.table.IsDuckTable() || !update.return_chunk) return;
    BoundArguments row_id;
    row_id.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
        duckdb::LogicalType(duckdb::LogicalType::ROW_TYPE),
        update.children[0]->GetColumnBindings().back()));
    auto distinct = duckdb::make_uniq<duckdb::LogicalDistinct>(std::move(row_id),
                                                               duckdb::DistinctType::DISTINCT_ON);
    distinct->AddChild(std::move(update.children[0]));
    update.children[0] = std::move(distinct);
}

}  // namespace

void correct_operators(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // corrected when it was bound
    for (const auto& child : plan.children) correct_operators(context, *child);
    duckdb::LogicalOperatorVisitor::EnumerateExpressions(plan, [&](BoundPtr* expression) {
        protect_date_trunc(context, *expression, plan.type == Operator::LOGICAL_FILTER);
    });
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
        for (const BoundPtr& call : plan.expressions)
            guard_filtered_arguments(call->Cast<duckdb::BoundAggregateExpression>());
    if (plan.type == Operator::LOGICAL_WINDOW) buffer_lead(plan);
    if (plan.type == Operator::LOGICAL_UPDATE) update_rows_once(plan.Cast<duckdb::LogicalUpdate>());
}

void correct_expressions(duckdb::Binder& binder, duckdb::LogicalOperator& plan) {
    correct_nested_nulls(binder, plan);
    cast_row_fields(binder.context, plan);
    read_literals(binder.context, plan);
    check_aggregates(plan);
    for_each_expression(plan, [&](const BoundPtr& part) {
        if (part->GetExpressionClass() == ExpressionClass::BOUND_AGGREGATE)
            sort_distinct_input(binder.context, part->Cast<duckdb::BoundAggregateExpression>());
        if (part->GetExpressionClass() == ExpressionClass::BOUND_WINDOW) {
            widen_range_bounds(binder.context, part->Cast<duckdb::BoundWindowExpression>());
            order_range_by_length(binder.context, part->Cast<duckdb::BoundWindowExpression>());
            limit_frame_offsets(binder.context, part->Cast<duckdb::BoundWindowExpression>());
        }
        if (part->GetExpressionClass() == ExpressionClass::BOUND_CAST) {
            check_array_dimensions(part->Cast<duckdb::BoundCastExpression>());
            check_boolean_cast(part->Cast<duckdb::BoundCastExpression>());
        }
    });
    correct_json_order(binder.context, plan);
    correct_sort_key_aggregates(binder.context, plan);
    correct_text_casts(binder.context, plan);
}

}  // namespace dlog::duck
