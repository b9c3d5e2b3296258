#include "operators/writable_catalog.h"

#include "ddl/rewrites.h"
#include "duck/errors.h"
#include "operators/keyed_write.h"
#include "operators/truncation.h"
#include "rowstore/store_transaction.h"

#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

namespace dlog::duck {

using duckdb::ClientContext;

namespace {

/// The session gives row ids to a table without a key, unless the statement is nested in another
/// one, such as EXPLAIN.
[[noreturn]] void reject_append_only(duckdb::TableCatalogEntry& table, const std::string& what) {
    if (table.Cast<LogTable>().topic()->is_stream())
        reject('"' + table.name + "\" is a stream, and so append-only: " + what,
               ddl::conversion_hint(table.name));
    reject("table \"" + table.name + "\" has no row ids yet: " + what,
           "Run ALTER TABLE ... SET WITH ROWID first.");
}

}  // namespace

duckdb::PhysicalOperator& WritableCatalog::PlanDelete(ClientContext& /*context*/,
                                                      duckdb::PhysicalPlanGenerator& planner,
                                                      duckdb::LogicalDelete& op,
                                                      duckdb::PhysicalOperator& plan) {
    check_writable(op.table);
    if (is_keyed(op.table)) return plan_keyed_delete(planner, op, plan);
    if (auto* const emptying = plan_truncation(planner, op, plan)) return *emptying;
    reject_append_only(op.table, "DELETE is not possible with WHERE or RETURNING");
}

duckdb::PhysicalOperator& WritableCatalog::PlanUpdate(ClientContext& /*context*/,
                                                      duckdb::PhysicalPlanGenerator& planner,
                                                      duckdb::LogicalUpdate& op,
                                                      duckdb::PhysicalOperator& plan) {
    check_writable(op.table);
    if (is_keyed(op.table)) return plan_keyed_update(planner, op, plan);
    reject_append_only(op.table, "UPDATE is not possible");
}

duckdb::PhysicalOperator& WritableCatalog::PlanMergeInto(ClientContext& context,
                                                         duckdb::PhysicalPlanGenerator& planner,
                                                         duckdb::LogicalMergeInto& op,
                                                         duckdb::PhysicalOperator& plan) {
    check_writable(op.table);
    if (is_keyed(op.table)) return plan_keyed_merge(context, planner, op, plan);
    reject_append_only(op.table, "MERGE is not possible");
}

void register_log(duckdb::DBConfig& config) {
    auto storage = duckdb::make_shared_ptr<duckdb::StorageExtension>();
    storage->attach = [](duckdb::optional_ptr<duckdb::StorageExtensionInfo>, ClientContext&,
                         duckdb::AttachedDatabase& db, const std::string&, duckdb::AttachInfo&,
                         duckdb::AttachOptions&) -> duckdb::unique_ptr<duckdb::Catalog> {
        return duckdb::make_uniq<WritableCatalog>(db);
    };
    storage->create_transaction_manager =
        [](duckdb::optional_ptr<duckdb::StorageExtensionInfo>, duckdb::AttachedDatabase& db,
           duckdb::Catalog&) -> duckdb::unique_ptr<duckdb::TransactionManager> {
        return duckdb::make_uniq<StoreTransactionManager>(db);
    };
    duckdb::StorageExtension::Register(config, "dlog", std::move(storage));
}

}  // namespace dlog::duck
