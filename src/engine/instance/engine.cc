/// The one way in: opens DuckDB with the log as its first database.
#include <mutex>

#include <duckdb/main/valid_checker.hpp>
#include <duckdb/storage/object_cache.hpp>

#include <duckdb/main/extension_helper.hpp>

#include "operators/asof_joins.h"
#include "functions/builtin.h"
#include "tables/catalog.h"
#include "session/client_functions.h"
#include "columnstore/column_builder.h"
#include "columnstore/column_copies.h"
#include "instance/column_maintainer.h"
#include "graphs/cypher_functions.h"
#include "types/decimals.h"
#include "functions/document_functions.h"
#include "operators/dynamic_filters.h"
#include "duck/errors.h"
#include "duck/function_watch.h"
#include "commands/import_statement.h"
#include "operators/index_scan.h"
#include "functions/jsonb_aggregates.h"
#include "operators/keyed_scan.h"
#include "duck/memory_limit.h"
#include "syscatalog/node_calls.h"
#include "functions/numeric_aggregates.h"
#include "functions/numeric_operators.h"
#include "tables/time_travel.h"
#include "syscatalog/pg_catalog.h"
#include "types/postgres_casts.h"
#include "types/postgres_types.h"
#include "translate/row_comparisons.h"
#include "tables/row_function.h"
#include "operators/row_locks.h"
#include "translate/statement_rules.h"
#include "tables/scan_plan.h"
#include "session/sequences.h"
#include "session/session.h"
#include "graphs/sparql_functions.h"
#include "graphs/sparql_statement.h"
#include "duck/spill_cipher.h"
#include "duck/spill_space.h"
#include "tables/stored_view.h"
#include "rowstore/tail_scan.h"
#include "session/windows.h"
#include "operators/written_rows.h"
#include "contract/engine.h"

namespace dlog::duck {
namespace {

class DuckEngine : public contract::Engine {
  public:
    explicit DuckEngine(const contract::Options& options)
        : options_(options), database_(open(options)), views_(make_views()) {
        if (options.columns_folder.empty() || options.is_builder) return;
        columns_ = std::make_shared<ColumnStore>(options.columns_folder, options.columns_bytes);
        columns_->make_room();
        if (options.columns_bytes == 0) return;
        column_keeper_ = make_column_keeper(
            options, columns_, [this](contract::Log& log) { return connect_keeper(log); });
    }

    std::unique_ptr<contract::Session> connect(std::shared_ptr<contract::Log> log,
                                             std::string_view user) override {
        std::lock_guard lock(mutex_);
        open_again_if_invalid();
        limit_spill_space(*database_->instance, options_.spill_folder);
        auto session = std::make_unique<DuckSession>(database_, views_, std::move(log), user);
        if (column_keeper_) session->state().columns = columns_;
        return session;
    }

    std::int64_t table_position(std::string_view topic_id, std::string_view version) override {
        if (const auto request = columnar::parse_copy_request(version); request && columns_) {
            const ColumnFilePtr file = find_requested(*columns_, std::string(topic_id), *request);
            return file ? file->name().offsets.end : 0;
        }
        const auto [database, view] = find(topic_id, version);
        return view ? view->saved() : 0;
    }

    std::unique_ptr<contract::TableCopy> copy_table(std::string_view topic_id,
                                                  std::string_view version,
                                                  const std::atomic<bool>& is_unwanted) override {
        if (const auto request = columnar::parse_copy_request(version); request && columns_)
            return copy_requested(*columns_, std::string(topic_id), *request);
        const auto [database, view] = find(topic_id, version);
        if (!view || view->saved() == 0) return nullptr;
        try {
            return view->copy(is_unwanted);
        } catch (const std::exception&) {
            return nullptr;
        }
    }

    std::vector<contract::TopicPtr> open_tables() override { return current().second->open_tables(); }

