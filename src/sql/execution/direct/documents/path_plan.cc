#include "direct/documents/path_plan.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/bound_unnest_expression.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_unnest.hpp>

#include "direct/documents/containment_path.h"
#include "direct/documents/path_cache.h"
#include "direct/documents/path_function.h"
#include "duck/plan_expressions.h"
#include "duck/spilled_inserts.h"
#include "operators/fixed_values.h"
#include "rowstore/store_snapshots.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::Expression;
using duckdb::LogicalOperator;

/// Whether a column that is added to the operator's input is also in its output.
bool passes_added_columns(const LogicalOperator& plan) {
    using enum duckdb::LogicalOperatorType;
    constexpr Operator kPassing[] = {
        LOGICAL_FILTER,   LOGICAL_UNNEST,          LOGICAL_WINDOW,        LOGICAL_CROSS_PRODUCT,
        LOGICAL_ANY_JOIN, LOGICAL_COMPARISON_JOIN, LOGICAL_DEPENDENT_JOIN};
    return std::ranges::count(kPassing, plan.type) > 0;
}

/// Whether the statement may stop before the operator has seen most of its input.
bool is_below_limit(std::span<LogicalOperator* const> above) {
    for (auto parent = above.rbegin(); parent != above.rend(); ++parent)
        if ((*parent)->type != Operator::LOGICAL_PROJECTION &&
            (*parent)->type != Operator::LOGICAL_UNNEST)
            return (*parent)->type == Operator::LOGICAL_LIMIT;
    return false;
}

/// Returns the list if the join is `FROM ..., unnest(list)`, and the list reads one outer column.
BoundPtr* lateral_list(duckdb::LogicalDependentJoin& join) {
    if (!join.is_lateral_join || join.join_type != duckdb::JoinType::INNER || join.join_condition ||
        !join.conditions.empty() || !join.arbitrary_expressions.empty() ||
        join.correlated_columns.size() != 1)
        return nullptr;
    LogicalOperator* rows = join.children.at(1).get();
    for (; rows->type == Operator::LOGICAL_PROJECTION; rows = rows->children.at(0).get()) {
        const Expression& output = *rows->expressions.at(0);
        if (rows->expressions.size() != 1 ||
            output.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COLUMN_REF ||
            output.Cast<BoundColumnRefExpression>().depth > 0)
            return nullptr;
    }
    if (rows->type != Operator::LOGICAL_GET || rows->children.size() != 1) return nullptr;
    const auto& function = rows->Cast<duckdb::LogicalGet>();
    LogicalOperator& arguments = *rows->children[0];
    const bool is_plain =
        function.function.name == "unnest" && function.returned_types.size() == 1 &&
        arguments.type == Operator::LOGICAL_PROJECTION && arguments.expressions.size() == 1 &&
        arguments.expressions[0]->return_type ==
            duckdb::LogicalType::LIST(function.returned_types[0]) &&
        arguments.children.at(0)->type == Operator::LOGICAL_DUMMY_SCAN;
    return is_plain ? &arguments.expressions[0] : nullptr;
}

const duckdb::LogicalGet* find_keyed_scan(const LogicalOperator& plan, duckdb::idx_t table_index) {
    if (plan.type == Operator::LOGICAL_GET) {
        const auto& get = plan.Cast<duckdb::LogicalGet>();
        return get.table_index == table_index && get.function.name == kKeyedScanName ? &get
                                                                                     : nullptr;
    }
    for (const auto& child : plan.children)
        if (const auto* const found = find_keyed_scan(*child, table_index)) return found;
    return nullptr;
}

class PathRewriter {
  public:
    PathRewriter(duckdb::ClientContext& context, duckdb::LogicalGet& scan)
        : context_(context), scan_(scan), data_(scan.bind_data->Cast<KeyedScanData>()) {}

    void rewrite(LogicalOperator& plan, bool is_scanned) {
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(
            plan, [&](BoundPtr* expression) { rewrite(*expression, is_scanned); });
    }

