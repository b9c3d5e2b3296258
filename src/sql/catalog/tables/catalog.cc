#include "tables/catalog.h"

#include <duckdb/catalog/catalog_entry/view_catalog_entry.hpp>
#include <duckdb/catalog/similar_catalog_entry.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>

#include "base/sqlstate.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "pgcatalog/catalog.h"
#include "statements/names/databases.h"
#include "statements/names/names.h"
#include "tables/create_table_as.h"
#include "tables/keyed_table.h"
#include "tables/stored_view.h"
#include "tables/time_travel.h"
#include "tables/transaction.h"
#include "translate/userfunctions/user_functions.h"
#include "translate/usertypes/type_lookup.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogEntry;
using duckdb::CatalogTransaction;
using duckdb::CatalogType;
using duckdb::ClientContext;
using duckdb::optional_ptr;

/// The `ddl` module executes these statements. Only the forms that it does not support reach
/// DuckDB.
[[noreturn]] void reject_form(const std::string& statement) {
    reject("this form of " + statement + " is not supported for a topic",
           "Use PostgreSQL's syntax, without OR REPLACE, EXPLAIN or PREPARE.");
}

class LogSchema : public duckdb::SchemaCatalogEntry {
  public:
    LogSchema(duckdb::Catalog& catalog, duckdb::CreateSchemaInfo& info, Columns columns)
        : SchemaCatalogEntry(catalog, info), columns_(columns) {}

    void Scan(ClientContext& context, CatalogType type,
              const std::function<void(CatalogEntry&)>& each) override {
        if (type != CatalogType::TABLE_ENTRY || !SessionState::of(context)) return;
        auto& transaction = LogTransaction::of(context, catalog);
        const auto topics = value_or_raise(transaction.log().topics());
        const auto is_member = names::member_test(topics, transaction.log().database());
        for (const auto& topic : topics)
            if (!topic->is_internal && topic->object.empty() &&
                !ddl::is_external_location(*topic) && is_member(topic->name))
                each(transaction.keep(make_table(context, topic)));
    }
    void Scan(CatalogType /*type*/, const std::function<void(CatalogEntry&)>& /*each*/) override {}

    optional_ptr<CatalogEntry> LookupEntry(CatalogTransaction transaction,
                                           const duckdb::EntryLookupInfo& lookup) override {
        if (const CatalogType type = lookup.GetCatalogType();
            type == CatalogType::SCALAR_FUNCTION_ENTRY ||
            type == CatalogType::TABLE_FUNCTION_ENTRY) {
            auto& client = transaction.GetContext();
            const auto state = SessionState::of(client);
            if (!state) return nullptr;
            const std::string& name = lookup.GetEntryName();
            auto* const stored =
                catalog.Cast<LogCatalog>().find_function(client, *this, type, name);
            if (stored != nullptr || type == CatalogType::TABLE_FUNCTION_ENTRY) return stored;
            return find_user_function(client, *this, *state->log, name);
        }
        if (lookup.GetCatalogType() == CatalogType::TYPE_ENTRY) {
            auto& client = transaction.GetContext();
            if (!SessionState::of(client) || !lookup.GetEntryName().starts_with(
                                                 names::database_topic(log_of(client).database())))
                return nullptr;
            return find_type_entry(client, *this, log_of(client), lookup.GetEntryName());
        }
        if (lookup.GetCatalogType() != CatalogType::TABLE_ENTRY) return nullptr;
        if (catalog.Cast<LogCatalog>().is_reserved(lookup.GetEntryName())) return nullptr;
        auto& context = transaction.GetContext();
        auto& log = LogTransaction::of(context, catalog);
        const auto clause = lookup.GetAtClause();
        const auto at = clause ? point_of(context, *clause) : as_of(context);
        const auto find = [&](const std::string& name) {
            return at ? log.find_at(name, *at) : log.find(name);
        };
        const auto topic = find(lookup.GetEntryName());
        if (!topic || !topic->object.empty()) return nullptr;
        // Binding keeps a statement in its database, but a macro can compute a table's name.
        if (!topic->name.starts_with(names::database_topic(log.log().database()))) return nullptr;
        if (!topic->view.empty() && columns_ == Columns::kDeclared) {
            const contract::TopicPtr present = with_present_names(topic, find);
            if (auto* const view = log.view(*present, [&] { return make_view(*present); }))
                return view;
        }
        // The session is not null here: a connection without a session finds no topics.
        const auto session = SessionState::of(context);
        return &log.keep(session->tables.find(topic, columns_, session->has_plain_names, [&] {
            check_column_types(context, *topic);
            return make_table(context, topic);
        }));
    }

