#include "operators/fixed_values.h"

#include <optional>
#include <utility>

#include <duckdb/planner/operator/logical_filter.hpp>

#include "rowstore/store_table.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::idx_t;

std::vector<std::string> indexed_columns(const contract::Topic& topic) {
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

/// Returns the constant if the condition has the form `column = constant`.
std::optional<duckdb::Value> value_in(duckdb::ClientContext& context, const Expression& condition,
                                      const duckdb::LogicalGet& scan, idx_t column) {
    if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return {};
    const auto& equal = condition.Cast<duckdb::BoundComparisonExpression>();
    const Expression* named = equal.left.get();
    const Expression* other = equal.right.get();
    if (!is_column(*named, scan, column)) std::swap(named, other);
    const bool is_plain = is_column(*named, scan, column) &&
                          other->return_type == named->return_type && other->IsFoldable();
    duckdb::Value value;
    if (!is_plain || !duckdb::ExpressionExecutor::TryEvaluateScalar(context, *other, value) ||
        value.IsNull())
        return {};
    return value;
}

std::optional<duckdb::Value> value_in(duckdb::ClientContext& context,
                                      const duckdb::LogicalFilter& filter,
                                      const duckdb::LogicalGet& scan, idx_t column) {
    for (const auto& condition : filter.expressions)
        if (auto value = value_in(context, *condition, scan, column)) return value;
    return {};
}

}  // namespace

std::vector<FixedValue> find_fixed_values(duckdb::ClientContext& context,
                                          const duckdb::LogicalFilter& filter,
                                          const duckdb::LogicalGet& scan, const KeyedTable& table) {
    std::vector<FixedValue> all;
    for (const std::string& name : indexed_columns(*table.topic())) {
        if (!table.ColumnExists(name)) continue;
        const idx_t column = table.GetColumn(name).Logical().index;
        const auto value = value_in(context, filter, scan, column);
        if (!value || !has_plain_bytes(table.GetColumn(name).Type())) continue;
        duckdb::Vector cell(*value);
        cell.Flatten(1);
        all.push_back({.column = column, .bytes = std::string(bytes_at(cell, 0))});
    }
    return all;
}

bool is_exact(const duckdb::LogicalType& type) {
    using enum duckdb::LogicalTypeId;
    const duckdb::LogicalTypeId id = type.id();
    const bool is_known = id == TINYINT || id == SMALLINT || id == INTEGER || id == BIGINT ||
                          id == VARCHAR || id == UUID;
    return is_known && !type.HasAlias() && duckdb::StringType::GetCollation(type).empty();
}

std::optional<std::vector<duckdb::Value>> find_whole_key(duckdb::ClientContext& context,
                                                         const duckdb::LogicalFilter& filter,
                                                         const duckdb::LogicalGet& scan,
                                                         const KeyedTable& table) {
    std::vector<duckdb::Value> key;
    for (const std::size_t column : table.key_columns()) {
        auto value = value_in(context, filter, scan, column);
        if (!value || !is_exact(table.GetColumn(duckdb::LogicalIndex(column)).Type())) return {};
        key.push_back(*std::move(value));
    }
    return key;
}

}  // namespace dlog::duck
