#include "duck/upserts.h"

#include <utility>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>

namespace dlog::duck {
namespace {

/// Takes the outermost DISTINCT ON out of a plan. Returns false if there is none.
bool remove_distinct(duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_DISTINCT &&
        plan->Cast<duckdb::LogicalDistinct>().distinct_type == duckdb::DistinctType::DISTINCT_ON) {
        auto rows = std::move(plan->children.at(0));
        plan = std::move(rows);
        return true;
    }
    for (auto& child : plan->children)
        if (remove_distinct(child)) return true;
    return false;
}

/// Returns a value that no other row has if one of the columns is NULL, and otherwise NULL.
duckdb::unique_ptr<duckdb::Expression> apart_if_null(
    duckdb::ClientContext& context,
    const duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& columns) {
    const duckdb::LogicalType type = duckdb::LogicalType::UUID;
    auto choice = duckdb::make_uniq<duckdb::BoundCaseExpression>(type);
    choice->else_expr = duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(type));
    for (const auto& column : columns) {
        auto is_null = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
            duckdb::ExpressionType::OPERATOR_IS_NULL, duckdb::LogicalType::BOOLEAN);
        is_null->children.push_back(column->Copy());
        duckdb::ErrorData error;
        auto random = duckdb::FunctionBinder(context).BindScalarFunction(
            DEFAULT_SCHEMA, "gen_random_uuid", {}, error);
        if (!random) error.Throw();
        duckdb::BoundCaseCheck& check = choice->case_checks.emplace_back();
        check.when_expr = std::move(is_null);
        check.then_expr = std::move(random);
    }
    return choice;
}

}  // namespace

bool is_upsert(const duckdb::SQLStatement& statement) {
    if (statement.type == duckdb::StatementType::EXPLAIN_STATEMENT)
        return is_upsert(*statement.Cast<duckdb::ExplainStatement>().stmt);
    if (statement.type != duckdb::StatementType::INSERT_STATEMENT) return false;
    const auto& conflict = statement.Cast<duckdb::InsertStatement>().on_conflict_info;
    return conflict && (conflict->action_type == duckdb::OnConflictAction::UPDATE ||
                        conflict->action_type == duckdb::OnConflictAction::REPLACE);
}

void keep_all_rows(duckdb::unique_ptr<duckdb::LogicalOperator>& merge) {
    // The one that DuckDB has added stands above those of the statement itself.
    remove_distinct(merge);
}

void keep_null_keys(duckdb::ClientContext& context, duckdb::LogicalOperator& merge) {
    for (const auto& child : merge.children) keep_null_keys(context, *child);
    if (merge.type != duckdb::LogicalOperatorType::LOGICAL_DISTINCT) return;
    auto& targets = merge.Cast<duckdb::LogicalDistinct>().distinct_targets;
    // DuckDB has this name for the new rows.
    if (!targets.empty() && targets[0]->GetName().starts_with("excluded."))
        targets.push_back(apart_if_null(context, targets));
}

}  // namespace dlog::duck
