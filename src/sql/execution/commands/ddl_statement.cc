#include "commands/ddl_statement.h"

#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "commands/index_checks.h"
#include "commands/search_index_ddl.h"
#include "contract/client.h"
#include "contract/staged_log.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "duck/transaction_hooks.h"
#include "duck/types/notice_receiver.h"
#include "operators/keyed_scan.h"
#include "operators/keyed_write.h"
#include "schema/dropped_limits.h"
#include "search/searchstore/segments.h"
#include "session/conflict_retries.h"
#include "session/constraint_checks.h"
#include "session/constraint_keys.h"
#include "session/generated_targets.h"
#include "session/known_relations.h"
#include "session/row_ids.h"
#include "session/sequences.h"
#include "session/session.h"
#include "session/statement.h"
#include "session/transaction_block.h"
#include "statements/parser/placeholders.h"
#include "tables/authors.h"
#include "tables/column_origins.h"
#include "tables/stored_view.h"
#include "tables/table_expressions.h"
#include "tables/written_rows.h"
#include "translate/dependencies.h"
#include "translate/scopes/object_names.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using contract::Result;
using contract::TopicPtr;
using ddl::Done;
using duckdb::CatalogType;

/// Drops a temporary table that was created with ON COMMIT DROP.
class DroppedAtCommit : public TransactionPart {
  public:
    explicit DroppedAtCommit(const std::string& table)
        : statement_("DROP TABLE IF EXISTS temp." + ddl::quoted(table)) {}
    void before_commit(DuckSession& session) override {
        value_or_raise(DuckStatement::prepare(session, statement_)->run({}));
    }

  private:
    std::string statement_;
};

class SessionDatabase : public ddl::Database {
  public:
    SessionDatabase(DuckSession& session, std::shared_ptr<ClientNames> names)
        : session_(session), context_(session.context()), names_(std::move(names)) {}

    Result<std::vector<TopicPtr>> topics() override {
        return in_transaction([&] { return value_or_raise(transaction().log().topics()); });
    }
    Result<TopicPtr> find(const std::string& name) override {
        return in_transaction([&] { return if_named(transaction().find(name), name); });
    }
    Result<TopicPtr> find_at(const std::string& name, std::int64_t time_ns) override {
        return session_.state().log->find_at(name, time_ns);
    }
    Result<TopicPtr> lock(const std::string& name) override {
        return in_transaction([&] {
            return if_named(transaction().locks().lock_definition(transaction(), name), name);
        });
    }
    Result<std::vector<TopicPtr>> dropped_topics() override {
        return in_transaction([&] { return value_or_raise(staged().dropped_topics()); });
    }
    contract::Error missing(const std::string& name) override {
        const duckdb::EntryLookupInfo lookup(CatalogType::TABLE_ENTRY, name);
        return in_transaction([&] { explain_missing(transaction().log(), lookup); }).error();
    }
    bool may_alter(const std::string& name) override {
        // If the node does not respond, assume that the privilege is granted. The DDL request
        // itself then fails.
        return session_.state()
            .log->is_granted("", contract::Privilege::kAlter, name)
            .value_or(true);
    }
    Done create(contract::NewTopic topic) override {
        return in_transaction([&] {
            expect_not_builtin(topic.name);
            value_or_raise(transaction().log().create(std::move(topic)));
        });
    }
    Done alter(const TopicPtr& topic, contract::TopicChange change) override {
        return in_transaction(
            [&] { value_or_raise(transaction().log().alter(topic, std::move(change))); });
    }
    Done give_row_ids(const TopicPtr& topic) override {
        return in_transaction([&] {
            expect_no_row_ids(transaction(), topic);
            transaction().give_row_ids(topic, false);
        });
    }
    Result<bool> has_producer_keys(const TopicPtr& topic) override {
        return in_transaction([&] { return duck::has_producer_keys(transaction(), topic); });
    }
    Done drop(const TopicPtr& topic) override {
        return in_transaction([&] {
            value_or_raise(transaction().log().drop(topic));
            report_large_drop();
        });
    }
    std::string_view database_name() override { return session_.state().log->database(); }
    Done purge(const TopicPtr& topic) override {
        if (search_index_ && search_index_->first == topic->name) search_index_.reset();
        return in_transaction([&] { value_or_raise(staged().purge(topic)); });
    }
    Done rename(const TopicPtr& topic, const std::string& name) override {
        return in_transaction([&] {
            expect_not_builtin(name);
            value_or_raise(staged().rename(topic, name));
        });
    }
    Done restore(const TopicPtr& topic, const std::string& name) override {
        return in_transaction([&] {
            expect_not_builtin(name);
            value_or_raise(staged().restore(topic, name));
        });
    }
    Done set_owner(const TopicPtr& topic, const std::string& owner) override {
        return in_transaction([&] { value_or_raise(staged().set_owner(topic, owner)); });
    }