    /// DuckDB calls this to suggest similar names after a lookup has failed in all schemas.
    duckdb::SimilarCatalogEntry GetSimilarEntry(CatalogTransaction transaction,
                                                const duckdb::EntryLookupInfo& lookup) override {
        auto& context = transaction.GetContext();
        if (SessionState::of(context))
            explain_missing(LogTransaction::of(context, catalog).log(), lookup);
        return {};
    }

    optional_ptr<CatalogEntry> CreateTable(CatalogTransaction transaction,
                                           duckdb::BoundCreateTableInfo& info) override {
        // DuckDB calls this for CREATE TABLE ... AS if the table already exists.
        auto& log = LogTransaction::of(transaction.GetContext(), catalog);
        if (!log.find(info.Base().table)) reject_form("CREATE TABLE");
        return create_topic(transaction.GetContext(), *this, info.Base());
    }
    void DropEntry(ClientContext& /*context*/, duckdb::DropInfo& /*info*/) override {
        reject_form("DROP");
    }
    void Alter(CatalogTransaction /*transaction*/, duckdb::AlterInfo& /*info*/) override {
        reject_form("ALTER");
    }

    optional_ptr<CatalogEntry> CreateIndex(CatalogTransaction /*transaction*/,
                                           duckdb::CreateIndexInfo& /*info*/,
                                           duckdb::TableCatalogEntry& /*table*/) override {
        reject_form("CREATE INDEX");
    }
    optional_ptr<CatalogEntry> CreateView(CatalogTransaction /*transaction*/,
                                          duckdb::CreateViewInfo& /*info*/) override {
        reject_form("CREATE VIEW");
    }
    optional_ptr<CatalogEntry> CreateFunction(CatalogTransaction /*transaction*/,
                                              duckdb::CreateFunctionInfo& /*info*/) override {
        reject("macros cannot be stored",
               "Use CREATE FUNCTION, or CREATE TEMP MACRO to define one for this session.");
    }
    optional_ptr<CatalogEntry> CreateSequence(CatalogTransaction /*transaction*/,
                                              duckdb::CreateSequenceInfo& /*info*/) override {
        reject_form("CREATE SEQUENCE");
    }
    optional_ptr<CatalogEntry> CreateType(CatalogTransaction /*transaction*/,
                                          duckdb::CreateTypeInfo& /*info*/) override {
        reject_form("CREATE TYPE");
    }
    optional_ptr<CatalogEntry> CreateTableFunction(
        CatalogTransaction /*transaction*/, duckdb::CreateTableFunctionInfo& /*info*/) override {
        reject("functions cannot be stored");
    }
    optional_ptr<CatalogEntry> CreateCopyFunction(
        CatalogTransaction /*transaction*/, duckdb::CreateCopyFunctionInfo& /*info*/) override {
        reject("functions cannot be stored");
    }
    optional_ptr<CatalogEntry> CreatePragmaFunction(
        CatalogTransaction /*transaction*/, duckdb::CreatePragmaFunctionInfo& /*info*/) override {
        reject("functions cannot be stored");
    }
    optional_ptr<CatalogEntry> CreateCollation(CatalogTransaction /*transaction*/,
                                               duckdb::CreateCollationInfo& /*info*/) override {
        reject("collations cannot be stored");
    }

  private:
    /// Returns null if the view's text is not a SELECT. The topic then appears as a table of its
    /// records.
    std::unique_ptr<CatalogEntry> make_view(const contract::Topic& topic) {
        duckdb::CreateViewInfo info(*this, topic.name);
        info.query = guarded_query(topic);
        if (!info.query) return nullptr;
        return std::make_unique<duckdb::ViewCatalogEntry>(catalog, *this, info);
    }