    /// Replaces the paths on the elements of a list, such as `item->>'sku'`, by further columns of
    /// `unnest`. Their lists have the same lengths. `readers` are the operators above `unnest`.
    void rewrite_elements(duckdb::LogicalUnnest& unnest, std::span<LogicalOperator* const> readers,
                          bool is_scanned) {
        if (unnest.expressions.size() != 1) return;
        const auto list = as_path_expression(
            context_, *unnest.expressions[0]->Cast<duckdb::BoundUnnestExpression>().child, scan_);
        if (!list) return;
        const duckdb::ColumnBinding element(unnest.unnest_index, 0);
        std::vector<BoundColumnRefExpression*> added;
        // Other operators and subqueries may read the element without an expression in `readers`.
        bool is_element_read =
            passes_added_columns(*readers.front()) ||
            std::ranges::count(readers, Operator::LOGICAL_DEPENDENT_JOIN, &LogicalOperator::type);
        const auto replace = [&](BoundPtr& expression, const Expression& path) {
            auto values = cached(as_element_path(context_, path, element, *list), is_scanned);
            if (!values) return false;
            auto column = duckdb::make_uniq<duckdb::BoundUnnestExpression>(expression->return_type);
            column->child = std::move(values);
            expression = duckdb::make_uniq<BoundColumnRefExpression>(
                expression->GetAlias(), column->return_type,
                duckdb::ColumnBinding(unnest.unnest_index, unnest.expressions.size()));
            added.push_back(&expression->Cast<BoundColumnRefExpression>());
            unnest.expressions.push_back(std::move(column));
            return true;
        };
        const std::function<void(BoundPtr&)> visit = [&](BoundPtr& expression) {
            if (expression->GetExpressionClass() == duckdb::ExpressionClass::BOUND_COLUMN_REF)
                is_element_read |= expression->Cast<BoundColumnRefExpression>().binding == element;
            is_element_read |= expression->HasSubquery();
            if (!replace_path(expression, replace))
                duckdb::ExpressionIterator::EnumerateChildren(*expression, visit);
        };
        for (LogicalOperator* const reader : readers)
            duckdb::LogicalOperatorVisitor::EnumerateExpressions(
                *reader, [&](BoundPtr* expression) { visit(*expression); });
        // DuckDB's optimizer does not remove an unused list.
        if (is_element_read || added.empty()) return;
        unnest.expressions.erase(unnest.expressions.begin());
        for (BoundColumnRefExpression* const reference : added) --reference->binding.column_index;
    }

  private:
    /// Calls `replace(target, path)`, which returns whether it has replaced the target by the
    /// path's cached values. For `@>`, the target is the operand, and the operator stays.
    template <class Replace>
    bool replace_path(BoundPtr& expression, const Replace& replace) {
        if (const auto containment = as_containment_path(context_, *expression))
            return replace(*containment->operand, *containment->projection);
        return replace(expression, *expression);
    }

    /// Prefers the outermost path. If a cast fails on some record, its operand can still be cached.
    void rewrite(BoundPtr& expression, bool is_scanned) {
        const auto replace = [&](BoundPtr& target, const Expression& path) {
            auto call = cached(as_path_expression(context_, path, scan_), is_scanned);
            if (!call) return false;
            call->SetAlias(target->GetAlias());
            target = std::move(call);
            return true;
        };
        if (!replace_path(expression, replace))
            duckdb::ExpressionIterator::EnumerateChildren(
                *expression, [&](BoundPtr& child) { rewrite(child, is_scanned); });
    }

    /// Returns null unless the path is cached.
    BoundPtr cached(const std::optional<PathExpression>& path, bool is_scanned) {
        const auto columns = path ? columns_of(*path, is_scanned) : nullptr;
        if (!columns) return nullptr;
        BoundArguments arguments;
        arguments.push_back(system_column(Source::kOffset, duckdb::LogicalType::BIGINT));
        if (columns->by_partition.size() > 1)
            arguments.push_back(system_column(Source::kPartition, duckdb::LogicalType::INTEGER));
        return call_cached_path(context_, columns, path->type(), std::move(arguments));
    }

    std::shared_ptr<const CachedPaths> columns_of(const PathExpression& path, bool is_scanned) {
        const auto [known, is_new] = by_name_.try_emplace(path.name);
        if (!is_new) return known->second;
        if (views_.empty()) views_ = snapshot_stores(context_, data_.table, data_.at);
        known->second = find_cached_paths(context_, views_, path, is_scanned);
        return known->second;
    }