    Result<std::optional<std::string>> ask(const std::string& sql) override {
        return caught([&]() -> std::optional<std::string> {
            if (context_.IsInterrupted()) throw duckdb::InterruptException();
            const auto statement = DuckStatement::prepare(session_, sql);
            const auto rows = value_or_raise(statement->run({}));
            std::optional<std::string> first;
            while (const contract::Chunk* const chunk = value_or_raise(rows->next())) {
                const bool is_text = statement->columns()[0].type == contract::Type::kText;
                if (!first && is_text && chunk->row_count > 0 && !chunk->columns[0].is_null_at(0))
                    first = chunk->columns[0].at<std::string_view>(0);
            }
            return first;
        });
    }
    Done run_as_written(const std::string& text) override {
        return caught([&] {
            const auto statement = DuckStatement::prepare(session_, ClientSql{text, names_});
            value_or_raise(statement->run({}));
        });
    }
    names::ReferencingSql references(std::string_view sql) override { return find_references(sql); }
    Result<std::vector<std::string>> column_names(const std::string& query) override {
        return caught([&] {
            if (context_.IsInterrupted()) throw duckdb::InterruptException();
            const auto statement = DuckStatement::prepare(session_, query);
            std::vector<std::string> names;
            for (const contract::Column& column : statement->columns())
                names.push_back(column.name);
            return names;
        });
    }
    Done rewrite(const std::string& sql) override {
        const CheckingScope scope(context_, Checking::kWaived);
        const auto done = ask(sql);
        return done ? Done() : std::unexpected(done.error());
    }
    Done copy_rows(const std::string& table, const std::string& query) override {
        const CheckingScope scope(context_, Checking::kWaived);
        DLOG_TRY_ASSIGN(const auto rows, caught([&] {
                            return run_inner_query(context_, query, /*may_spill=*/true);
                        }));
        return in_transaction([&] {
            KeyedTable* const target = find_keyed_table(context_, "public", table);
            if (target == nullptr) reject(ddl::quoted(table) + " is not a table");
            insert_copies(context_, *target, rows->Collection());
        });
    }
    Done empty(const std::string& table) override {
        const CheckingScope scope(context_, Checking::kClaimed);
        DLOG_TRY(ask("DELETE FROM public." + ddl::quoted(table)));
        return {};
    }
    Result<std::string> type_name(std::string_view type) override {
        auto name = in_transaction([&] {
            const std::string text = parser::with_at_quoted(type).value_or(std::string(type));
            return duckdb::TransformStringToLogicalType(text, context_).ToString();
        });
        if (name || name.error().sqlstate == sqlstate::kFeatureNotSupported ||
            name.error().sqlstate == sqlstate::kInvalidParameterValue)
            return name;
        return ddl::fail(sqlstate::kUndefinedObject,
                         "type " + ddl::quoted(type.substr(0, 200)) + " does not exist");
    }
    Done check_expression(const TopicPtr& table, const std::string& sql) override {
        return in_transaction([&] { check_row_expression(context_, table, sql); });
    }
    Done check_default(const TopicPtr& table, const contract::Field& column) override {
        return in_transaction([&] { duck::check_default(context_, table, column); });
    }
    Result<std::set<std::size_t>> column_tokens(std::string_view sql, const std::string& table,
                                                const std::string& column) override {
        return caught([&] { return duck::column_tokens(sql, table, column); });
    }
    std::vector<schema::Dependency> dependencies_in(const std::string& query) override {
        // After a failure, the next call reports the error.
        return in_transaction([&] { return duck::dependencies_in(context_, query); })
            .value_or(std::vector<schema::Dependency>());
    }
    bool may_read(const contract::Topic& view, const std::string& table) override {
        return caught([&] { return may_view_read(context_, view, table); }).value_or(true);
    }
    Done check_present_names(const TopicPtr& topic) override {
        return in_transaction([&] { (void)with_present_names(topic, topics_of(context_)); });
    }
    Result<std::string> resolved_query(const std::string& query) override {
        return caught([&] { return resolve_view_query(context_, query).text; });
    }
    Done check_index(const contract::Topic& topic, schema::Index& index) override {
        DLOG_TRY(in_transaction([&] { duck::check_index(context_, topic, index); }));
        if (index.is_search()) search_index_ = {topic.name, index};
        return {};
    }
    /// The table and the definition of the search index that the statement has added, if any.
    const auto& search_index() const { return search_index_; }
    void notice(std::string message) override {
        if (contract::Client* const client = session_.state().client)
            client->notice(
                {.sqlstate = sqlstate::kSuccessfulCompletion, .message = std::move(message)});
    }
    Done skip_drop(const std::string& object) override {
        notice(object + " does not exist, skipping");
        if (std::exchange(has_awaited_drops_, true)) return {};
        return session_.state().log->await_drops();
    }

