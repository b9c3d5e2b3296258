#include "operators/side_effects.h"

#include <algorithm>
#include <array>
#include <duckdb/planner/operator/logical_order.hpp>
#include <string_view>
#include <utility>

#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/operator/logical_aggregate.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>
#include <duckdb/planner/operator/logical_window.hpp>
#include <vector>

#include "duck/errors.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;

/// The name prefixes of the functions whose calls matter without their results.
constexpr std::array<std::string_view, 10> kEffectPrefixes = {
    "lease_",          "nextval",   "setval",   "set_config",        "pg_advisory_",
    "pg_try_advisory", "pg_notify", "pg_sleep", "pg_cancel_backend", "pg_terminate_backend"};

bool is_effect(const duckdb::Expression& part) {
    if (part.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return false;
    const std::string_view name =
        plain_name(part.Cast<duckdb::BoundFunctionExpression>().function.name);
    return std::ranges::any_of(kEffectPrefixes,
                               [&](std::string_view prefix) { return name.starts_with(prefix); });
}

BoundPtr read_and_accept(BoundArguments columns) {
    duckdb::ScalarFunction function(
        "dlog_keep", {}, duckdb::LogicalType::BOOLEAN,
        [](duckdb::DataChunk&, duckdb::ExpressionState&, duckdb::Vector& result) {
            result.Reference(duckdb::Value::BOOLEAN(true));
        });
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetVolatile();
    for (const BoundPtr& column : columns) function.arguments.push_back(column->return_type);
    return duckdb::make_uniq<duckdb::BoundFunctionExpression>(
        duckdb::LogicalType::BOOLEAN, std::move(function), std::move(columns), nullptr);
}

/// Turns `sort(outputs)` into `outputs(sort(inputs))` for the outputs with side effects that are no
/// sort keys (`make_sort_input_target` in PostgreSQL's planner.c).
void postpone_effects(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    if (plan->type == Operator::LOGICAL_EXECUTE) return;
    for (auto& child : plan->children) postpone_effects(binder, child);
    if (plan->type != Operator::LOGICAL_ORDER_BY ||
        plan->children[0]->type != Operator::LOGICAL_PROJECTION)
        return;
    auto& inputs = plan->children[0]->Cast<duckdb::LogicalProjection>();
    std::vector<bool> is_postponed;
    for (const BoundPtr& output : inputs.expressions)
        is_postponed.push_back(has_bound_part(*output, is_effect));
    std::vector<duckdb::ColumnBinding*> keys;
    for (duckdb::BoundOrderByNode& order : plan->Cast<duckdb::LogicalOrder>().orders)
        duckdb::ExpressionIterator::EnumerateExpression(
            order.expression, [&](duckdb::Expression& part) {
                if (part.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return;
                auto& key = part.Cast<duckdb::BoundColumnRefExpression>().binding;
                if (key.table_index != inputs.table_index) return;
                is_postponed.at(key.column_index) = false;
                keys.push_back(&key);
            });
    if (!std::ranges::contains(is_postponed, true)) return;
    const duckdb::idx_t table = std::exchange(inputs.table_index, binder.GenerateTableIndex());
    BoundArguments outputs = std::exchange(inputs.expressions, {});
    const auto pass_through_sort = [&](BoundPtr& value) {
        auto column = duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            value->GetName(), value->return_type,
            duckdb::ColumnBinding(inputs.table_index, inputs.expressions.size()));
        inputs.expressions.push_back(std::exchange(value, std::move(column)));
    };
    for (std::size_t i = 0; i < outputs.size(); ++i) {
        if (!is_postponed[i]) {
            pass_through_sort(outputs[i]);
            continue;
        }
        duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
            outputs[i], [&](const duckdb::BoundColumnRefExpression& column, BoundPtr& part) {
                if (column.depth == 0) pass_through_sort(part);
            });
    }
    for (duckdb::ColumnBinding* const key : keys)
        *key = outputs[key->column_index]->Cast<duckdb::BoundColumnRefExpression>().binding;
    auto projection = duckdb::make_uniq<duckdb::LogicalProjection>(table, std::move(outputs));
    projection->AddChild(std::move(plan));
    plan = std::move(projection);
}

