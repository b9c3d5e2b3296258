#include "columnstore/scan_order.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <duckdb/planner/expression/bound_window_expression.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_join.hpp>

#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

/// Up to this many records are cheaper to read from the log than a file is to sort.
constexpr duckdb::idx_t kFirstRowsMax = 100'000;

/// DuckDB also marks avg() and sums of floats, whose rounding depends on the order. That order
/// already varies with the scan's threads.
bool needs_ordered_input(const duckdb::unique_ptr<duckdb::Expression>& expression) {
    const auto& call = expression->Cast<duckdb::BoundAggregateExpression>();
    const std::string& name = call.function.name;
    return call.function.order_dependent == duckdb::AggregateOrderDependent::ORDER_DEPENDENT &&
           !call.order_bys &&
           (!call.return_type.IsNumeric() || name == "first" || name == "last" ||
            name == "any_value" || name == "arbitrary");
}

bool is_ordered_window(const duckdb::unique_ptr<duckdb::Expression>& expression) {
    return !expression->Cast<duckdb::BoundWindowExpression>().orders.empty();
}

/// SQL cannot say that a streamed result may have any order, so a constant column of this name
/// does.
bool waives_order(const duckdb::unique_ptr<duckdb::Expression>& expression) {
    return expression->GetAlias() == "_any_order" && expression->IsFoldable();
}

bool is_small_limit(const duckdb::LogicalLimit& limit) {
    const auto is_small = [](const duckdb::BoundLimitNode& node) {
        return node.Type() == duckdb::LimitNodeType::CONSTANT_VALUE &&
               node.GetConstantValue() <= kFirstRowsMax;
    };
    return is_small(limit.limit_val) &&
           (limit.offset_val.Type() == duckdb::LimitNodeType::UNSET || is_small(limit.offset_val));
}

/// Returns the order that `plan` needs from one child, to return its own rows in `wanted` order.
ScanOrder order_of_child(const duckdb::LogicalOperator& plan, std::size_t child, ScanOrder wanted) {
    using enum duckdb::LogicalOperatorType;
    const auto any_if = [](bool is_any) { return is_any ? ScanOrder::kAny : ScanOrder::kLog; };
    switch (plan.type) {
        case LOGICAL_ORDER_BY:
        case LOGICAL_TOP_N:
            return ScanOrder::kAny;
        case LOGICAL_AGGREGATE_AND_GROUP_BY:
            return any_if(std::ranges::none_of(plan.expressions, needs_ordered_input));
        case LOGICAL_WINDOW:
            return any_if(std::ranges::all_of(plan.expressions, is_ordered_window));
        case LOGICAL_DISTINCT:
            return any_if(plan.Cast<duckdb::LogicalDistinct>().distinct_type ==
                          duckdb::DistinctType::DISTINCT);
        case LOGICAL_LIMIT:
            return is_small_limit(plan.Cast<duckdb::LogicalLimit>()) ? ScanOrder::kFirstRows
                                                                     : ScanOrder::kLog;
        case LOGICAL_PROJECTION:
            return std::ranges::any_of(plan.expressions, waives_order) ? ScanOrder::kAny : wanted;
        case LOGICAL_MATERIALIZED_CTE:
            return child == 0 ? ScanOrder::kLog : wanted;
        case LOGICAL_COMPARISON_JOIN: {
            const duckdb::JoinType type = plan.Cast<duckdb::LogicalJoin>().join_type;
            const bool only_tests = type == duckdb::JoinType::SEMI ||
                                    type == duckdb::JoinType::ANTI ||
                                    type == duckdb::JoinType::MARK;
            return any_if(wanted == ScanOrder::kAny || (only_tests && child == 1));
        }
        case LOGICAL_FILTER:
        case LOGICAL_UNNEST:
        case LOGICAL_UNION:
        case LOGICAL_ANY_JOIN:
        case LOGICAL_DELIM_JOIN:
        case LOGICAL_CROSS_PRODUCT:
            return any_if(wanted == ScanOrder::kAny);
        default:
            return ScanOrder::kLog;
    }
}

void set_orders(duckdb::LogicalOperator& plan, ScanOrder wanted) {
    if (plan.type == duckdb::LogicalOperatorType::LOGICAL_GET) {
        auto& get = plan.Cast<duckdb::LogicalGet>();
        if (get.function.name == kScanName && !get.extra_info.sample_options)
            get.bind_data->Cast<ScanData>().order = wanted;
    }
    for (std::size_t i = 0; i < plan.children.size(); ++i)
        set_orders(*plan.children[i], order_of_child(plan, i, wanted));
}

}  // namespace

void register_scan_orders(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = [](duckdb::OptimizerExtensionInput&,
                                     duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
        set_orders(*plan, ScanOrder::kLog);
    };
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
