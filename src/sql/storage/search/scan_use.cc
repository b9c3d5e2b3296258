#include "search/scan_use.h"

#include <algorithm>
#include <map>
#include <utility>

#include <duckdb/planner/expression/bound_case_expression.hpp>
#include <duckdb/planner/expression/bound_window_expression.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "operators/fixed_values.h"
#include "operators/keyed_scan.h"
#include "rowstore/scan_conditions.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::ExpressionType;
using duckdb::LogicalOperator;

/// Inlining nested projections can grow an expression exponentially.
constexpr int kInlinedReferencesMax = 256;
/// A query that needs more rows than this gains little from a ranked search.
constexpr duckdb::idx_t kRankedRowsMax = 100'000;

/// Returns the query of an uncorrelated scalar subquery, which DuckDB wraps in the aggregate
/// `first`, or null for any other plan.
const LogicalOperator* scalar_subquery(const LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_PROJECTION || plan.expressions.size() != 1 ||
        plan.children[0]->type != Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
        return nullptr;
    const auto& aggregate = plan.children[0]->Cast<duckdb::LogicalAggregate>();

    if (!aggregate.groups.empty() || aggregate.grouping_sets.size() > 1 ||
        aggregate.expressions.size() != 2 ||
        plan.expressions[0]->GetExpressionType() != ExpressionType::CASE_EXPR)
        return nullptr;
    const auto& first = aggregate.expressions[0]->Cast<duckdb::BoundAggregateExpression>();
    const auto& result = *plan.expressions[0]->Cast<duckdb::BoundCaseExpression>().else_expr;
    const auto& checks = plan.expressions[0]->Cast<duckdb::BoundCaseExpression>().case_checks;
    const BoundColumnRefExpression value(first.return_type, {aggregate.aggregate_index, 0});
    if (first.function.name != "first" || first.filter || !result.Equals(value) ||
        checks.size() != 1 || call_arguments(*checks[0].then_expr, "error") == nullptr)
        return nullptr;
    const LogicalOperator& query = *aggregate.children[0];
    const bool is_direct = query.type == Operator::LOGICAL_PROJECTION &&
                           first.children.at(0)->Equals(BoundColumnRefExpression(
                               first.return_type, {query.GetTableIndex().at(0), 0}));
    return is_direct ? &query : nullptr;
}

/// Evaluates `SELECT column FROM t WHERE primary_key = constant`, which is how pgvector's manual
/// finds the neighbours of a row. Returns nothing for any other query, or if there is no such row.
std::optional<duckdb::Value> look_up_value(duckdb::ClientContext& context,
                                           const LogicalOperator& query) {
    const LogicalOperator& filter = *query.children[0];
    if (filter.type != Operator::LOGICAL_FILTER ||
        filter.children[0]->type != Operator::LOGICAL_GET)
        return {};
    const auto& get = filter.children[0]->Cast<duckdb::LogicalGet>();
    if (get.function.name != kKeyedScanName) return {};
    const auto& scan = get.bind_data->Cast<KeyedScanData>();
    const auto column = scanned_column(get, *query.expressions[0]);
    const auto key = find_whole_key(context, filter.Cast<duckdb::LogicalFilter>(), get, scan.table);
    if (!column || *column >= scan.table.sources().size() || !key ||
        key->size() != filter.expressions.size() ||
        !LogTransaction::of(context).changes(scan.table.topic()).all().empty())
        return {};
    std::optional<duckdb::Value> value;
    const std::string text = record_key_of(scan.table, *key);
    open_lookup(context, scan.table, {*column}, scan.at)
        .search_keys({text}, [&](duckdb::DataChunk& rows, duckdb::idx_t row) {
            value = rows.GetValue(0, row);
        });
    return value;
}

/// Walks up the plan from the scan.
class ScanUseReader {
  public:
    ScanUseReader(duckdb::ClientContext& context, const duckdb::LogicalGet& scan)
        : context_(context), scan_(scan) {}

    /// Returns false if the operators above this one cannot restrict the scan's rows.
    bool read(LogicalOperator& plan, const LogicalOperator& child) {
        switch (plan.type) {
            case Operator::LOGICAL_PROJECTION:
                projections_[plan.GetTableIndex().at(0)] = &plan;
                return true;
            case Operator::LOGICAL_FILTER:
                // Removing rows early would change the results of a window function.
                if (has_window_) return false;
                for (BoundPtr& condition : plan.expressions) read_filter(condition);
                return true;
            case Operator::LOGICAL_WINDOW:
                has_window_ = true;
                return std::ranges::all_of(plan.expressions,
                                           [&](const BoundPtr& call) { return read_rank(*call); });
            case Operator::LOGICAL_ORDER_BY:
                is_sorted_ = true;
                read_order(plan.Cast<duckdb::LogicalOrder>().orders);
                return true;
            case Operator::LOGICAL_LIMIT:
                read_limit(plan.Cast<duckdb::LogicalLimit>());
                return false;
            default:
                if (!read_subquery(plan, child)) can_count_rows_ = false;
                return passes_rows_on(plan, child);
        }
    }

    ScanUse take() { return std::move(use_); }

