/// The engine's entry point: opens DuckDB with the log as its default database.
#include <algorithm>
#include <map>
#include <mutex>

#include <duckdb/main/valid_checker.hpp>

#include <duckdb/main/extension_helper.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/document_functions.h"
#include "builtins/engine/numeric_aggregates.h"
#include "builtins/engine/numeric_operators.h"
#include "builtins/engine/sort_key_aggregates.h"
#include "columnstore/block_files.h"
#include "columnstore/column_copies.h"
#include "columnstore/scan_order.h"
#include "commands/external/external_scan.h"
#include "commands/sqlfunctions/calls.h"
#include "contract/engine.h"
#include "direct/direct_statement.h"
#include "direct/documents/document_plans.h"
#include "direct/documents/path_function.h"
#include "direct/documents/row_function.h"
#include "duck/encrypted_files.h"
#include "duck/errors.h"
#include "duck/function_limits.h"
#include "duck/memory_limit.h"
#include "duck/memory_shares.h"
#include "duck/spill_cipher.h"
#include "duck/spill_space.h"
#include "duck/spilled_sorts.h"
#include "duck/types/decimals.h"
#include "duck/types/enum_type.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/postgres_types.h"
#include "import/import_functions.h"
#include "instance/column_builder.h"
#include "instance/column_maintainer.h"
#include "instance/own_statements.h"
#include "instance/parquet_export.h"
#include "operators/asof_joins.h"
#include "operators/dynamic_filters.h"
#include "operators/evaluation_counts.h"
#include "operators/index_scan.h"
#include "operators/keyed_scan.h"
#include "operators/row_locks.h"
#include "operators/writable_catalog.h"
#include "pgcatalog/engine/node_calls.h"
#include "pgcatalog/engine/pg_catalog.h"
#include "rowstore/row_stores.h"
#include "rowstore/store_scan.h"
#include "search/search_plan.h"
#include "search/search_scan.h"
#include "search/searchstore/segment_maintainer.h"
#include "search/text_functions.h"
#include "session/client_functions.h"
#include "session/conflict_subqueries.h"
#include "session/sequences.h"
#include "session/session.h"
#include "session/streamsession/record_guards.h"
#include "session/view_binding.h"
#include "session/windows.h"
#include "session/withwrites/with_statement.h"
#include "streaming/live_statement.h"
#include "tables/catalog.h"
#include "tables/scan_plan.h"
#include "tables/table_expressions.h"
#include "tables/time_travel.h"
#include "tables/written_rows.h"
#include "translate/hidden_columns.h"
#include "translate/optimizer_limits.h"
#include "translate/replaced_functions.h"
#include "translate/row_comparisons.h"
#include "translate/set_functions.h"
#include "translate/statement_rules.h"
#include "translate/usertypes/type_lookup.h"

namespace dlog::duck {
namespace {

StatementHandlers statement_handlers(std::span<const contract::EngineFeature> features) {
    StatementHandlers handlers{.reset_limits = reset_expansion_limit,
                               .for_own = prepare_own_statement};
    for (const auto& feature : features)
        if (feature.add_statements != nullptr) feature.add_statements(handlers);
    return handlers;
}

class DuckEngine : public contract::Engine {
  public:
    DuckEngine(const contract::Options& options, std::vector<contract::EngineFeature> features)
        : options_(options),
          features_(std::move(features)),
          handlers_(statement_handlers(features_)),
          database_(open(options)),
          views_(make_views()) {
        if (options.columns_dir.empty() || options.is_builder) return;
        columns_ = std::make_shared<ColumnStore>(options.columns_dir, options.columns_bytes);
        columns_->make_room();
        if (options.columns_bytes == 0) return;
        const auto connect = [this](contract::Log& log) { return connect_maintainer(log); };
        segments_ = duckdb::make_shared_ptr<SegmentStore>(columns_, options.memory_bytes, connect);
        column_maintainer_ =
            with_segment_maintenance(make_column_maintainer(options, columns_, connect), segments_);
        column_maintainer_ = with_block_files(std::move(column_maintainer_), columns_);
    }

