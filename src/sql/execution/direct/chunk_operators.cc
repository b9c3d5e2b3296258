#include "direct/chunk_operators.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string_view>
#include <unordered_map>
#include <utility>

#include <duckdb/function/create_sort_key.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/storage/arena_allocator.hpp>

#include "base/assert.h"
#include "duck/plan_expressions.h"
#include "rowstore/index_plan.h"
#include "rowstore/store_table.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::idx_t;
using duckdb::SelectionVector;
using duckdb::Vector;

ChunkExpressions expressions_in(const BoundArguments& owned) {
    ChunkExpressions all;
    for (const BoundPtr& expression : owned) all.push_back(expression.get());
    return all;
}

/// The states of one aggregate, one for each group.
class GroupStates {
  public:
    GroupStates(ClientContext& context, const duckdb::BoundAggregateExpression& call, idx_t count)
        : function_(call.function),
          arena_(duckdb::BufferAllocator::Get(context)),
          input_(call.bind_info.get(), arena_),
          count_(count),
          states_(duckdb::LogicalType::POINTER, count) {
        const idx_t size = duckdb::AlignValue(function_.GetStateSizeCallback()(function_));
        for (idx_t group = 0; group < count; ++group) {
            pointers()[group] = arena_.AllocateAligned(size);
            function_.GetStateInitCallback()(function_, pointers()[group]);
        }
    }
    GroupStates(const GroupStates&) = delete;
    GroupStates& operator=(const GroupStates&) = delete;
    ~GroupStates() {
        if (function_.HasStateDestructorCallback())
            function_.GetStateDestructorCallback()(states_, input_, count_);
    }

    /// `groups` has the group of each row.
    void update(DataChunk& arguments, std::span<const idx_t> groups) {
        if (groups.empty()) return;
        Vector targets(duckdb::LogicalType::POINTER, groups.size());
        std::ranges::transform(groups, duckdb::FlatVector::GetData<duckdb::data_ptr_t>(targets),
                               [&](idx_t group) { return pointers()[group]; });
        function_.GetStateUpdateCallback()(arguments.data.data(), input_, arguments.ColumnCount(),
                                           targets, groups.size());
    }

    void finish(Vector& results) {
        function_.GetStateFinalizeCallback()(states_, input_, results, count_, 0);
    }

  private:
    duckdb::data_ptr_t* pointers() {
        return duckdb::FlatVector::GetData<duckdb::data_ptr_t>(states_);
    }

    const duckdb::AggregateFunction& function_;
    duckdb::ArenaAllocator arena_;
    duckdb::AggregateInputData input_;
    const idx_t count_;
    Vector states_;
};

ChunkPtr aggregate_chunk(ClientContext& context, const duckdb::LogicalAggregate& plan,
                         DataChunk& rows) {
    ChunkPtr result = evaluate_on(context, expressions_in(plan.groups), rows);
    std::vector<idx_t> groups(rows.size());
    idx_t count = 1;
    if (!plan.groups.empty()) {
        const Vector keys = equality_keys(*result);
        std::unordered_map<std::string_view, idx_t> numbers;
        SelectionVector first_rows(std::max<idx_t>(rows.size(), 1));
        for (idx_t row = 0; row < rows.size(); ++row) {
            const auto [entry, is_new] = numbers.try_emplace(bytes_at(keys, row), numbers.size());
            groups[row] = entry->second;
            if (is_new) first_rows.set_index(entry->second, row);
        }
        count = numbers.size();
        result->Slice(first_rows, count);
    }
    for (const BoundPtr& expression : plan.expressions) {
        Vector& values =
            result->data.emplace_back(expression->return_type, std::max<idx_t>(count, 1));
        if (count == 0) continue;
        const auto& call = expression->Cast<duckdb::BoundAggregateExpression>();
        const ChunkPtr arguments = evaluate_on(context, expressions_in(call.children), rows);
        GroupStates states(context, call, count);
        states.update(*arguments, groups);
        states.finish(values);
    }
    result->SetCardinality(count);
    return result;
}

std::optional<std::size_t> limit_value(ClientContext& context, const duckdb::BoundLimitNode& node,
                                       std::size_t if_unset) {
    if (node.Type() == duckdb::LimitNodeType::UNSET) return if_unset;
    if (node.Type() == duckdb::LimitNodeType::CONSTANT_VALUE)
        return std::min<std::size_t>(node.GetConstantValue(), UINT32_MAX);
    duckdb::Value value;
    if (node.Type() != duckdb::LimitNodeType::EXPRESSION_VALUE ||
        !duckdb::ExpressionExecutor::TryEvaluateScalar(context, node.GetValueExpression(), value) ||
        value.IsNull() || value.GetValue<std::int64_t>() < 0)
        return {};
    return std::min<std::size_t>(value.GetValue<std::uint64_t>(), UINT32_MAX);
}

}  // namespace

