#include "duck/fixed_values.h"

#include <optional>
#include <utility>

#include <duckdb/planner/operator/logical_filter.hpp>

#include "duck/view_table.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::idx_t;

std::vector<std::string> indexed_columns(const engine::Topic& topic) {
    if (topic.model == "facts") return {"subject", "object"};
    if (topic.model == "graph") return {"from", "to"};
    return {};
}

bool is_column(const Expression& expression, const duckdb::LogicalGet& scan, idx_t column) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF) return false;
    const auto& binding = expression.Cast<duckdb::BoundColumnRefExpression>().binding;
    return binding.table_index == scan.table_index &&
           scan.GetColumnIds().at(binding.column_index).GetPrimaryIndex() == column;
}

/// The bytes of the value that the condition sets the column equal to, if it does that.
std::optional<std::string> value_in(duckdb::ClientContext& context, const Expression& condition,
                                    const duckdb::LogicalGet& scan, idx_t column) {
    if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return {};
    const auto& equal = condition.Cast<duckdb::BoundComparisonExpression>();
    const Expression* named = equal.left.get();
    const Expression* other = equal.right.get();
    if (!is_column(*named, scan, column)) std::swap(named, other);
    const bool is_plain = is_column(*named, scan, column) && has_plain_bytes(named->return_type) &&
                          other->return_type == named->return_type && other->IsFoldable();
    duckdb::Value value;
    if (!is_plain || !duckdb::ExpressionExecutor::TryEvaluateScalar(context, *other, value) ||
        value.IsNull())
        return {};
    duckdb::Vector cell(value);
    cell.Flatten(1);
    return std::string(bytes_at(cell, 0));
}

}  // namespace

std::vector<FixedValue> find_fixed_values(duckdb::ClientContext& context,
                                          const duckdb::LogicalFilter& filter,
                                          const duckdb::LogicalGet& scan, const KeyedTable& table) {
    std::vector<FixedValue> all;
    for (const std::string& name : indexed_columns(*table.topic())) {
        if (!table.ColumnExists(name)) continue;
        const idx_t column = table.GetColumn(name).Logical().index;
        for (const auto& condition : filter.expressions) {
            auto bytes = value_in(context, *condition, scan, column);
            if (!bytes) continue;
            all.push_back({.column = column, .bytes = *std::move(bytes)});
            break;
        }
    }
    return all;
}

}  // namespace dlog::duck
