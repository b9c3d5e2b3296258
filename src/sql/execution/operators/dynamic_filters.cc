/// A join pushes its key range down to the scans below it, and a top-N operator pushes its boundary
/// value. DuckDB 1.5 pushes across every operator in between, even if that changes the result:
/// LIMIT then counts different rows (duckdb #22924), and a filter for one STRUCT member is applied
/// to another (duckdb #23903).
#include "operators/dynamic_filters.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <duckdb/execution/operator/join/join_filter_pushdown.hpp>
#include <duckdb/optimizer/join_filter_pushdown_optimizer.hpp>
#include <duckdb/planner/filter/conjunction_filter.hpp>
#include <duckdb/planner/filter/constant_filter.hpp>
#include <duckdb/planner/filter/dynamic_filter.hpp>
#include <duckdb/planner/filter/optional_filter.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalOperatorType;
using duckdb::TableFilterType;

/// A table scan, and the limits on the dynamic filters that higher operators may push down to it.
struct Scan {
    duckdb::LogicalGet* get = nullptr;
    /// The columns that may be filtered, as positions among the columns read. Unset means all.
    std::optional<std::set<idx_t>> columns = {};
    /// Whether filtering out rows makes NULL-padded rows appear instead, as in an outer join.
    bool leaves_nulls = false;
};
using Scans = std::vector<Scan>;

void allow_only(Scan& scan, const std::set<idx_t>& columns) {
    if (!scan.columns) {
        scan.columns = columns;
        return;
    }
    std::erase_if(*scan.columns, [&](idx_t column) { return !columns.contains(column); });
}

/// DISTINCT ON picks one row per key. A filter on the key is safe: it drops all of a key's rows or
/// none.
void allow_keys(const duckdb::LogicalDistinct& distinct, Scans& scans) {
    std::map<const duckdb::LogicalGet*, std::set<idx_t>> keys;
    for (const auto& key : distinct.distinct_targets) {
        if (key->GetExpressionType() != duckdb::ExpressionType::BOUND_COLUMN_REF) continue;
        duckdb::JoinFilterPushdownColumn column;
        column.probe_column_index = key->Cast<duckdb::BoundColumnRefExpression>().binding;
        duckdb::vector<duckdb::PushdownFilterTarget> found;
        duckdb::JoinFilterPushdownOptimizer::GetPushdownFilterTargets(*distinct.children.at(0),
                                                                      {column}, found);
        for (const auto& target : found)
            keys[&target.get].insert(target.columns.at(0).probe_column_index.column_index);
    }
    for (Scan& scan : scans) allow_only(scan, keys[scan.get]);
}

void check_join(duckdb::LogicalComparisonJoin& join, const Scans& scans) {
    if (!join.filter_pushdown) return;
    std::erase_if(join.filter_pushdown->probe_info, [&](const auto& target) {
        const auto scan = std::ranges::find_if(scans, [&](const Scan& each) {
            return each.get->dynamic_filters.get() == target.dynamic_filters.get();
        });
        if (scan == scans.end()) return true;
        return scan->columns && !std::ranges::all_of(target.columns, [&](const auto& column) {
                   return scan->columns->contains(column.probe_column_index.column_index);
               });
    });
}

bool contains(const duckdb::TableFilter& filter, const duckdb::DynamicFilterData& wanted) {
    const auto in_one = [&](const auto& child) { return contains(*child, wanted); };
    switch (filter.filter_type) {
        case TableFilterType::DYNAMIC_FILTER:
            return filter.Cast<duckdb::DynamicFilter>().filter_data.get() == &wanted;
        case TableFilterType::OPTIONAL_FILTER:
            return in_one(filter.Cast<duckdb::OptionalFilter>().child_filter);
        case TableFilterType::CONJUNCTION_OR:
            return std::ranges::any_of(filter.Cast<duckdb::ConjunctionOrFilter>().child_filters,
                                       in_one);
        case TableFilterType::CONJUNCTION_AND:
            return std::ranges::any_of(filter.Cast<duckdb::ConjunctionAndFilter>().child_filters,
                                       in_one);
        default:
            return false;
    }
}

/// DuckDB stores a scan's filters by column. If several members of one STRUCT are read separately,
/// it applies the filter to the first. It also compares the filter's value with a column of another
/// type as if the types were equal.
bool finds_column(const duckdb::LogicalGet& get, idx_t column,
                  const duckdb::DynamicFilterData& data) {
    const duckdb::ColumnIndex* found = nullptr;
    for (const auto& read : get.GetColumnIds()) {
        if (read.GetPrimaryIndex() != column) continue;
        if (found != nullptr) return false;
        found = &read;
    }
    return found != nullptr && get.GetColumnType(*found).id() == data.filter->constant.type().id();
}

void check_top(duckdb::LogicalTopN& top, const Scans& scans) {
    if (!top.dynamic_filter) return;
    const bool has_nulls_first =
        top.orders.at(0).null_order == duckdb::OrderByNullType::NULLS_FIRST;
    const auto is_wrong = [&](const Scan& scan) {
        return std::ranges::any_of(scan.get->table_filters.filters, [&](const auto& each) {
            const auto& [column, filter] = each;
            return contains(*filter, *top.dynamic_filter) &&
                   (scan.columns || (scan.leaves_nulls && has_nulls_first) ||
                    !finds_column(*scan.get, column, *top.dynamic_filter));
        });
    };
    // Disconnect the dynamic filter. Its boundary value is then never set, so it accepts all rows.
    if (std::ranges::any_of(scans, is_wrong)) top.dynamic_filter.reset();
}

/// Returns the scans in the subtree of `plan`.
Scans check_scans(duckdb::LogicalOperator& plan) {
    Scans scans;
    for (const auto& child : plan.children)
        std::ranges::move(check_scans(*child), std::back_inserter(scans));
    const auto leave_nulls = [&] {
        for (Scan& scan : scans) scan.leaves_nulls = true;
    };
    switch (plan.type) {
        case LogicalOperatorType::LOGICAL_GET:
            scans.push_back({.get = &plan.Cast<duckdb::LogicalGet>()});
            break;
        case LogicalOperatorType::LOGICAL_COMPARISON_JOIN: {
            auto& join = plan.Cast<duckdb::LogicalComparisonJoin>();
            check_join(join, scans);
            if (join.join_type == duckdb::JoinType::RIGHT ||
                join.join_type == duckdb::JoinType::OUTER)
                leave_nulls();
            break;
        }
        case LogicalOperatorType::LOGICAL_TOP_N:
            check_top(plan.Cast<duckdb::LogicalTopN>(), scans);
            [[fallthrough]];
        case LogicalOperatorType::LOGICAL_LIMIT:
            for (Scan& scan : scans) allow_only(scan, {});
            break;
        case LogicalOperatorType::LOGICAL_DISTINCT: {
            const auto& distinct = plan.Cast<duckdb::LogicalDistinct>();
            if (distinct.distinct_type == duckdb::DistinctType::DISTINCT_ON)
                allow_keys(distinct, scans);
            break;
        }
        case LogicalOperatorType::LOGICAL_AGGREGATE_AND_GROUP_BY:
            // With ROLLUP or other grouping sets, each row also counts towards a group whose key is
            // NULL.
            if (plan.Cast<duckdb::LogicalAggregate>().grouping_sets.size() > 1) leave_nulls();
            break;
        default:
            break;
    }
    return scans;
}

}  // namespace

void register_dynamic_filters(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = [](duckdb::OptimizerExtensionInput&,
                                     duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
        check_scans(*plan);
    };
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