    Done set_value(const TopicPtr& sequence, ddl::SequenceValue value) override {
        return in_transaction([&] { set_sequence_value(context_, sequence, value); });
    }

    Done defer(std::vector<std::string> names, bool is_deferred) override {
        return caught([&] { defer_constraints(session_, names, is_deferred); });
    }
    Done check_deferred() override {
        return caught([&] { duck::check_deferred(session_); });
    }

    bool is_temporary(const std::string& name) override {
        const auto has = [&](CatalogType type) {
            return static_cast<bool>(duckdb::Catalog::GetCatalog(context_, TEMP_CATALOG)
                                         .GetEntry(context_, DEFAULT_SCHEMA, {type, name},
                                                   duckdb::OnEntryNotFound::RETURN_NULL));
        };
        // If the transaction has failed, the next call reports the error.
        return in_transaction(
                   [&] { return has(CatalogType::TABLE_ENTRY) || has(CatalogType::INDEX_ENTRY); })
            .value_or(false);
    }
    std::string temporary_type(const std::string& table, const std::string& column) override {
        return in_transaction([&] { return declared_type_of(temporary_table(table), column); })
            .value_or("");
    }
    /// Stores the declared type in a tag of the temporary table. DuckDB versions tags with the
    /// catalog entry, so a rollback restores them.
    Done set_temporary_type(const std::string& table, const std::string& column,
                            const std::string& type) override {
        return in_transaction([&] { temporary_table(table).tags[column] = type; });
    }
    Done set_temporary_identity(const std::string& table, const std::string& sequence,
                                bool is_always) override {
        return in_transaction(
            [&] { tag_temporary_identity(temporary_table(table), sequence, is_always); });
    }
    void drop_at_commit(const std::string& temporary_table) override {
        session_.block().join(std::make_shared<DroppedAtCommit>(temporary_table));
    }
    Result<std::vector<ddl::SequenceUse>> temporary_sequence_uses() override {
        return in_transaction([&] {
            std::vector<ddl::SequenceUse> uses;
            auto& catalog = duckdb::Catalog::GetCatalog(context_, TEMP_CATALOG);
            catalog.GetSchema(context_, DEFAULT_SCHEMA)
                .Scan(context_, CatalogType::TABLE_ENTRY, [&](duckdb::CatalogEntry& entry) {
                    if (entry.type != CatalogType::TABLE_ENTRY) return;
                    for (const auto& column :
                         entry.Cast<duckdb::TableCatalogEntry>().GetColumns().Physical())
                        if (column.HasDefaultValue())
                            if (auto name = schema::sequence_in(column.DefaultValue().ToString()))
                                uses.push_back({entry.name, column.Name(), *std::move(name)});
                });
            return uses;
        });
    }
    const schema::Sequence* temporary_sequence(const std::string& name) override {
        return duck::temporary_sequence(context_, name);
    }
    Done set_temporary_sequence(const std::string& name,
                                std::optional<schema::Sequence> sequence) override {
        return caught([&] { duck::set_temporary_sequence(context_, name, std::move(sequence)); });
    }

  private:
    LogTransaction& transaction() { return LogTransaction::of(context_); }
    /// The log also finds a name in another case.
    static TopicPtr if_named(TopicPtr topic, const std::string& name) {
        return topic && topic->name == name ? std::move(topic) : nullptr;
    }
    contract::StagedLog& staged() { return transaction().staged(); }

    void report_large_drop() {
        if (has_reported_drop_) return;
        const std::vector<TopicPtr> dropped = staged().dropped();
        std::size_t partitions = 0;
        for (const TopicPtr& topic : dropped)
            partitions += static_cast<std::size_t>(topic->partition_count);
        has_reported_drop_ = dropped.size() > schema::kDroppedTopicsMax ||
                             partitions > schema::kDroppedPartitionsMax;
        // Unlike `notice`, this also reaches the clients of the native protocol.
        contract::Client* const client = NoticeReceiver::of(context_).client;
        if (!has_reported_drop_ || client == nullptr) return;
        client->notice(
            {.sqlstate = sqlstate::kWarning,
             .message = "this transaction drops more than " +
                        std::to_string(schema::kDroppedTopicsMax) + " topics or " +
                        std::to_string(schema::kDroppedPartitionsMax) + " partitions",
             .hint = "UNDROP can restore them only until the next DROP in the cluster."});
    }