/// A filter runs for a whole chunk before a LIMIT above it ends the scan, so it would lock rows
/// that the statement does not return.
void reject_locks_below_limit(duckdb::LogicalOperator& plan, bool is_limited) {
    const auto takes_lock = [](const duckdb::Expression& part) {
        return is_effect(part) && !part.IsScalar() &&
               part.Cast<duckdb::BoundFunctionExpression>().function.name.contains("advisory");
    };
    const bool is_filter = plan.type == Operator::LOGICAL_FILTER;
    for (const BoundPtr& condition : plan.expressions)
        if (is_limited && is_filter && has_bound_part(*condition, takes_lock))
            reject("an advisory lock function cannot be in the WHERE of a query with LIMIT",
                   "Use FOR UPDATE SKIP LOCKED, or apply the LIMIT in a subquery first.");
    const bool passes_rows = is_filter || plan.type == Operator::LOGICAL_PROJECTION;
    for (const auto& child : plan.children)
        reject_locks_below_limit(
            *child, plan.type == Operator::LOGICAL_LIMIT || (is_limited && passes_rows));
}

class EffectPass {
  public:
    /// `is_output` means that the statement returns or writes all columns of `plan`.
    void visit(duckdb::unique_ptr<duckdb::LogicalOperator>& plan, bool is_output) {
        const Operator type = plan->type;
        // The plan below an EXECUTE has already been through this pass.
        if (type == Operator::LOGICAL_EXECUTE) return;
        // The planning of a write expects a projection as its input.
        const bool reads_all =
            type == Operator::LOGICAL_INSERT || type == Operator::LOGICAL_UPDATE ||
            type == Operator::LOGICAL_MERGE_INTO ||
            (is_output && (type == Operator::LOGICAL_LIMIT || type == Operator::LOGICAL_ORDER_BY));
        // DuckDB moves a LIMIT below a projection only if nothing is between them.
        const bool limits_projection = type == Operator::LOGICAL_LIMIT &&
                                       plan->children[0]->type == Operator::LOGICAL_PROJECTION;
        for (auto& child : plan->children) visit(child, reads_all || limits_projection);
        if (type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
            note(*plan, plan->Cast<duckdb::LogicalAggregate>().aggregate_index);
        if (type == Operator::LOGICAL_WINDOW)
            note(*plan, plan->Cast<duckdb::LogicalWindow>().window_index);
        if (is_output) return;
        if (type == Operator::LOGICAL_PROJECTION) keep(plan, *plan);
        if (limits_projection) keep(plan, *plan->children[0]);
    }

  private:
    bool has_effect(const BoundPtr& expression) const {
        return has_bound_part(*expression, [&](const duckdb::Expression& part) {
            return is_effect(part) ||
                   (part.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF &&
                    computed_.contains(part.Cast<duckdb::BoundColumnRefExpression>().binding));
        });
    }

    void note(duckdb::LogicalOperator& plan, duckdb::idx_t table) {
        for (duckdb::idx_t i = 0; i < plan.expressions.size(); ++i) {
            if (has_effect(plan.expressions[i])) computed_.emplace(table, i);
        }
    }

    /// Puts a filter above `plan` that reads the columns of `projection` with side effects.
    void keep(duckdb::unique_ptr<duckdb::LogicalOperator>& plan,
              duckdb::LogicalOperator& projection) const {
        const duckdb::idx_t table = projection.Cast<duckdb::LogicalProjection>().table_index;
        BoundArguments columns;
        for (duckdb::idx_t i = 0; i < projection.expressions.size(); ++i) {
            if (!has_effect(projection.expressions[i])) continue;
            columns.push_back(duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
                projection.expressions[i]->return_type, duckdb::ColumnBinding(table, i)));
        }
        if (columns.empty()) return;
        auto filter = duckdb::make_uniq<duckdb::LogicalFilter>(read_and_accept(std::move(columns)));
        filter->AddChild(std::move(plan));
        plan = std::move(filter);
    }

    /// The aggregates and window functions whose arguments have side effects.
    duckdb::column_binding_set_t computed_;
};

}  // namespace

bool is_volatile_call(const duckdb::Expression& part) {
    if (part.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return false;
    const auto& function = part.Cast<duckdb::BoundFunctionExpression>().function;
    return function.GetStability() == duckdb::FunctionStability::VOLATILE &&
           function.name != "error";
}

bool has_volatile_call(duckdb::LogicalOperator& plan) {
    bool is_found = false;
    for_each_expression(plan, [&](const BoundPtr& part) { is_found |= is_volatile_call(*part); });
    return is_found;
}

void keep_side_effects(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    reject_locks_below_limit(*plan, false);
    postpone_effects(binder, plan);
    EffectPass().visit(plan, true);
}

}  // namespace dlog::duck
