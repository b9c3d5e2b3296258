#include "columnstore/row_sorter.h"

#include <duckdb/common/sorting/sort.hpp>
#include <duckdb/parallel/interrupt.hpp>
#include <duckdb/parallel/thread_context.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>

#include "base/assert.h"

namespace dlog::duck {

struct RowSorter::State {
    State(duckdb::ClientContext& context, const duckdb::vector<duckdb::LogicalType>& types,
          const duckdb::vector<duckdb::BoundOrderByNode>& orders)
        : thread(context), execution(context, thread, nullptr), sort(context, orders, types, {}) {
        rows.Initialize(context, types);
    }

    duckdb::ThreadContext thread;
    duckdb::ExecutionContext execution;
    duckdb::InterruptState interrupt;
    duckdb::Sort sort;
    duckdb::unique_ptr<duckdb::GlobalSinkState> sink = sort.GetGlobalSinkState(execution.client);
    duckdb::unique_ptr<duckdb::LocalSinkState> local_sink = sort.GetLocalSinkState(execution);
    duckdb::unique_ptr<duckdb::GlobalSourceState> source;
    duckdb::unique_ptr<duckdb::LocalSourceState> local_source;
    duckdb::DataChunk rows;
};

RowSorter::RowSorter(duckdb::ClientContext& context,
                     const duckdb::vector<duckdb::LogicalType>& types,
                     const std::vector<duckdb::idx_t>& keys) {
    duckdb::vector<duckdb::BoundOrderByNode> orders;
    for (const duckdb::idx_t key : keys)
        orders.emplace_back(duckdb::OrderType::ASCENDING, duckdb::OrderByNullType::NULLS_LAST,
                            duckdb::make_uniq<duckdb::BoundReferenceExpression>(types[key], key));
    state_ = std::make_unique<State>(context, types, orders);
}

RowSorter::~RowSorter() = default;

void RowSorter::add(duckdb::DataChunk& rows) {
    State& state = *state_;
    DLOG_ASSERT(!state.source);
    if (rows.size() == 0) return;
    duckdb::OperatorSinkInput input{*state.sink, *state.local_sink, state.interrupt};
    state.sort.Sink(state.execution, rows, input);
}

duckdb::DataChunk& RowSorter::next() {
    State& state = *state_;
    duckdb::ClientContext& context = state.execution.client;
    if (context.IsInterrupted()) throw duckdb::InterruptException();
    if (!state.source) {
        duckdb::OperatorSinkCombineInput combine{*state.sink, *state.local_sink, state.interrupt};
        state.sort.Combine(state.execution, combine);
        duckdb::OperatorSinkFinalizeInput finalize{*state.sink, state.interrupt};
        state.sort.Finalize(context, finalize);
        state.source = state.sort.GetGlobalSourceState(context, *state.sink);
        state.local_source = state.sort.GetLocalSourceState(state.execution, *state.source);
    }
    state.rows.Reset();
    duckdb::OperatorSourceInput input{*state.source, *state.local_source, state.interrupt};
    state.sort.GetData(state.execution, state.rows, input);
    return state.rows;
}

}  // namespace dlog::duck