    std::unique_ptr<LogTable> make_table(ClientContext& context, const contract::TopicPtr& topic) {
        return LogTable::make(context, catalog, *this, topic, columns_);
    }

    Columns columns_;
};

std::unique_ptr<duckdb::SchemaCatalogEntry> make_schema(duckdb::Catalog& catalog, const char* name,
                                                        Columns columns) {
    duckdb::CreateSchemaInfo info;
    info.schema = name;
    info.internal = true;
    return std::make_unique<LogSchema>(catalog, info, columns);
}

}  // namespace

bool LogCatalog::is_reserved(const std::string& name) const {
    return reserved_.contains(name) ||
           pgcatalog::find_system_relation("pg_catalog", name) != nullptr;
}

void LogCatalog::Initialize(bool /*load_builtin*/) {
    schema_ = make_schema(*this, DEFAULT_SCHEMA, Columns::kDeclared);
    records_schema_ = make_schema(*this, kRecordsSchema, Columns::kAll);
}

void LogCatalog::ScanSchemas(ClientContext& /*context*/,
                             std::function<void(duckdb::SchemaCatalogEntry&)> each) {
    each(*schema_);
}

optional_ptr<duckdb::SchemaCatalogEntry> LogCatalog::LookupSchema(
    CatalogTransaction /*transaction*/, const duckdb::EntryLookupInfo& lookup,
    duckdb::OnEntryNotFound if_not_found) {
    const auto& name = lookup.GetEntryName();
    // "public" is an alias, for compatibility with PostgreSQL.
    if (duckdb::StringUtil::CIEquals(name, DEFAULT_SCHEMA) ||
        duckdb::StringUtil::CIEquals(name, "public"))
        return schema_.get();
    if (name == kRecordsSchema) return records_schema_.get();
    if (if_not_found == duckdb::OnEntryNotFound::RETURN_NULL) return nullptr;
    raise(sqlstate::kInvalidSchemaName, "schema \"" + name + "\" does not exist");
}

duckdb::ErrorData LogCatalog::SupportsCreateTable(duckdb::BoundCreateTableInfo& info) {
    const auto& table = info.Base();
    if (!table.partition_keys.empty() || !table.sort_keys.empty())
        reject("a topic does not support PARTITIONED BY or SORTED BY",
               "Set the number of partitions using WITH (partitions = 3).");
    return {};
}

optional_ptr<CatalogEntry> LogCatalog::CreateSchema(CatalogTransaction /*transaction*/,
                                                    duckdb::CreateSchemaInfo& /*info*/) {
    reject_form("CREATE SCHEMA");
}

void LogCatalog::DropSchema(ClientContext& /*context*/, duckdb::DropInfo& /*info*/) {
    reject_form("DROP SCHEMA");
}

duckdb::unique_ptr<duckdb::LogicalOperator> LogCatalog::BindCreateIndex(
    duckdb::Binder& /*binder*/, duckdb::CreateStatement& /*statement*/,
    duckdb::TableCatalogEntry& /*table*/, duckdb::unique_ptr<duckdb::LogicalOperator> /*plan*/) {
    reject_form("CREATE INDEX");
}

void check_writable(duckdb::TableCatalogEntry& table) {
    if (table.Cast<LogTable>().topic()->sequence)
        raise(sqlstate::kWrongObjectType, "cannot change sequence \"" + table.name + '"',
              "Use setval, or ALTER SEQUENCE.");
    value_or_raise(ddl::check_not_live(*table.Cast<LogTable>().topic()));
    value_or_raise(ddl::check_not_external(*table.Cast<LogTable>().topic(), "write to"));
}

void reserve_server_names(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        auto& log = duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase).Cast<LogCatalog>();
        for (auto& schema : duckdb::Catalog::GetSystemCatalog(context).GetSchemas(context))
            if (schema.get().name == DEFAULT_SCHEMA)
                schema.get().Scan(context, CatalogType::VIEW_ENTRY, [&](const CatalogEntry& view) {
                    log.reserved_.insert(view.name);
                });
    });
}

}  // namespace dlog::duck
