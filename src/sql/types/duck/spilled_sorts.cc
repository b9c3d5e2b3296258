/// Each thread of DuckDB's merge sort pins a partition of 122,880 rows, whatever their size, so
/// three threads need 180 MB for rows of 500 bytes. The setting `verify_parallelism` reduces a
/// partition to one vector. It also changes table scans, so only the step that chooses the size may
/// see it: that step gets the context of another connection, and reads nothing else from it.
#include "duck/spilled_sorts.h"

#include <utility>

#include <duckdb/execution/operator/order/physical_order.hpp>
#include <duckdb/execution/physical_plan_generator.hpp>
#include <duckdb/optimizer/optimizer_extension.hpp>
#include <duckdb/planner/operator/logical_extension_operator.hpp>
#include <duckdb/storage/buffer_manager.hpp>

namespace dlog::duck {
namespace {

/// A sort of fewer estimated rows keeps DuckDB's operator.
constexpr duckdb::idx_t kSpilledSortRowsMin = 10'000;
/// Parallel threads together pin runs of nearly all of DuckDB's memory. With less than this, the
/// rest is too little for their scans.
constexpr duckdb::idx_t kParallelSortBytesMin = duckdb::idx_t{256} << 20;

class SpilledSort final : public duckdb::PhysicalOrder {
  public:
    SpilledSort(duckdb::PhysicalPlan& plan, duckdb::PhysicalOrder& sort, bool is_parallel)
        : PhysicalOrder(plan, sort.types, std::move(sort.orders), sort.projections,
                        sort.estimated_cardinality),
          is_parallel_(is_parallel) {
        children.push_back(sort.children[0]);
    }

    bool ParallelSink() const override { return is_parallel_; }
    bool ParallelSource() const override { return is_parallel_; }
    duckdb::SinkFinalizeType Finalize(duckdb::Pipeline& pipeline, duckdb::Event& event,
                                      duckdb::ClientContext& context,
                                      duckdb::OperatorSinkFinalizeInput& input) const override {
        // Large partitions are faster, and fit in memory if all rows do.
        if (duckdb::BufferManager::GetBufferManager(*context.db).GetUsedSwap() == 0)
            return PhysicalOrder::Finalize(pipeline, event, context, input);
        const duckdb::Connection other(*context.db);
        other.context->config.verify_parallelism = true;
        return PhysicalOrder::Finalize(pipeline, event, *other.context, input);
    }

  private:
    const bool is_parallel_;
};

/// Returns the rows of its child, an ORDER BY, which it plans as a `SpilledSort`.
class LogicalSpilledSort final : public duckdb::LogicalExtensionOperator {
  public:
    explicit LogicalSpilledSort(duckdb::unique_ptr<duckdb::LogicalOperator> sort) {
        children.push_back(std::move(sort));
    }

    std::string GetName() const override { return "DLOG_SPILLED_SORT"; }
    std::string GetExtensionName() const override { return "dlog_spilled_sort"; }
    duckdb::vector<duckdb::ColumnBinding> GetColumnBindings() override {
        return children[0]->GetColumnBindings();
    }
    duckdb::PhysicalOperator& CreatePlan(duckdb::ClientContext& context,
                                         duckdb::PhysicalPlanGenerator& planner) override {
        duckdb::PhysicalOperator& plan = planner.CreatePlan(*children[0]);
        if (plan.type != duckdb::PhysicalOperatorType::ORDER_BY) return plan;
        const auto memory_bytes =
            duckdb::BufferManager::GetBufferManager(*context.db).GetMaxMemory();
        return planner.Make<SpilledSort>(plan.Cast<duckdb::PhysicalOrder>(),
                                         memory_bytes >= kParallelSortBytesMin);
    }

  protected:
    void ResolveTypes() override { types = children[0]->types; }
};

void wrap_large_sorts(duckdb::OptimizerExtensionInput& input,
                      duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    for (auto& child : plan->children) wrap_large_sorts(input, child);
    if (plan->type == duckdb::LogicalOperatorType::LOGICAL_ORDER_BY &&
        plan->EstimateCardinality(input.context) >= kSpilledSortRowsMin)
        plan = duckdb::make_uniq<LogicalSpilledSort>(std::move(plan));
}

}  // namespace

void register_spilled_sorts(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.optimize_function = wrap_large_sorts;
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
