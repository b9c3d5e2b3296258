#include "operators/join_conditions.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>

#include "duck/plan_expressions.h"
#include "operators/index_scan.h"
#include "rowstore/index_plan.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::JoinType;
using duckdb::LogicalOperator;
using duckdb::Value;

/// An index scan with more rows than this does not select the rows of another table.
constexpr duckdb::idx_t kJoinValuesMax = 2000;
/// The lists of values do not count against the memory limit, so their number and size are limited.
constexpr std::size_t kJoinListsMax = 32;
constexpr std::size_t kJoinListBytesMax = 1 << 20;

std::size_t string_bytes_in(std::span<const Value> values) {
    std::size_t bytes = 0;
    for (const Value& value : values)
        if (!value.IsNull() && value.type().InternalType() == duckdb::PhysicalType::VARCHAR)
            bytes += duckdb::StringValue::Get(value).size();
    return bytes;
}

/// Skips a cast between integer types, which either keeps a value or fails.
const duckdb::BoundColumnRefExpression* joined_column(const Expression& side) {
    if (side.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF)
        return &side.Cast<duckdb::BoundColumnRefExpression>();
    if (side.GetExpressionClass() != ExpressionClass::BOUND_CAST) return nullptr;
    const Expression& operand = *side.Cast<duckdb::BoundCastExpression>().child;
    const bool is_exact = side.return_type.IsIntegral() && operand.return_type.IsIntegral();
    return is_exact ? joined_column(operand) : nullptr;
}

/// Returns the scan or projection that has this table index.
const LogicalOperator* find_column_source(const LogicalOperator& plan, duckdb::idx_t table_index) {
    const bool is_source =
        plan.type == Operator::LOGICAL_GET || plan.type == Operator::LOGICAL_PROJECTION;
    if (is_source && plan.GetTableIndex().at(0) == table_index) return &plan;
    for (const auto& child : plan.children)
        if (const auto* const found = find_column_source(*child, table_index)) return found;
    return nullptr;
}

/// Returns all values other than NULL that the expression can have, if it is a column of an index
/// scan. Operators that keep a column's binding can only drop its values, repeat them or add NULLs.
std::optional<std::vector<Value>> possible_values(const LogicalOperator& root,
                                                  const Expression& side) {
    const auto* const column = joined_column(side);
    const auto* const source =
        column == nullptr ? nullptr : find_column_source(root, column->binding.table_index);
    if (source == nullptr) return {};
    const duckdb::idx_t place = column->binding.column_index;
    std::optional<std::vector<Value>> values;
    if (source->type == Operator::LOGICAL_PROJECTION) {
        values = possible_values(root, *source->expressions.at(place));
    } else if (const auto* const rows = rows_of_index_scan(source->Cast<duckdb::LogicalGet>());
               rows != nullptr && rows->Count() <= kJoinValuesMax) {
        values.emplace();
        for (const duckdb::DataChunk& chunk : rows->Chunks({place}))
            for (duckdb::idx_t row = 0; row < chunk.size(); ++row)
                values->push_back(chunk.GetValue(0, row));
    }
    const auto cast = [&](Value& value) { return value.DefaultTryCastAs(side.return_type); };
    if (values && !std::ranges::all_of(*values, cast)) return {};
    return values;
}

/// Whether the rows of `child` that match no row of the other side have no effect on the result.
bool ignores_unmatched(const duckdb::LogicalJoin& join, const LogicalOperator& child) {
    if (join.join_type == JoinType::INNER || join.join_type == JoinType::SEMI) return true;
    return join.children.at(1).get() == &child &&
           (join.join_type == JoinType::LEFT || join.join_type == JoinType::ANTI);
}

/// `path` lists the operators from the root to the parent of `plan`.
bool has_indexed_scan(duckdb::ClientContext& context, LogicalOperator& plan,
                      std::vector<LogicalOperator*>& path) {
    // A scan below an aggregate, as in a scalar subquery, yields no `possible_values`.
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) return false;
    if (plan.type == Operator::LOGICAL_GET) {
        const auto& scan = plan.Cast<duckdb::LogicalGet>();
        if (scan.function.name != kKeyedScanName) return false;
        ScanConditions conditions = find_conditions(context, scan, path, {});
        add_join_conditions(context, scan, path, conditions);
        return !plan_indexes(scan.bind_data->Cast<KeyedScanData>().table, conditions).empty();
    }
    path.push_back(&plan);
    const bool is_found = std::ranges::any_of(
        plan.children, [&](const auto& child) { return has_indexed_scan(context, *child, path); });
    path.pop_back();
    return is_found;
}

}  // namespace

void add_join_values(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                     const Expression& side, std::vector<Value> values,
                     ScanConditions& conditions) {
    if (conditions.choices.size() >= kJoinListsMax || string_bytes_in(values) > kJoinListBytesMax)
        return;
    auto list = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
        duckdb::ExpressionType::COMPARE_IN, duckdb::LogicalType::BOOLEAN);
    list->children.push_back(side.Copy());
    for (Value& value : values)
        list->children.push_back(
            duckdb::make_uniq<duckdb::BoundConstantExpression>(std::move(value)));
    duckdb::LogicalFilter filter(std::move(list));
    LogicalOperator* const above = &filter;
    ScanConditions found = find_conditions(context, scan, {&above, 1}, {});
    std::ranges::move(found.choices, std::back_inserter(conditions.choices));
}

void add_join_conditions(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                         std::span<LogicalOperator* const> above, ScanConditions& conditions) {
    const auto add_side = [&](const Expression& side, const Expression& other) {
        const auto* const column = joined_column(side);
        if (column == nullptr || column->binding.table_index != scan.table_index) return;
        if (auto values = possible_values(*above.front(), other))
            add_join_values(context, scan, side, *std::move(values), conditions);
    };
    const auto add = [&](const Expression& left, const Expression& right) {
        add_side(left, right);
        add_side(right, left);
    };
    const LogicalOperator* child = &scan;
    for (auto next = above.rbegin(); next != above.rend(); child = *next++) {
        const LogicalOperator& plan = **next;
        if (plan.type == Operator::LOGICAL_FILTER) {
            for (const BoundPtr& condition : plan.expressions) {
                if (condition->GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL)
                    continue;
                const auto& equal = condition->Cast<duckdb::BoundComparisonExpression>();
                add(*equal.left, *equal.right);
            }
            continue;
        }
        if (plan.type == Operator::LOGICAL_COMPARISON_JOIN) {
            const auto& join = plan.Cast<duckdb::LogicalComparisonJoin>();
            for (const duckdb::JoinCondition& condition : join.conditions)
                if (condition.comparison == duckdb::ExpressionType::COMPARE_EQUAL &&
                    ignores_unmatched(join, *child))
                    add(*condition.left, *condition.right);
        }
        if (!passes_rows_on(plan, *child)) return;
    }
}

bool starts_with_right_side(duckdb::ClientContext& context,
                            std::span<LogicalOperator* const> path) {
    LogicalOperator& join = *path.back();
    const bool is_inner = join.type == Operator::LOGICAL_CROSS_PRODUCT ||
                          (join.type == Operator::LOGICAL_COMPARISON_JOIN &&
                           join.Cast<duckdb::LogicalJoin>().join_type == JoinType::INNER);
    if (!is_inner) return false;
    std::vector<LogicalOperator*> above(path.begin(), path.end());
    return has_indexed_scan(context, *join.children.at(1), above) &&
           !has_indexed_scan(context, *join.children.at(0), above);
}

}  // namespace dlog::duck
