#include "rowstore/index_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <duckdb/function/create_sort_key.hpp>

#include "base/assert.h"
#include "base/sorted.h"

namespace dlog::duck {
namespace {

using duckdb::Value;

/// IN lists with more value combinations than this are not looked up in the index.
constexpr std::size_t kGroupsMax = 2000;

std::string index_key_of(const Value& value, const SortColumn& column) {
    duckdb::DataChunk row;
    row.InitializeEmpty({value.type()});
    row.data[0].Reference(value);
    row.SetCardinality(1);
    duckdb::Vector key = sort_keys(row, {&column, 1});
    return duckdb::FlatVector::GetData<duckdb::string_t>(key)[0].GetString();
}

/// Returns the column's `=`, IN or IS NULL condition with the fewest values, or null if it has
/// none.
const ScanConditions::Choice* find_choice(const ScanConditions& conditions, duckdb::idx_t column) {
    const ScanConditions::Choice* best = nullptr;
    for (const auto& choice : conditions.choices)
        if (choice.column == column && (!best || choice.values.size() < best->values.size()))
            best = &choice;
    return best;
}

/// Returns one key prefix for each combination of values that the conditions allow in the leading
/// index columns.
std::vector<std::string> fix_columns(const ScanConditions& conditions, IndexPlan& plan) {
    std::vector<std::string> prefixes{""};
    for (const SortColumn& column : plan.index.columns) {
        const auto* const choice = find_choice(conditions, column.column);
        if (choice == nullptr || prefixes.size() * choice->values.size() > kGroupsMax) break;
        std::vector<std::string> longer;
        for (const Value& value : choice->values) {
            const std::string key = index_key_of(value, column);
            for (const std::string& prefix : prefixes) longer.push_back(prefix + key);
        }
        sort_unique(longer);
        prefixes = std::move(longer);
        ++plan.fixed_count;
    }
    return prefixes;
}

/// Narrows a key range over `columns` by the part of `bound` that matches their prefix. Returns
/// false if no column matches.
bool narrow_key_range(KeyRange& range, const ScanConditions::Bound& bound,
                      std::span<const SortColumn> columns) {
    const bool is_descending = columns.front().is_descending;
    std::string key;
    std::size_t count = 0;
    for (; count < std::min(bound.columns.size(), columns.size()); ++count) {
        const SortColumn& column = columns[count];
        if (column.column != bound.columns[count] || column.is_descending != is_descending) break;
        key += index_key_of(bound.values[count], column);
    }
    if (count == 0) return false;
    const bool is_inclusive = bound.is_inclusive || count < bound.columns.size();
    if (bound.is_lower != is_descending)
        range.from = std::max(range.from, is_inclusive ? key : after(key));
    else
        range.to = std::min(range.to, is_inclusive ? after(key) : key);
    return true;
}

/// Matches ORDER BY against the index. Returns whether the statement wants NULLS FIRST in the first
/// index column that is not fixed to a value.
bool follow_orders(const ScanConditions& conditions, IndexPlan& plan) {
    const std::span<const SortColumn> columns = plan.index.columns;
    const auto is_constant = [&](duckdb::idx_t column) {
        const auto* const choice = find_choice(conditions, column);
        return (choice != nullptr && choice->values.size() == 1) ||
               std::ranges::count(columns.first(plan.fixed_count), column, &SortColumn::column) > 0;
    };
    bool has_nulls_first = false;
    for (const ScanConditions::Order& order : conditions.orders) {
        if (order.column && is_constant(*order.column)) continue;
        const std::size_t next = plan.fixed_count + plan.misplaces_nulls.size();
        const bool is_first = plan.misplaces_nulls.empty();
        const bool is_next = next < columns.size() && order.column == columns[next].column;
        const bool is_backward = is_next && order.is_descending != columns[next].is_descending;
        plan.has_other_orders = !is_next || (!is_first && is_backward != plan.is_backward);
        if (plan.has_other_orders) break;
        plan.is_backward = is_backward;
        // The first column's NULLs are a separate range, which can be read first or last.
        if (is_first) has_nulls_first = order.has_nulls_first;
        plan.misplaces_nulls.push_back(!is_first && order.has_nulls_first != order.is_descending);
    }
    if (!plan.has_other_orders || !plan.misplaces_nulls.empty()) plan.limit = conditions.limit;
    return has_nulls_first;
}

/// Returns the key ranges of the index columns that are not fixed to a value, in read order.
std::vector<KeyRange> find_ranges(const KeyedTable& table, const ScanConditions& conditions,
                                  bool has_nulls_first, IndexPlan& plan) {
    KeyRange all{.from = "", .to = after("")};
    const auto columns = std::span<const SortColumn>(plan.index.columns).subspan(plan.fixed_count);
    if (columns.empty()) return {all};
    for (const auto& bound : conditions.bounds)
        plan.is_bounded |= narrow_key_range(all, bound, columns);
    const SortColumn& first = columns.front();
    const std::string null =
        index_key_of(Value(table.GetColumn(duckdb::LogicalIndex(first.column)).Type()), first);
    std::vector<KeyRange> ranges{all};
    if (first.is_descending)
        ranges[0].from = std::max(all.from, after(null));
    else
        ranges[0].to = std::min(all.to, null);
    if (std::ranges::count(conditions.never_null, first.column) == 0)
        ranges.insert(has_nulls_first ? ranges.begin() : ranges.end(),
                      {.from = std::max(all.from, null), .to = std::min(all.to, after(null))});
    std::erase_if(ranges, [](const KeyRange& range) { return range.from >= range.to; });
    return ranges;
}

/// Ranks plans. Tables have no statistics, so we assume that more conditions select fewer rows.
std::tuple<std::size_t, bool, std::size_t> merit(const IndexPlan& plan) {
    return {plan.fixed_count, plan.is_bounded, plan.misplaces_nulls.size()};
}

}  // namespace

duckdb::Vector sort_keys(duckdb::DataChunk& rows, std::span<const SortColumn> columns) {
    using duckdb::OrderByNullType;
    using duckdb::OrderType;
    DLOG_ASSERT(!columns.empty() && columns.size() <= rows.ColumnCount(), columns.size());
    duckdb::DataChunk sorted;
    duckdb::vector<duckdb::OrderModifiers> orders;
    for (std::size_t i = 0; i < columns.size(); ++i) {
        sorted.data.emplace_back(rows.data[i]);
        if (columns[i].is_descending)
            orders.emplace_back(OrderType::DESCENDING, OrderByNullType::NULLS_FIRST);
        else
            orders.emplace_back(OrderType::ASCENDING, OrderByNullType::NULLS_LAST);
    }
    sorted.SetCapacity(rows.size());
    sorted.SetCardinality(rows.size());
    duckdb::Vector keys(duckdb::LogicalType::BLOB, rows.size());
    duckdb::CreateSortKeyHelpers::CreateSortKey(sorted, orders, keys);
    keys.Flatten(rows.size());
    return keys;
}

/// Each column's key begins with a NULL marker byte, which is less than 0xFF.
std::string after(std::string key) {
    return std::move(key) + '\xFF';
}

std::vector<IndexPlan> plan_indexes(const KeyedTable& table, const ScanConditions& conditions) {
    std::vector<IndexPlan> plans;
    if (conditions.choices.empty() && conditions.bounds.empty() && !conditions.limit) return plans;
    for (TableIndex& index : usable_indexes(table)) {
        IndexPlan plan{.index = std::move(index)};
        const std::vector<std::string> prefixes = fix_columns(conditions, plan);
        const bool has_nulls_first = conditions.limit && follow_orders(conditions, plan);
        const std::vector<KeyRange> ranges = find_ranges(table, conditions, has_nulls_first, plan);
        const bool is_ordered = !plan.misplaces_nulls.empty();
        if (plan.fixed_count == 0 && !plan.is_bounded && !is_ordered) continue;
        // The keys of RDF triples are long, and the subject column has its own index.
        if (!plan.index.is_declared && !is_ordered && table.topic()->model == "facts") continue;
        for (const std::string& prefix : prefixes) {
            auto& group = plan.groups.emplace_back();
            for (const auto& [from, to] : ranges) group.push_back({prefix + from, prefix + to});
        }
        const auto later = std::ranges::upper_bound(plans, merit(plan), std::greater(), merit);
        plans.insert(later, std::move(plan));
    }
    return plans;
}

}  // namespace dlog::duck
