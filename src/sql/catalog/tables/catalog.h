/// Presents the log as a DuckDB database with one schema, whose tables are the topics.
#pragma once

#include <functional>
#include <memory>

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

/// Records the names of the system views, such as `duckdb_tables`, for `LogCatalog::is_reserved`.
/// Call this after they have been created.
void reserve_server_names(duckdb::DatabaseInstance& database);

/// Throws SQLSTATE 42809 if the table is read-only for users.
void check_writable(duckdb::TableCatalogEntry& table);

class LogCatalog : public duckdb::Catalog {
  public:
    /// The database name. It is the only database that is visible to all sessions.
    static constexpr const char* kDatabase = "dlog";
    /// A hidden schema in which the system columns are ordinary table columns.
    static constexpr const char* kRecordsSchema = "dlog_records";

    explicit LogCatalog(duckdb::AttachedDatabase& db) : Catalog(db) {}

    /// Whether a system view has this name. Client tools query those views by name, so a user who
    /// may create topics must not be able to shadow one.
    bool is_reserved(const std::string& name) const;

    /// Finds a stored SQL function, or returns null. `sqlfunctions` sets it before sessions begin.
    duckdb::CatalogEntry* (*find_function)(duckdb::ClientContext& context,
                                           duckdb::SchemaCatalogEntry& parent,
                                           duckdb::CatalogType type,
                                           const std::string& name) = nullptr;

    void Initialize(bool load_builtin) override;
    std::string GetCatalogType() override { return "dlog"; }
    std::string GetDefaultSchema() const override { return DEFAULT_SCHEMA; }
    /// Otherwise DuckDB rejects AT (...).
    bool SupportsTimeTravel() const override { return true; }
    /// Accepts WITH (...), which carries the topic's settings.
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

  private:
    friend void reserve_server_names(duckdb::DatabaseInstance& database);

    std::unique_ptr<duckdb::SchemaCatalogEntry> schema_;
    std::unique_ptr<duckdb::SchemaCatalogEntry> records_schema_;
    duckdb::case_insensitive_set_t reserved_;  ///< constant once sessions begin
};

}  // namespace dlog::duck