    BoundPtr system_column(Source source, const duckdb::LogicalType& type) {
        const duckdb::column_t column = hidden_column(source);
        const auto& ids = scan_.GetColumnIds();
        const auto found = std::ranges::find(ids, column, &duckdb::ColumnIndex::GetPrimaryIndex);
        const auto place = static_cast<duckdb::idx_t>(found - ids.begin());
        if (found == ids.end()) scan_.AddColumnId(column);
        return duckdb::make_uniq<BoundColumnRefExpression>(
            type, duckdb::ColumnBinding(scan_.table_index, place));
    }

    duckdb::ClientContext& context_;
    duckdb::LogicalGet& scan_;
    const KeyedScanData& data_;
    std::vector<StoreAt> views_;  ///< empty until the first path
    /// Null for a path that is not cached.
    std::map<std::string, std::shared_ptr<const CachedPaths>> by_name_;
};

}  // namespace

void use_cached_paths(duckdb::ClientContext& context, duckdb::LogicalGet& scan,
                      std::span<LogicalOperator* const> above) {
    if (scan.function.name != kKeyedScanName || above.empty()) return;
    const auto& data = scan.bind_data->Cast<KeyedScanData>();
    // A row that the transaction has written has no offset of its own yet.
    auto& transaction = LogTransaction::of(context, data.table.ParentCatalog());
    if (!data.at && transaction.spilled().prefers_scan(*data.table.topic())) return;
    if (!data.at && !transaction.changes(data.table.topic()).all().empty()) return;
    // Such a statement reads one row, and takes a snapshot of only its partition.
    if (above.back()->type == Operator::LOGICAL_FILTER && !data.table.key_columns().empty() &&
        find_whole_key(context, above.back()->Cast<duckdb::LogicalFilter>(), scan, data.table))
        return;

    // Only these operators can refer to the scan's columns.
    std::size_t first = above.size();
    while (first > 0 && passes_added_columns(*above[first - 1])) --first;
    if (first > 0 && (above[first - 1]->type == Operator::LOGICAL_PROJECTION ||
                      above[first - 1]->type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY))
        --first;
    PathRewriter rewriter(context, scan);
    for (std::size_t end = above.size(); end > first; --end) {
        LogicalOperator& parent = *above[end - 1];
        const bool is_scanned = !is_below_limit(above.first(end));
        if (parent.type == Operator::LOGICAL_UNNEST && end - 1 > first)
            rewriter.rewrite_elements(parent.Cast<duckdb::LogicalUnnest>(),
                                      above.subspan(first, end - 1 - first), is_scanned);
        rewriter.rewrite(parent, is_scanned);
    }
}

void unnest_lateral_paths(duckdb::ClientContext& context, LogicalOperator& plan) {
    for (auto& child : plan.children) {
        unnest_lateral_paths(context, *child);
        if (child->type != Operator::LOGICAL_DEPENDENT_JOIN) continue;
        auto& join = child->Cast<duckdb::LogicalDependentJoin>();
        BoundPtr* const list = lateral_list(join);
        const auto* const scan =
            list == nullptr ? nullptr
                            : find_keyed_scan(*join.children[0],
                                              join.correlated_columns[0].binding.table_index);
        if (scan == nullptr || !as_path_expression(context, **list, *scan)) continue;
        duckdb::ExpressionIterator::VisitExpressionMutable<BoundColumnRefExpression>(
            *list, [](BoundColumnRefExpression& reference, BoundPtr&) { reference.depth = 0; });
        auto element = duckdb::make_uniq<duckdb::BoundUnnestExpression>(
            duckdb::ListType::GetChildType((*list)->return_type));
        element->child = std::move(*list);
        auto unnest = duckdb::make_uniq<duckdb::LogicalUnnest>(
            join.children[1]->GetColumnBindings().at(0).table_index);
        unnest->expressions.push_back(std::move(element));
        unnest->AddChild(std::move(join.children[0]));
        child = std::move(unnest);
    }
}

}  // namespace dlog::duck