  private:
    /// Returns null if the expression is volatile or depends on anything but the scan's columns.
    BoundPtr inlined(const duckdb::Expression& expression, int& budget) const {
        if (expression.IsVolatile() || expression.HasSubquery() || expression.HasParameter())
            return nullptr;
        BoundPtr copy = expression.Copy();
        bool is_complete = true;
        duckdb::ExpressionIterator::VisitExpressionMutable<BoundColumnRefExpression>(
            copy, [&](BoundColumnRefExpression& reference, BoundPtr& place) {
                BoundPtr definition = --budget < 0 ? nullptr : definition_of(reference, budget);
                is_complete = is_complete && definition;
                if (definition) place = std::move(definition);
            });
        return is_complete ? std::move(copy) : nullptr;
    }

    BoundPtr inlined(const duckdb::Expression& expression) const {
        int budget = kInlinedReferencesMax;
        return inlined(expression, budget);
    }

    BoundPtr definition_of(const BoundColumnRefExpression& reference, int& budget) const {
        const auto [table, column] = reference.binding;
        if (reference.depth > 0) return nullptr;
        if (table == scan_.table_index) return reference.Copy();
        if (const auto found = projections_.find(table); found != projections_.end())
            return inlined(*found->second->expressions.at(column), budget);
        const auto subquery = subqueries_.find(table);
        if (subquery == subqueries_.end()) return nullptr;
        const auto value = look_up_value(context_, *subquery->second);
        return value ? duckdb::make_uniq<duckdb::BoundConstantExpression>(*value) : nullptr;
    }

    /// A scalar subquery is a cross product with exactly one row.
    bool read_subquery(const LogicalOperator& plan, const LogicalOperator& child) {
        if (plan.type != Operator::LOGICAL_CROSS_PRODUCT || plan.children[0].get() != &child)
            return false;
        const LogicalOperator* const query = scalar_subquery(*plan.children[1]);
        if (query != nullptr) subqueries_[plan.children[1]->GetTableIndex().at(0)] = query;
        return query != nullptr;
    }

    void read_filter(BoundPtr& original) {
        BoundPtr condition = inlined(*original);
        if (condition)
            use_.filters.push_back({std::move(condition), &original});
        else
            can_count_rows_ = false;
    }

    /// The rank of a row depends only on the rows that sort before it.
    bool read_rank(const duckdb::Expression& call) {
        const ExpressionType type = call.GetExpressionType();
        if (type != ExpressionType::WINDOW_ROW_NUMBER && type != ExpressionType::WINDOW_RANK &&
            type != ExpressionType::WINDOW_RANK_DENSE)
            return false;
        const auto& window = call.Cast<duckdb::BoundWindowExpression>();
        read_order(window.orders);
        return window.partitions.empty() && window.arg_orders.empty();
    }

    /// All sorts below the LIMIT must agree on their first key.
    void read_order(const duckdb::vector<duckdb::BoundOrderByNode>& orders) {
        BoundPtr key = orders.empty() ? nullptr : inlined(*orders[0].expression);
        if (!key) {
            can_count_rows_ = false;
            return;
        }
        const auto& known = use_.order;
        ScanUse::Order order{
            .key = std::move(key),
            .is_descending = orders[0].type == duckdb::OrderType::DESCENDING,
            .has_nulls_first = orders[0].null_order == duckdb::OrderByNullType::NULLS_FIRST,
            .needs_ties = orders.size() > 1 || (known && known->needs_ties)};
        if (known &&
            (!known->key->Equals(*order.key) || known->is_descending != order.is_descending ||
             known->has_nulls_first != order.has_nulls_first))
            can_count_rows_ = false;
        use_.order = std::move(order);
    }

    void read_limit(const duckdb::LogicalLimit& limit) {
        const auto number_of = [](const duckdb::BoundLimitNode& node) {
            return node.Type() == duckdb::LimitNodeType::CONSTANT_VALUE
                       ? std::min(node.GetConstantValue(), kRankedRowsMax + 1)
                       : kRankedRowsMax + 1;
        };
        const bool has_offset = limit.offset_val.Type() != duckdb::LimitNodeType::UNSET;
        const auto count =
            number_of(limit.limit_val) + (has_offset ? number_of(limit.offset_val) : 0);
        if (can_count_rows_ && (is_sorted_ || !has_window_) && count > 0 && count <= kRankedRowsMax)
            use_.limit = count;
    }

    duckdb::ClientContext& context_;
    const duckdb::LogicalGet& scan_;
    /// Both maps are keyed by the table index of the operator's output.
    std::map<duckdb::idx_t, const LogicalOperator*> projections_;
    std::map<duckdb::idx_t, const LogicalOperator*> subqueries_;
    /// Whether exactly the rows that pass `use_.filters` reach the current operator.
    bool can_count_rows_ = true;
    bool has_window_ = false;
    bool is_sorted_ = false;
    ScanUse use_;
};

}  // namespace

std::optional<duckdb::column_t> scanned_column(const duckdb::LogicalGet& scan,
                                               const duckdb::Expression& expression) {
    if (expression.GetExpressionType() != ExpressionType::BOUND_COLUMN_REF) return {};
    const auto& binding = expression.Cast<BoundColumnRefExpression>().binding;
    if (binding.table_index != scan.table_index) return {};
    return scan.GetColumnIds().at(binding.column_index).GetPrimaryIndex();
}

ScanUse find_scan_use(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                      std::span<LogicalOperator* const> above) {
    ScanUseReader reader(context, scan);
    const LogicalOperator* child = &scan;
    for (; !above.empty() && reader.read(*above.back(), *child);
         above = above.first(above.size() - 1))
        child = above.back();
    return reader.take();
}

}  // namespace dlog::duck