    void expect_not_builtin(const std::string& name) {
        if (is_builtin_entry(context_, CatalogType::TABLE_ENTRY, name))
            raise(sqlstate::kDuplicateTable,
                  "a built-in object named " + ddl::quoted(name) + " already exists",
                  "Choose another name.");
    }

    /// Converts exceptions to errors, because the `ddl` module uses no exceptions. Errors get no
    /// position, since the SQL is not the client's.
    template <class Body, class T = std::invoke_result_t<Body>>
    static Result<T> caught(const Body& body) {
        try {
            if constexpr (std::is_void_v<T>) {
                body();
                return {};
            } else {
                return body();
            }
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    /// Catches inside DuckDB's callback, because an escaping exception would abort the transaction.
    template <class Body, class T = std::invoke_result_t<Body>>
    Result<T> in_transaction(const Body& body) {
        std::optional<Result<T>> result;
        const Done ran = caught(
            [&] { context_.RunFunctionInTransaction([&] { result.emplace(caught(body)); }); });
        return ran ? *std::move(result) : std::unexpected(ran.error());
    }

    duckdb::TableCatalogEntry& temporary_table(const std::string& name) {
        return duckdb::Catalog::GetEntry<duckdb::TableCatalogEntry>(context_, TEMP_CATALOG,
                                                                    DEFAULT_SCHEMA, name);
    }

    DuckSession& session_;
    duckdb::ClientContext& context_;
    const std::shared_ptr<ClientNames> names_;
    bool has_reported_drop_ = false;
    bool has_awaited_drops_ = false;
    std::optional<std::pair<std::string, schema::Index>> search_index_;
};

class DdlStatement : public contract::Statement {
  public:
    DdlStatement(DuckSession& session, DdlKind kind, DdlAction run)
        : session_(session), kind_(std::move(kind)), run_(std::move(run)) {}

    std::string_view tag() const override { return kind_.tag; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }

    Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        DLOG_TRY(run_ddl(session_, kind_, run_));
        return std::make_unique<NoRows>(0);
    }

  private:
    DuckSession& session_;
    const DdlKind kind_;
    const DdlAction run_;
};

class UntilCommitStatement : public contract::Statement {
  public:
    UntilCommitStatement(DuckSession& session, std::string table, const ClientSql& sql)
        : session_(session),
          table_(std::move(table)),
          create_(DuckStatement::prepare(session, sql)) {}

    std::string_view tag() const override { return create_->tag(); }
    std::span<const contract::Column> parameters() const override { return create_->parameters(); }
    std::span<const contract::Column> columns() const override { return {}; }

    Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        std::uint64_t count = 0;
        DLOG_TRY(run_ddl(session_, {.tag = "CREATE TABLE"}, [&](ddl::Database& database) -> Done {
            const bool existed = database.is_temporary(table_);
            DLOG_TRY_ASSIGN(const auto rows, create_->run(values));
            DLOG_TRY(rows->next());
            count = rows->affected();
            if (!existed) database.drop_at_commit(table_);
            return {};
        }));
        return std::make_unique<NoRows>(count);
    }

  private:
    DuckSession& session_;
    const std::string table_;
    const std::unique_ptr<DuckStatement> create_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_ddl(DuckSession& session, DdlKind kind,
                                                 DdlAction run) {
    return std::make_unique<DdlStatement>(session, std::move(kind), std::move(run));
}

std::unique_ptr<contract::Statement> prepare_until_commit(DuckSession& session, std::string table,
                                                          const ClientSql& sql) {
    return std::make_unique<UntilCommitStatement>(session, std::move(table), sql);
}

Done run_ddl(DuckSession& session, const DdlKind& kind, const DdlAction& run) {
    try {
        session.expect_no_failure();
        if (kind.is_writing) session.expect_writable(kind.tag);
        session.context().ClearInterrupt();
        std::optional<std::pair<std::string, schema::Index>> search_index;
        run_in_transaction(session, [&] {
            SessionDatabase database(session, kind.names);
            value_or_raise(run(database));
            search_index = database.search_index();
        });
        if (!search_index) return {};
        if (!session.block().is_open())
            return wait_for_search_index(session, search_index->first, search_index->second);
        build_segments_after_commit(session.context(), search_index->first);
        return {};
    } catch (const std::exception& thrown) {
        session.note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
    }
}

}  // namespace dlog::duck
