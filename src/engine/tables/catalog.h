/// The log as a database of DuckDB's: its one schema, whose tables are the topics.
#pragma once

#include <functional>
#include <memory>

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

/// Lets DuckDB open "dlog:NAME".
void register_log(duckdb::DBConfig& config);

/// Notes which views the server has, such as `duckdb_tables`, for `LogCatalog::is_reserved`. To be
/// called once they are there.
void reserve_server_names(duckdb::DatabaseInstance& database);

/// Throws 42809 if only the node writes to the table.
void check_writable(duckdb::TableCatalogEntry& table);

class LogCatalog : public duckdb::Catalog {
  public:
    /// Its name, and the only database of which all sessions see something.
    static constexpr const char* kDatabase = "dlog";
    /// The schema whose tables have all columns as their own. No list of schemas has it.
    static constexpr const char* kRecordsSchema = "dlog_records";

    explicit LogCatalog(duckdb::AttachedDatabase& db) : Catalog(db) {}

    /// Everybody's tools ask the views of the server by their names: whoever may create topics must
    /// not put one in the place of a view.
    bool is_reserved(const std::string& name) const;

    void Initialize(bool load_builtin) override;
    std::string GetCatalogType() override { return "dlog"; }
    std::string GetDefaultSchema() const override { return DEFAULT_SCHEMA; }
    /// Without it DuckDB refuses AT (...).
    bool SupportsTimeTravel() const override { return true; }
    /// WITH (...) is for the topic's settings.
    duckdb::ErrorData SupportsCreateTable(duckdb::BoundCreateTableInfo& info) override;
    bool InMemory() override { return false; }
    std::string GetDBPath() override { return ""; }
    duckdb::DatabaseSize GetDatabaseSize(duckdb::ClientContext& /*context*/) override { return {}; }

    void ScanSchemas(duckdb::ClientContext& context,
                     std::function<void(duckdb::SchemaCatalogEntry&)> each) override;
    duckdb::optional_ptr<duckdb::SchemaCatalogEntry> LookupSchema(
        duckdb::CatalogTransaction transaction, const duckdb::EntryLookupInfo& lookup,
        duckdb::OnEntryNotFound if_not_found) override;
    duckdb::optional_ptr<duckdb::CatalogEntry> CreateSchema(
        duckdb::CatalogTransaction transaction, duckdb::CreateSchemaInfo& info) override;
    void DropSchema(duckdb::ClientContext& context, duckdb::DropInfo& info) override;

    duckdb::unique_ptr<duckdb::LogicalOperator> BindCreateIndex(
        duckdb::Binder& binder, duckdb::CreateStatement& statement,
        duckdb::TableCatalogEntry& table,
        duckdb::unique_ptr<duckdb::LogicalOperator> plan) override;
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
    /// Also for INSERT ... ON CONFLICT.
    duckdb::PhysicalOperator& PlanMergeInto(duckdb::ClientContext& context,
                                            duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalMergeInto& op,
                                            duckdb::PhysicalOperator& plan) override;

  private:
    friend void reserve_server_names(duckdb::DatabaseInstance& database);

    std::unique_ptr<duckdb::SchemaCatalogEntry> schema_;
    std::unique_ptr<duckdb::SchemaCatalogEntry> records_schema_;
    duckdb::case_insensitive_set_t reserved_;  ///< constant once sessions begin
};

}  // namespace dlog::duck