ChunkPtr evaluate_on(ClientContext& context, const ChunkExpressions& expressions, DataChunk& rows) {
    auto result = duckdb::make_uniq<DataChunk>();
    for (const duckdb::Expression* const expression : expressions) {
        if (expression->GetExpressionClass() == duckdb::ExpressionClass::BOUND_REF) {
            result->data.emplace_back(
                rows.data[expression->Cast<duckdb::BoundReferenceExpression>().index]);
            continue;
        }
        Vector& copy =
            result->data.emplace_back(expression->return_type, std::max<idx_t>(rows.size(), 1));
        if (rows.size() == 0) continue;
        duckdb::ExpressionExecutor executor(context, *expression);
        Vector values(expression->return_type);
        executor.ExecuteExpression(rows, values);
        // The values may point into the executor's memory.
        duckdb::VectorOperations::Copy(values, copy, rows.size(), 0, 0);
    }
    result->SetCardinality(rows.size());
    return result;
}

Vector equality_keys(DataChunk& columns) {
    if (columns.size() == 0) return Vector(duckdb::LogicalType::BLOB, 1);
    return sort_keys(columns, std::vector<SortColumn>(columns.ColumnCount()));
}

void keep_matching(ClientContext& context, const duckdb::Expression& condition, DataChunk& rows) {
    if (rows.size() == 0) return;
    SelectionVector passed(rows.size());
    const idx_t count =
        duckdb::ExpressionExecutor(context, condition).SelectExpression(rows, passed);
    if (count < rows.size()) rows.Slice(passed, count);
}

void sort_chunk(ClientContext& context, std::span<const duckdb::BoundOrderByNode> orders,
                DataChunk& rows) {
    if (orders.empty() || rows.size() < 2) return;
    ChunkExpressions expressions;
    duckdb::vector<duckdb::OrderModifiers> modifiers;
    for (const duckdb::BoundOrderByNode& order : orders) {
        expressions.push_back(order.expression.get());
        modifiers.emplace_back(order.type, order.null_order);
    }
    Vector keys(duckdb::LogicalType::BLOB, rows.size());
    duckdb::CreateSortKeyHelpers::CreateSortKey(*evaluate_on(context, expressions, rows), modifiers,
                                                keys);
    keys.Flatten(rows.size());
    SelectionVector sorted(0, rows.size());
    const auto key_at = [&](duckdb::sel_t row) { return std::pair(bytes_at(keys, row), row); };
    const std::span numbers(sorted.data(), rows.size());
    if (std::ranges::is_sorted(numbers, {}, key_at)) return;
    std::ranges::sort(numbers, {}, key_at);
    rows.Slice(sorted, rows.size());
}

std::optional<RowWindow> window_of(ClientContext& context, const duckdb::LogicalLimit& limit) {
    const auto offset = limit_value(context, limit.offset_val, 0);
    const auto count = limit_value(context, limit.limit_val, UINT32_MAX);
    if (!offset || !count) return {};
    return RowWindow{.offset = *offset, .count = *count};
}

ChunkPtr apply_operator(ClientContext& context, const duckdb::LogicalOperator& plan,
                        ChunkPtr rows) {
    switch (plan.type) {
        case Operator::LOGICAL_PROJECTION:
            return evaluate_on(context, expressions_in(plan.expressions), *rows);
        case Operator::LOGICAL_AGGREGATE_AND_GROUP_BY:
            return aggregate_chunk(context, plan.Cast<duckdb::LogicalAggregate>(), *rows);
        case Operator::LOGICAL_FILTER:
            for (const BoundPtr& condition : plan.expressions)
                keep_matching(context, *condition, *rows);
            return rows;
        case Operator::LOGICAL_ORDER_BY:
            sort_chunk(context, plan.Cast<duckdb::LogicalOrder>().orders, *rows);
            return rows;
        default:
            DLOG_ASSERT(plan.type == Operator::LOGICAL_LIMIT);
            const auto window = window_of(context, plan.Cast<duckdb::LogicalLimit>());
            if (!window) return nullptr;
            const idx_t first = std::min<idx_t>(window->offset, rows->size());
            const idx_t count = std::min<idx_t>(window->count, rows->size() - first);
            if (first > 0 && count > 0) rows->Slice(SelectionVector(first, count), count);
            rows->SetCardinality(count);
            return rows;
    }
}

}  // namespace dlog::duck
