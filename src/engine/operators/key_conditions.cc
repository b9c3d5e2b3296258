#include "operators/key_conditions.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include <duckdb/planner/expression/bound_columnref_expression.hpp>
#include <duckdb/planner/expression/bound_comparison_expression.hpp>
#include <duckdb/planner/expression_iterator.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_get.hpp>

#include "rowstore/tail_scan.h"

namespace dlog::duck {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::Expression;
using duckdb::LogicalGet;

/// Returns the table column that `reference` reads from the scan.
duckdb::idx_t column_at(const LogicalGet& scan, const BoundColumnRefExpression& reference) {
    return scan.GetColumnIds().at(reference.binding.column_index).GetPrimaryIndex();
}

bool names_column(const Expression& expression) {
    bool names = false;
    duckdb::ExpressionIterator::VisitExpression<BoundColumnRefExpression>(
        expression, [&](const BoundColumnRefExpression&) { names = true; });
    return names;
}

/// Whether the expression can fail for some rows only. A parameter cast fails for all rows or none.
bool may_fail_for_some(const Expression& expression) {
    const auto kind = expression.GetExpressionClass();
    if (kind == duckdb::ExpressionClass::BOUND_CAST ||
        kind == duckdb::ExpressionClass::BOUND_FUNCTION)
        return expression.CanThrow() && names_column(expression);
    bool may_fail = false;
    duckdb::ExpressionIterator::EnumerateChildren(
        expression, [&](const Expression& child) { may_fail |= may_fail_for_some(child); });
    return may_fail;
}

/// Whether the condition can be evaluated on any record of a key instead of on its row. It must not
/// be able to fail, because a superseded record must not raise an error.
bool is_about_key(const Expression& condition, const LogicalGet& scan,
                  const std::vector<std::size_t>& key) {
    if (condition.IsVolatile() || condition.HasSubquery() || may_fail_for_some(condition))
        return false;
    bool names_key = false;
    bool names_other = false;
    duckdb::ExpressionIterator::VisitExpression<BoundColumnRefExpression>(
        condition, [&](const BoundColumnRefExpression& reference) {
            const bool is_own = reference.binding.table_index == scan.table_index;
            const bool is_key = is_own && std::ranges::count(key, column_at(scan, reference)) > 0;
            (is_key ? names_key : names_other) = true;
        });
    return names_key && !names_other;
}

/// Returns the column's position in a scan of a row store table, and adds the column if it is
/// missing.
duckdb::idx_t scanned_column_place(LogicalGet& scan, duckdb::idx_t column) {
    const auto& ids = scan.GetColumnIds();
    const auto found = std::ranges::find(ids, column, &duckdb::ColumnIndex::GetPrimaryIndex);
    const auto place = static_cast<duckdb::idx_t>(found - ids.begin());
    if (found == ids.end()) scan.AddColumnId(column);
    return place;
}

/// Whether equal values of the type always have the same text form, unlike 0.0 and -0.0.
bool has_one_text(const duckdb::LogicalType& type) {
    return type.IsIntegral() || type.id() == duckdb::LogicalTypeId::VARCHAR ||
           type.id() == duckdb::LogicalTypeId::UUID;
}

/// Returns the table column if the condition equates it with a single value.
std::optional<duckdb::idx_t> fixed_column(const Expression& condition, const LogicalGet& scan) {
    if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return {};
    const auto& equal = condition.Cast<duckdb::BoundComparisonExpression>();
    const Expression* column = equal.left.get();
    const Expression* value = equal.right.get();
    if (names_column(*value)) std::swap(column, value);
    if (names_column(*value) || !has_one_text(column->return_type) ||
        column->GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF)
        return {};
    return column_at(scan, column->Cast<BoundColumnRefExpression>());
}

}  // namespace

KeyConditions::KeyConditions(duckdb::LogicalFilter* filter, const LogicalGet& scan,
                             const KeyedTable& table)
    : scan_(scan) {
    if (filter == nullptr) return;
    const auto key = table.key_columns();
    std::set<duckdb::idx_t> fixed;
    filter->SplitPredicates();
    for (const auto& condition : filter->expressions) {
        if (!is_about_key(*condition, scan, key)) continue;
        if (const auto column = fixed_column(*condition, scan)) fixed.insert(*column);
        conditions_.push_back(condition->Copy());
    }
    is_one_key_ = !key.empty() && fixed.size() == key.size();
}

void KeyConditions::add_to(duckdb::unique_ptr<duckdb::LogicalOperator>& rows) const {
    if (conditions_.empty()) return;
    for (auto& child : rows->children) add_to(child);
    if (rows->type != duckdb::LogicalOperatorType::LOGICAL_GET) return;
    auto& scan = rows->Cast<LogicalGet>();
    if (!scan.GetTable() && scan.function.name != kTailFunction)
        return;  // This scan reads the transaction's own writes.
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>();
    for (const auto& condition : conditions_) {
        auto asked = condition->Copy();
        duckdb::ExpressionIterator::VisitExpressionMutable<BoundColumnRefExpression>(
            asked, [&](BoundColumnRefExpression& reference, duckdb::unique_ptr<Expression>&) {
                reference.binding = {scan.table_index,
                                     scanned_column_place(scan, column_at(scan_, reference))};
            });
        filter->expressions.push_back(std::move(asked));
    }
    filter->children.push_back(std::move(rows));
    rows = std::move(filter);
}

}  // namespace dlog::duck
