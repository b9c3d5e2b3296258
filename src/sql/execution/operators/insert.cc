/// INSERT and CREATE TABLE AS for topics: converts rows to records and stages them. The records
/// become visible at COMMIT.
#include "operators/insert.h"

#include <algorithm>

#include <duckdb/common/types/column/column_data_collection.hpp>

#include "base/sqlstate.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "operators/held_writes.h"
#include "operators/keyed_write.h"
#include "operators/row_collector.h"
#include "operators/writable_catalog.h"
#include "tables/create_table_as.h"
#include "tables/row_records.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;

/// A statement passes its buffered records to the log when they reach either limit. A few
/// thousand records stay in the CPU's cache until they are sent.
constexpr std::size_t kRecordsAtOnce = 2048;
constexpr std::size_t kBytesAtOnce = std::size_t{4} << 20;

std::size_t payload_bytes(const contract::NewRecord& record) {
    return (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

/// Converts one statement's rows to records, and stages them.
class RecordAppender {
  public:
    RecordAppender(ClientContext& context, LogTable& table)
        : context_(context), table_(table), rows_(table), collector_(context, table) {}

    /// Fits `rows` to their columns' types in place.
    void add(duckdb::DataChunk& rows) {
        reject_unchecked_values(rows);
        fit_columns(context_, table_, rows, false);
        rows_.read(context_, rows);
        collector_.add_after(rows);
        for (idx_t row = 0; row < rows.size(); ++row) {
            if (records_.empty()) records_.reserve(rows.size() - row);
            bytes_ += payload_bytes(records_.emplace_back(rows_.record(row)));
            if (records_.size() >= kRecordsAtOnce || bytes_ >= kBytesAtOnce) flush();
        }
    }

    void finish() {
        flush();
        auto& transaction = LogTransaction::of(context_, table_.ParentCatalog());
        if (HeldWrites* const held = HeldWrites::of(context_))
            held->hold([&transaction] { transaction.staged().show_added(); });
        else
            transaction.staged().show_added();
        // This makes the statement wait for LOCK TABLE. With several partitions it would also wait
        // for the leaders of those that it does not write to.
        if (table_.topic()->partition_count == 1)
            transaction.locks().request_table(table_.topic(),
                                              {contract::LockMode::kIntentionExclusive});
        collector_.finish();
    }

  private:
    /// Constraints are checked on a row's columns, which are all NULL if it has a `_value`.
    void reject_unchecked_values(duckdb::DataChunk& rows) const {
        const auto& sources = table_.sources();
        const auto value = std::ranges::find(sources, Source::kValue);
        if (value == sources.end() || !constraints_of(table_.topic())) return;
        duckdb::Vector& values = rows.data[static_cast<idx_t>(value - sources.begin())];
        if (!duckdb::VectorOperations::HasNotNull(values, rows.size())) return;
        raise(sqlstate::kFeatureNotSupported,
              "cannot insert _value into \"" + table_.name + "\", which has constraints",
              "Insert the columns instead.");
    }

    void flush() {
        if (records_.empty()) return;
        auto& log = LogTransaction::of(context_, table_.ParentCatalog()).staged();
        value_or_raise(log.add(std::exchange(records_, {}), !context_.transaction.IsAutoCommit()));
        bytes_ = 0;
    }

    ClientContext& context_;
    LogTable& table_;
    RowRecords rows_;
    RowCollector collector_;
    std::vector<contract::NewRecord> records_;
    std::size_t bytes_ = 0;
};

/// The sink of an INSERT plan. Consumes all rows, then returns the row count, or the rows
/// themselves for RETURNING.
class AppendOperator : public duckdb::PhysicalOperator {
  public:
    AppendOperator(duckdb::PhysicalPlan& plan, duckdb::vector<duckdb::LogicalType> row_types,
                   idx_t estimate, std::function<LogTable&(ClientContext&)> table,
                   bool is_returning = false)
        : PhysicalOperator(plan, duckdb::PhysicalOperatorType::EXTENSION, std::move(row_types),
                           estimate),
          table_(std::move(table)),
          is_returning_(is_returning) {}

    std::string GetName() const override { return "DLOG_APPEND"; }
    bool IsSink() const override { return true; }
    bool IsSource() const override { return true; }

    duckdb::unique_ptr<duckdb::GlobalSinkState> GetGlobalSinkState(
        ClientContext& context) const override {
        auto state = duckdb::make_uniq<State>(context, table_(context));
        if (is_returning_) state->returned.emplace(context, types);
        return state;
    }

    duckdb::SinkResultType Sink(duckdb::ExecutionContext& /*context*/, duckdb::DataChunk& rows,
                                duckdb::OperatorSinkInput& input) const override {
        auto& state = input.global_state.Cast<State>();
        state.appender.add(rows);
        state.count += rows.size();
        if (state.returned) state.returned->Append(rows);
        return duckdb::SinkResultType::NEED_MORE_INPUT;
    }

    duckdb::SinkFinalizeType Finalize(duckdb::Pipeline& /*pipeline*/, duckdb::Event& /*event*/,
                                      ClientContext& /*context*/,
                                      duckdb::OperatorSinkFinalizeInput& input) const override {
        auto& state = input.global_state.Cast<State>();
        state.appender.finish();
        if (state.returned) state.returned->InitializeScan(state.returning);
        return duckdb::SinkFinalizeType::READY;
    }

  protected:
    duckdb::SourceResultType GetDataInternal(
        duckdb::ExecutionContext& /*context*/, duckdb::DataChunk& out,
        duckdb::OperatorSourceInput& /*input*/) const override {
        auto& state = sink_state->Cast<State>();
        if (state.returned)
            return state.returned->Scan(state.returning, out)
                       ? duckdb::SourceResultType::HAVE_MORE_OUTPUT
                       : duckdb::SourceResultType::FINISHED;
        out.SetValue(0, 0, duckdb::Value::BIGINT(static_cast<std::int64_t>(state.count)));
        out.SetCardinality(1);
        return duckdb::SourceResultType::FINISHED;
    }

  private:
    struct State : duckdb::GlobalSinkState {
        State(ClientContext& context, LogTable& table) : appender(context, table) {}
        RecordAppender appender;
        std::size_t count = 0;
        std::optional<duckdb::ColumnDataCollection> returned;
        duckdb::ColumnDataScanState returning;
    };

    std::function<LogTable&(ClientContext&)> table_;
    const bool is_returning_;
};

/// An INSERT that supplies `_value` sets the whole record value, so column defaults do not apply.
void drop_defaults(duckdb::LogicalInsert& op) {
    const auto& sources = op.table.Cast<LogTable>().sources();
    const auto value = std::ranges::find(sources, Source::kValue);
    if (value == sources.end()) return;
    const duckdb::PhysicalIndex position(static_cast<idx_t>(value - sources.begin()));
    if (op.column_index_map[position] == duckdb::DConstants::INVALID_INDEX) return;
    for (const auto& column : op.table.GetColumns().Physical())
        op.bound_defaults[column.Physical().index] =
            duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(column.Type()));
}

}  // namespace

