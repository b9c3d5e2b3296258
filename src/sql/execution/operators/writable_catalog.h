/// Extends `LogCatalog` with the operators that write to topics.
#pragma once

#include "duck/duckdb.h"
#include "tables/catalog.h"

namespace dlog::duck {

/// Registers the storage extension with which DuckDB attaches "dlog:NAME".
void register_log(duckdb::DBConfig& config);

/// insert.cc defines `PlanInsert` and `PlanCreateTableAs`.
class WritableCatalog final : public LogCatalog {
  public:
    using LogCatalog::LogCatalog;

    duckdb::PhysicalOperator& PlanInsert(
        duckdb::ClientContext& context, duckdb::PhysicalPlanGenerator& planner,
        duckdb::LogicalInsert& op, duckdb::optional_ptr<duckdb::PhysicalOperator> plan) override;
    duckdb::PhysicalOperator& PlanCreateTableAs(duckdb::ClientContext& context,
                                                duckdb::PhysicalPlanGenerator& planner,
                                                duckdb::LogicalCreateTable& op,
                                                duckdb::PhysicalOperator& plan) override;
    duckdb::PhysicalOperator& PlanDelete(duckdb::ClientContext& context,
                                         duckdb::PhysicalPlanGenerator& planner,
                                         duckdb::LogicalDelete& op,
                                         duckdb::PhysicalOperator& plan) override;
    duckdb::PhysicalOperator& PlanUpdate(duckdb::ClientContext& context,
                                         duckdb::PhysicalPlanGenerator& planner,
                                         duckdb::LogicalUpdate& op,
                                         duckdb::PhysicalOperator& plan) override;
    /// Also plans INSERT ... ON CONFLICT.
    duckdb::PhysicalOperator& PlanMergeInto(duckdb::ClientContext& context,
                                            duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalMergeInto& op,
                                            duckdb::PhysicalOperator& plan) override;
};

}  // namespace dlog::duck