    contract::Result<bool> fold_table(contract::Log& log, const contract::TopicPtr& topic,
                                    const std::atomic<bool>& is_unwanted) override {
        const auto [database, views] = current();
        try {
            const duckdb::Connection connection(*database);
            return views->fold({.context = *connection.context,
                                .log = log,
                                .topic = topic,
                                .is_unwanted = is_unwanted});
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

    contract::TableMemory table_memory() override {
        const auto [database, views] = current();
        return {.index_bytes = database->instance->GetObjectCache().GetCurrentMemory(),
                .tail_bytes = views->tail_bytes()};
    }

    contract::ColumnKeeper* column_keeper() override { return column_keeper_.get(); }

    std::unique_ptr<contract::TableCopy> build_column_file(contract::Log& log, std::string_view request,
                                                         const Pause& pause) override {
        const ColumnBuilder builder(options_,
                                    [this](contract::Log& source) { return connect_keeper(source); });
        return builder.serve(request, log, pause);
    }

  private:
    /// After an internal error DuckDB refuses every statement. It holds nothing that lasts. Needs
    /// the mutex.
    void open_again_if_invalid() {
        if (!duckdb::ValidChecker::IsInvalidated(*database_->instance)) return;
        database_ = open(options_);
        views_ = make_views();
    }

    std::unique_ptr<DuckSession> connect_keeper(contract::Log& log) {
        std::lock_guard lock(mutex_);
        open_again_if_invalid();
        const std::shared_ptr<contract::Log> borrowed(&log, [](contract::Log*) {});
        return std::make_unique<DuckSession>(database_, views_, borrowed, "");
    }

    std::pair<std::shared_ptr<duckdb::DuckDB>, std::shared_ptr<TableViews>> current() {
        std::lock_guard lock(mutex_);
        return {database_, views_};
    }

    /// A view, and the database that it lives in.
    std::pair<std::shared_ptr<duckdb::DuckDB>, std::shared_ptr<TableView>> find(
        std::string_view topic_id, std::string_view version) {
        const auto [database, views] = current();
        return {database, views->find(topic_id, version)};
    }

    static void install_functions(duckdb::DatabaseInstance& database) {
        remove_other_functions(database);
        add_client_functions(database);
        add_postgres_types(database);
        add_pg_catalog(database);
        add_session_functions(database);
        add_role_functions(database);
        reserve_server_names(database);
        add_scan_function(database);
        add_builtins(database);
        add_number_casts(database);
        add_document_functions(database);
        add_cypher_functions(database);
        add_changes_function(database);
        add_view_function(database);
        add_tail_function(database);
        add_index_scan_function(database);
        add_import_function(database);
        add_offered_function(database);
        add_sequence_functions(database);
        add_row_function(database);
        add_lock_functions(database);
        add_sparql_functions(database);
        add_sparql_function(database);
        watch_functions(database);
        add_window_functions(database);
    }

    static std::shared_ptr<duckdb::DuckDB> open(const contract::Options& options) {
        duckdb::DBConfig config;
        config.allocator = limit_value_memory(options.memory_bytes);
        const auto set = [&](const char* name, const duckdb::Value& value) {
            config.SetOptionByName(name, value);
        };
        // DuckDB counts the thread that asks as well.
        set("threads", duckdb::Value::BIGINT(std::int64_t{options.threads} + 1));
        set("memory_limit", std::to_string(options.memory_bytes) + "B");
        set("temp_directory", options.spill_folder);
        // Planning takes time by the third power of it: a second at this depth.
        set("max_expression_depth", duckdb::Value::UBIGINT(250));
        // It joins a table with itself to read fewer columns, which a single row is not worth.
        set("late_materialization_max_rows", duckdb::Value::UBIGINT(0));
        // Takes different parts of a plan for the same, up to 1.5.5 (duckdb #25819).
        // sum_rewriter assumes that every sum of integers is a HUGEINT.
        set("disabled_optimizers", "common_subplan,sum_rewriter");
        // Otherwise errors of one session would name entries that only others may know of.
        set("catalog_error_max_schemas", duckdb::Value::UBIGINT(0));
        set("autoinstall_known_extensions", duckdb::Value::BOOLEAN(false));
        set("autoload_known_extensions", duckdb::Value::BOOLEAN(false));
        set("allow_persistent_secrets", duckdb::Value::BOOLEAN(false));
        register_log(config);
        register_dynamic_filters(config);
        register_asof_joins(config);
        register_nested_bounds(config);
        register_shortcuts(config);
        register_keyed_tables(config);
        config.options.load_extensions = false;
        auto database =
            std::make_shared<duckdb::DuckDB>("dlog:" + std::string(LogCatalog::kDatabase), &config);
        add_postgres_casts(*database->instance);
        duckdb::ExtensionHelper::LoadAllExtensions(*database);
        encrypt_spill_files(*database->instance);
        install_functions(*database->instance);
        duckdb::DBConfig::GetConfig(*database->instance)
            .AddExtensionOption("default_transaction_read_only", "as in PostgreSQL",
                                duckdb::LogicalType::BOOLEAN, duckdb::Value::BOOLEAN(false));
        add_as_of_setting(duckdb::DBConfig::GetConfig(*database->instance));
        for (const std::string& folder : {options.tables_folder, options.columns_folder})
            if (!folder.empty())
                duckdb::DBConfig::GetConfig(*database->instance).AddAllowedDirectory(folder);
        duckdb::Connection connection(*database);
        define_types(*connection.context, SYSTEM_CATALOG);
        connection.context->RunFunctionInTransaction([&] {
            define_numeric_operators(*connection.context);
            define_numeric_aggregates(*connection.context);
            define_jsonb_aggregates(*connection.context);
        });
        // To read one text of those that FSST compresses, DuckDB adds up the lengths of all before
        // it. The setting has no effect before the database is open.
        run(connection, "SET disabled_compression_methods = 'fsst'");
        // The system's page cache has the bytes of column files, so only their footers are kept.
        run(connection, "SET enable_external_file_cache = false");
        run(connection, "SET GLOBAL parquet_metadata_cache = true");
        run(connection, "SET enable_external_access = false");
        return database;
    }

    std::shared_ptr<TableViews> make_views() const {
        return std::make_shared<TableViews>(options_);
    }

    contract::Options options_;
    std::mutex mutex_;
    std::shared_ptr<duckdb::DuckDB> database_;
    std::shared_ptr<TableViews> views_;
    std::shared_ptr<ColumnStore> columns_;
    std::unique_ptr<contract::ColumnKeeper> column_keeper_;
};

}  // namespace
}  // namespace dlog::duck

namespace dlog::contract {

Result<std::unique_ptr<Engine>> open_engine(const Options& options) {
    try {
        return std::make_unique<duck::DuckEngine>(options);
    } catch (const std::exception& thrown) {
        return std::unexpected(
            Error{.sqlstate = "58000",
                  .message = "DuckDB does not open: " + duckdb::ErrorData(thrown).RawMessage()});
    }
}

}  // namespace dlog::contract