void append_rows(ClientContext& context, LogTable& table, duckdb::DataChunk& rows) {
    RecordAppender appender(context, table);
    appender.add(rows);
    appender.finish();
}

duckdb::PhysicalOperator& WritableCatalog::PlanInsert(
    ClientContext& /*context*/, duckdb::PhysicalPlanGenerator& planner, duckdb::LogicalInsert& op,
    duckdb::optional_ptr<duckdb::PhysicalOperator> plan) {
    check_writable(op.table);
    const bool has_key = is_keyed(op.table);
    auto& table = op.table.Cast<LogTable>();
    if (op.return_chunk && std::ranges::count(table.sources(), Source::kOffset) > 0)
        reject("INSERT ... RETURNING is not supported here: records get their offsets at COMMIT",
               "RETURNING works if the INSERT names only the table's declared columns.");
    if (!op.column_index_map.empty()) {
        drop_defaults(op);
        plan = planner.ResolveDefaultsProjection(op, *plan);
    }
    if (has_key) return plan_keyed_insert(planner, op, *plan);
    auto& append = planner.Make<AppendOperator>(
        op.types, op.estimated_cardinality, [&table](ClientContext&) -> LogTable& { return table; },
        op.return_chunk);
    append.children.push_back(*plan);
    return append;
}

duckdb::PhysicalOperator& WritableCatalog::PlanCreateTableAs(ClientContext& /*context*/,
                                                             duckdb::PhysicalPlanGenerator& planner,
                                                             duckdb::LogicalCreateTable& op,
                                                             duckdb::PhysicalOperator& plan) {
    const std::shared_ptr<duckdb::CreateInfo> info(op.info->Base().Copy().release());
    auto& schema = op.schema;
    auto& append = planner.Make<AppendOperator>(
        op.types, op.estimated_cardinality, [info, &schema](ClientContext& context) -> LogTable& {
            auto* const table =
                create_topic(context, schema, info->Cast<duckdb::CreateTableInfo>());
            if (table == nullptr) raise(sqlstate::kDuplicateTable, "the topic already exists");
            return *table;
        });
    append.children.push_back(plan);
    return append;
}

}  // namespace dlog::duck
