#include "operators/truncation.h"

#include <duckdb/execution/operator/scan/physical_table_scan.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>

#include "duck/errors.h"
#include "operators/held_writes.h"
#include "tables/scan_plan.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

using duckdb::PhysicalOperatorType;

class TruncateOperator : public duckdb::PhysicalOperator {
  public:
    TruncateOperator(duckdb::PhysicalPlan& plan, duckdb::vector<duckdb::LogicalType> row_types,
                     LogTable& table)
        : PhysicalOperator(plan, PhysicalOperatorType::EXTENSION, std::move(row_types), 1),
          table_(table) {}

    std::string GetName() const override { return "DLOG_TRUNCATE"; }
    bool IsSink() const override { return true; }
    bool IsSource() const override { return true; }

    duckdb::unique_ptr<duckdb::GlobalSinkState> GetGlobalSinkState(
        duckdb::ClientContext& context) const override {
        if (HeldWrites::of(context) != nullptr)
            reject("a statement that writes inside WITH cannot empty the append-only table \"" +
                   table_.name + '"');
        if (is_referenced(context, *table_.topic()))
            reject("a foreign key refers to \"" + table_.name + "\", which has no PRIMARY KEY",
                   "Use TRUNCATE, and include the referencing tables.");
        return duckdb::make_uniq<State>();
    }

    duckdb::SinkResultType Sink(duckdb::ExecutionContext& /*context*/, duckdb::DataChunk& rows,
                                duckdb::OperatorSinkInput& input) const override {
        input.global_state.Cast<State>().count += static_cast<std::int64_t>(rows.size());
        return duckdb::SinkResultType::NEED_MORE_INPUT;
    }

    duckdb::SinkFinalizeType Finalize(duckdb::Pipeline& /*pipeline*/, duckdb::Event& /*event*/,
                                      duckdb::ClientContext& context,
                                      duckdb::OperatorSinkFinalizeInput& /*input*/) const override {
        auto& transaction = LogTransaction::of(context, table_.catalog);
        value_or_raise(transaction.log().truncate(table_.topic()));
        // The new definition would make the commits of concurrent writers fail, so wait for them.
        transaction.locks().request_table(table_.topic(), {});
        return duckdb::SinkFinalizeType::READY;
    }

  protected:
    duckdb::SourceResultType GetDataInternal(
        duckdb::ExecutionContext& /*context*/, duckdb::DataChunk& out,
        duckdb::OperatorSourceInput& /*input*/) const override {
        out.SetValue(0, 0, duckdb::Value::BIGINT(sink_state->Cast<State>().count));
        out.SetCardinality(1);
        return duckdb::SourceResultType::FINISHED;
    }

  private:
    struct State : duckdb::GlobalSinkState {
        std::int64_t count = 0;
    };

    LogTable& table_;
};

/// The optimizer has already pushed conditions into the scan, and removed those that are always
/// true.
bool are_all_rows(const duckdb::PhysicalOperator& rows, LogTable& table) {
    if (rows.type == PhysicalOperatorType::PROJECTION) return are_all_rows(rows.children[0], table);
    if (rows.type != PhysicalOperatorType::TABLE_SCAN) return false;
    const auto& scan = rows.Cast<duckdb::PhysicalTableScan>();
    const bool has_filters = (scan.table_filters && !scan.table_filters->filters.empty()) ||
                             scan.dynamic_filters || scan.extra_info.sample_options;
    return scan.function.name == kScanName && !has_filters &&
           scan.bind_data->Equals(ScanData(table));
}

}  // namespace

duckdb::PhysicalOperator* plan_truncation(duckdb::PhysicalPlanGenerator& planner,
                                          duckdb::LogicalDelete& op,
                                          duckdb::PhysicalOperator& rows) {
    auto& table = op.table.Cast<LogTable>();
    if (op.return_chunk || !are_all_rows(rows, table)) return nullptr;
    auto& truncate = planner.Make<TruncateOperator>(op.types, table);
    truncate.children.push_back(rows);
    return &truncate;
}

}  // namespace dlog::duck
