/// Optimizes plans that need only the first or last records of each partition, such as ORDER BY
/// _timestamp DESC LIMIT 10 or max(_offset). Runs after DuckDB's optimizer, which normalizes
/// equivalent queries.
#include <algorithm>

#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionType;
using duckdb::LogicalOperator;
using duckdb::LogicalOperatorType;

/// A query that needs more records than this uses a regular scan.
constexpr std::size_t kMostRecords = 10000;

struct Column {
    ScanData* scan = nullptr;
    Source source = Source::kRow;
};

/// Whether the scan has filters that affect the result. Optional and dynamic filters only save
/// work.
bool has_filters(const duckdb::LogicalGet& get) {
    return std::ranges::any_of(get.table_filters.filters, [](const auto& each) {
        return each.second->filter_type != duckdb::TableFilterType::OPTIONAL_FILTER &&
               each.second->filter_type != duckdb::TableFilterType::DYNAMIC_FILTER;
    });
}

/// Resolves `expression`, evaluated above `below`, to a topic column, provided that no operator in
/// between adds or removes rows.
Column find_topic_column(LogicalOperator& below, const duckdb::Expression& expression) {
    if (expression.GetExpressionType() != ExpressionType::BOUND_COLUMN_REF) return {};
    auto binding = expression.Cast<duckdb::BoundColumnRefExpression>().binding;
    LogicalOperator* at = &below;
    while (at->type == LogicalOperatorType::LOGICAL_PROJECTION) {
        const auto& column = *at->expressions.at(binding.column_index);
        if (column.GetExpressionType() != ExpressionType::BOUND_COLUMN_REF) return {};
        binding = column.Cast<duckdb::BoundColumnRefExpression>().binding;
        at = at->children[0].get();
    }
    if (at->type != LogicalOperatorType::LOGICAL_GET) return {};
    auto& get = at->Cast<duckdb::LogicalGet>();
    if (get.function.name != kScanName || get.extra_info.sample_options || has_filters(get))
        return {};
    auto& scan = get.bind_data->Cast<ScanData>();
    return {&scan,
            scan.table.source(get.GetColumnIds().at(binding.column_index).GetPrimaryIndex())};
}

void shorten_order(LogicalOperator& below, const duckdb::vector<duckdb::BoundOrderByNode>& orders,
                   std::size_t count) {
    if (orders.empty() || orders[0].type != duckdb::OrderType::DESCENDING || count > kMostRecords)
        return;
    const Column column = find_topic_column(below, *orders[0].expression);
    if (column.source != Source::kTimestamp && column.source != Source::kOffset) return;
    column.scan->ends = Ends{.last = std::max<std::size_t>(count, 1), .by = column.source};
}

void shorten_limit(duckdb::LogicalLimit& limit) {
    if (limit.limit_val.Type() != duckdb::LimitNodeType::CONSTANT_VALUE) return;
    std::size_t count = limit.limit_val.GetConstantValue();
    if (limit.offset_val.Type() == duckdb::LimitNodeType::CONSTANT_VALUE)
        count += limit.offset_val.GetConstantValue();
    else if (limit.offset_val.Type() != duckdb::LimitNodeType::UNSET)
        return;
    LogicalOperator* at = limit.children[0].get();
    while (at->type == LogicalOperatorType::LOGICAL_PROJECTION) at = at->children[0].get();
    if (at->type == LogicalOperatorType::LOGICAL_ORDER_BY)
        shorten_order(*at->children[0], at->Cast<duckdb::LogicalOrder>().orders, count);
}

/// Handles aggregates that are only min(_offset) and max(_offset), or only max(_timestamp).
void shorten_aggregate(duckdb::LogicalAggregate& aggregate) {
    if (!aggregate.groups.empty() || aggregate.expressions.empty()) return;
    Ends ends{.last = 1};
    ScanData* scan = nullptr;
    for (std::size_t i = 0; i < aggregate.expressions.size(); ++i) {
        const auto& each = aggregate.expressions[i]->Cast<duckdb::BoundAggregateExpression>();
        const bool is_min = each.function.name == "min";
        if ((!is_min && each.function.name != "max") || each.filter || each.children.size() != 1)
            return;
        const Column column = find_topic_column(*aggregate.children[0], *each.children[0]);
        if (i > 0 && column.source != ends.by) return;
        if (column.source != Source::kOffset && (column.source != Source::kTimestamp || is_min))
            return;
        ends.by = column.source;
        ends.first = ends.first || is_min;
        scan = column.scan;
    }
    if (!ends.first || scan->timestamps.has_all()) scan->ends = ends;
}

void shorten(LogicalOperator& plan) {
    if (plan.type == LogicalOperatorType::LOGICAL_TOP_N) {
        auto& top = plan.Cast<duckdb::LogicalTopN>();
        shorten_order(*top.children[0], top.orders, top.limit + top.offset);
    } else if (plan.type == LogicalOperatorType::LOGICAL_LIMIT) {
        shorten_limit(plan.Cast<duckdb::LogicalLimit>());
    } else if (plan.type == LogicalOperatorType::LOGICAL_AGGREGATE_AND_GROUP_BY) {
        shorten_aggregate(plan.Cast<duckdb::LogicalAggregate>());
    }
    for (const auto& child : plan.children) shorten(*child);
}

}  // namespace

void register_shortcuts(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = [](duckdb::OptimizerExtensionInput&,
                                     duckdb::unique_ptr<LogicalOperator>& plan) { shorten(*plan); };
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