    std::unique_ptr<contract::Session> connect(std::shared_ptr<contract::Log> log,
                                               std::string_view user) override {
        std::lock_guard lock(mutex_);
        open_again_if_invalid();
        limit_spill_space(*database_->instance, options_.spill_dir,
                          static_cast<std::uint64_t>(options_.spill_bytes));
        auto session =
            std::make_unique<DuckSession>(handlers_, database_, views_, std::move(log), user);
        if (column_maintainer_) session->state().columns = columns_;
        if (segments_) session->context().registered_state->Insert(SegmentStore::kName, segments_);
        // DuckDB does not count the strings in this buffer, which can take many times its size.
        duckdb::idx_t& result_bytes = session->context().config.streaming_buffer_size;
        result_bytes = std::min<duckdb::idx_t>(result_bytes, options_.memory_bytes / 1024);
        session->state().on_written = [this, log = session->state().log](const std::string& id,
                                                                         std::int64_t count) {
            if (completes_load(id, count)) note_load(*log, id, count);
        };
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

    std::vector<contract::TopicPtr> open_tables() override {
        std::vector<contract::TopicPtr> tables = current().second->open_tables();
        const std::lock_guard lock(mutex_);
        for (const auto& [id, topic] : loaded_tables_) tables.push_back(topic);
        return tables;
    }

    contract::Result<bool> refresh_table(contract::Log& log, const contract::TopicPtr& topic,
                                         const std::atomic<bool>& is_unwanted) override {
        const auto [database, views] = current();
        try {
            if (take_loaded(*topic)) replay_load(log, *topic, is_unwanted);
            const duckdb::Connection connection(*database);
            return views->fold({.context = *connection.context,
                                .log = log,
                                .shared_log = log,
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

    contract::ColumnMaintainer* column_maintainer() override { return column_maintainer_.get(); }

    std::unique_ptr<contract::TableCopy> build_column_file(contract::Log& log,
                                                           std::string_view request,
                                                           const Pause& pause) override {
        const ColumnBuilder builder(
            options_, [this](contract::Log& source) { return connect_maintainer(source); });
        return builder.serve(request, log, pause);
    }

  private:
    /// Reopens DuckDB, which rejects every statement after an internal error. It holds no durable
    /// state. Requires the mutex.
    void open_again_if_invalid() {
        if (!duckdb::ValidChecker::IsInvalidated(*database_->instance)) return;
        database_ = open(options_);
        views_ = make_views();
    }

    /// A bulk load is one commit that fills a row group, or several large ones that do together.
    bool completes_load(const std::string& topic_id, std::int64_t count) {
        constexpr std::int64_t kCommitsMax = 16;
        constexpr std::size_t kTopicsMax = 1024;
        if (count * kCommitsMax < options_.column_group_rows) return false;
        const std::lock_guard lock(mutex_);
        if (partial_loads_.size() >= kTopicsMax) partial_loads_.clear();
        if ((partial_loads_[topic_id] += count) < options_.column_group_rows) return false;
        partial_loads_.erase(topic_id);
        return true;
    }

    /// Lets the background threads prepare the topic for its first query after a bulk load.
    void note_load(contract::Log& log, const std::string& topic_id, std::int64_t count) {
        const auto topics = log.topics().value_or(std::vector<contract::TopicPtr>());
        const auto topic = std::ranges::find(topics, topic_id, &contract::Topic::id);
        // Encrypted values are read only on behalf of a statement.
        if (topic == topics.end() || !(*topic)->is_readable || !(*topic)->secrecy.empty()) return;
        if ((*topic)->is_keyed()) {
            const std::lock_guard lock(mutex_);
            loaded_tables_[topic_id] = *topic;
        } else if (column_maintainer_ && count >= options_.column_group_rows) {
            columns_->note_load(topic_id, count);
        }
    }

    /// Opens the row stores. It runs no query, because the name may belong to a view by now.
    void replay_load(contract::Log& log, const contract::Topic& loaded,
                     const std::atomic<bool>& is_unwanted) {
        const auto session = connect_maintainer(log);
        begin_transaction(*session);
        duckdb::ClientContext& context = session->context();
        const auto entry = duckdb::Catalog::GetEntry(
            context, std::string(LogCatalog::kDatabase), DEFAULT_SCHEMA,
            {duckdb::CatalogType::TABLE_ENTRY, loaded.name}, duckdb::OnEntryNotFound::RETURN_NULL);
        const auto* const table = dynamic_cast<const KeyedTable*>(entry.get());
        if (table == nullptr || !have_same_rows(*table->topic(), loaded)) return;
        const RowStore::Reader reader{.context = context,
                                      .log = log,
                                      .shared_log = log,
                                      .topic = table->topic(),
                                      .is_unwanted = is_unwanted};
        const auto ranges = value_or_raise(log.ranges({&reader.topic, 1})).at(0);
        for (std::size_t i = 0; i < ranges.size(); ++i) {
            const auto store =
                session->state().views->of(context, *table, static_cast<std::int32_t>(i));
            store->read(reader, ranges[i], [](const StoreState&) {});
        }
    }

    bool take_loaded(const contract::Topic& topic) {
        const std::lock_guard lock(mutex_);
        return loaded_tables_.erase(topic.id) > 0;
    }

    std::unique_ptr<DuckSession> connect_maintainer(contract::Log& log) {
        std::lock_guard lock(mutex_);
        open_again_if_invalid();
        const std::shared_ptr<contract::Log> borrowed(&log, [](contract::Log*) {});
        return std::make_unique<DuckSession>(handlers_, database_, views_, borrowed, "");
    }

    std::pair<std::shared_ptr<duckdb::DuckDB>, std::shared_ptr<RowStores>> current() {
        std::lock_guard lock(mutex_);
        return {database_, views_};
    }

    /// Returns a row store and the database that holds it.
    std::pair<std::shared_ptr<duckdb::DuckDB>, std::shared_ptr<RowStore>> find(
        std::string_view topic_id, std::string_view version) {
        const auto [database, views] = current();
        return {database, views->find(topic_id, version)};
    }

    void install_functions(duckdb::DatabaseInstance& database) const {
        drop_denied_functions(database);
        add_client_functions(database);
        add_postgres_types(database);
        add_pg_catalog(database);
        add_session_functions(database);
        add_role_functions(database);
        reserve_server_names(database);
        add_scan_function(database);
        const duckdb::Connection connection(database);
        connection.context->RunFunctionInTransaction([&] {
            add_builtins(*connection.context);
            add_integer_series(*connection.context);
            add_pushdown_barrier(*connection.context);
            add_hidden_column_check(*connection.context);
            add_enum_type(*connection.context);
            add_domain_function(*connection.context, log_of, generation_of);
        });
        add_number_casts(database);
        add_document_functions(database);
        add_member_lookups_function(database);
        add_cached_path_function(database);
        add_text_functions(database);
        add_changes_function(database);
        add_view_function(database);
        add_conflict_subquery_function(database);
        add_sql_functions(database);
        add_rows_function(database);
        add_index_scan_function(database);
        add_search_scan_function(database);
        add_import_functions(database);
        add_external_scan(database);
        add_offered_function(database);
        add_with_rows_function(database);
        add_sequence_functions(database);
        add_row_function(database);
        add_lock_functions(database);
        for (const auto& feature : features_)
            if (feature.add_functions != nullptr) feature.add_functions(database);
        watch_functions(database);
        add_window_functions(database);
        connection.context->RunFunctionInTransaction(
            [&] { wrap_replaced_functions(*connection.context); });
    }

    std::shared_ptr<duckdb::DuckDB> open(const contract::Options& options) const {
        duckdb::DBConfig config;
        config.allocator = limit_value_memory(options.memory_bytes);
        const auto set = [&](const char* name, const duckdb::Value& value) {
            config.SetOptionByName(name, value);
        };
        // DuckDB counts the calling thread too.
        set("threads", duckdb::Value::BIGINT(std::int64_t{options.threads} + 1));
        set("memory_limit", std::to_string(memory_shares(options).duckdb_bytes) + "B");
        set("temp_directory", options.spill_dir);
        // Planning time is cubic in the expression depth: about a second at this limit.
        set("max_expression_depth", duckdb::Value::UBIGINT(250));
        // Late materialization self-joins a table to read fewer columns, which is slower for a
        // single row.
        set("late_materialization_max_rows", duckdb::Value::UBIGINT(0));
        // Otherwise error messages could suggest catalog entries that the session may not see.
        set("catalog_error_max_schemas", duckdb::Value::UBIGINT(0));
        set("autoinstall_known_extensions", duckdb::Value::BOOLEAN(false));
        set("autoload_known_extensions", duckdb::Value::BOOLEAN(false));
        set("allow_persistent_secrets", duckdb::Value::BOOLEAN(false));
        encrypt_data_files(config);
        register_log(config);
        for (const auto& feature : features_)
            if (feature.configure != nullptr) feature.configure(config);
        register_dynamic_filters(config);
        register_asof_joins(config);
        register_nested_bounds(config);
        register_optimizer_limits(config);
        register_case_guards(config);
        register_shortcuts(config);
        register_scan_orders(config);
        register_record_guards(config);
        register_keyed_tables(config, with_document_passes(search_passes([](contract::Log& log) {
                                  return dynamic_cast<PinnedLog*>(&log) != nullptr;
                              })));
        register_spilled_sorts(config);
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
        add_time_travel_settings(duckdb::DBConfig::GetConfig(*database->instance));
        for (const std::string& dir : {options.tables_dir, options.columns_dir})
            if (!dir.empty())
                duckdb::DBConfig::GetConfig(*database->instance).AddAllowedDirectory(dir);
        duckdb::Connection connection(*database);
        define_types(*connection.context, SYSTEM_CATALOG);
        connection.context->RunFunctionInTransaction([&] {
            define_numeric_operators(*connection.context);
            define_numeric_aggregates(*connection.context);
            define_sort_key_aggregates(*connection.context);
        });
        // To read one FSST-compressed string, DuckDB sums the lengths of all preceding ones. The
        // setting has no effect before the database is open.
        run(connection, "SET disabled_compression_methods = 'fsst'");
        // The OS page cache already holds the column files, so DuckDB caches only their footers.
        run(connection, "SET enable_external_file_cache = false");
        run(connection, "SET GLOBAL parquet_metadata_cache = true");
        run(connection, "SET enable_external_access = false");
        return database;
    }

    std::shared_ptr<RowStores> make_views() const { return std::make_shared<RowStores>(options_); }

    contract::Options options_;
    const std::vector<contract::EngineFeature> features_;
    const StatementHandlers handlers_;
    std::mutex mutex_;
    std::shared_ptr<duckdb::DuckDB> database_;
    std::shared_ptr<RowStores> views_;
    /// By id: the keyed tables whose row stores `refresh_table` has yet to open after a bulk load.
    std::map<std::string, contract::TopicPtr> loaded_tables_;
    /// By topic id: the records of the large commits since the last bulk load.
    std::map<std::string, std::int64_t> partial_loads_;
    std::shared_ptr<ColumnStore> columns_;
    duckdb::shared_ptr<SegmentStore> segments_;
    std::unique_ptr<contract::ColumnMaintainer> column_maintainer_;
};

}  // namespace
}  // namespace dlog::duck

namespace dlog::contract {

Result<std::unique_ptr<Engine>> open_engine(const Options& options,
                                            std::vector<EngineFeature> features) {
    try {
        return std::make_unique<duck::DuckEngine>(options, std::move(features));
    } catch (const std::exception& thrown) {
        return contract::fail(sqlstate::kSystemError,
                              "cannot open DuckDB: " + duckdb::ErrorData(thrown).RawMessage());
    }
}

}  // namespace dlog::contract
