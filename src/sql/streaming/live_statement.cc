#include "streaming/live_statement.h"

#include <chrono>
#include <thread>
#include <utility>

#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "commands/ddl_statement.h"
#include "contract/client.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/tables.h"
#include "ddl/view_columns.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "schema/live.h"
#include "session/statement.h"
#include "streaming/live_replace.h"
#include "streaming/live_retention.h"
#include "streaming/live_rows.h"
#include "streaming/live_state.h"
#include "streaming/materialized_view.h"
#include "streaming/view_refresh.h"
#include "tables/column_origins.h"
#include "tables/stored_view.h"

namespace dlog::duck {
namespace {

using contract::Result;
using contract::TopicPtr;
using ParameterValues = std::span<const std::optional<std::string>>;
using ResultRowsPtr = std::unique_ptr<contract::Rows>;

/// A view keeps an hour of history, because views over it read its previous rows.
constexpr const char* kHistoryMs = "3600000";
/// An active view reports its progress once a second, and an idle one once a minute.
constexpr std::int64_t kReportMinMs = 900;
constexpr std::int64_t kReportMaxMs = 60'000;

void notice(DuckSession& session, std::string message) {
    if (contract::Client* const client = session.state().client)
        client->notice(
            {.sqlstate = sqlstate::kSuccessfulCompletion, .message = std::move(message)});
}

/// Returns once the view has caught up with its base tables.
void refresh_until_current(DuckSession& session, TopicPtr topic) {
    const std::string errors = ddl::quoted(schema::errors_topic_of(topic->name));
    ViewRefresh view(session, std::move(topic), ViewRefresh::Kind::kRequested);
    for (bool is_done = false; !is_done;) {
        try {
            is_done = view.attempt();
        } catch (const std::exception& thrown) {
            // Retry, because the other transaction will commit, or be aborted if its node has
            // failed.
            if (sqlstate_of(thrown) != sqlstate::kObjectInUse) throw;
        }
        if (!is_done) std::this_thread::sleep_for(std::chrono::milliseconds(view.pause().least_ms));
    }
    if (const std::int64_t count = view.view().progress().errors; count > 0)
        notice(session, "the query has failed for " + std::to_string(count) +
                            (count == 1 ? " record" : " records") + " so far, listed in " + errors);
}

/// The rows of REFRESH ... CONTINUOUSLY.
class Reports final : public contract::Rows {
  public:
    static inline const std::vector<contract::Column> kColumns = {
        {.name = "topic"}, {.name = "partition"}, {.name = "offset"}, {.name = "note"}};

    Reports(DuckSession& session, TopicPtr topic)
        : refresh_(session, std::move(topic), ViewRefresh::Kind::kAutomatic) {}

    Result<const contract::Chunk*> next() override {
        try {
            // Follow each report with an empty chunk, because the caller pauses only after an empty
            // chunk.
            if (std::exchange(chunk_.row_count, 0) > 0) return &chunk_;
            (void)refresh_.attempt();
            if (view_.has_refreshed()) report();
            return &chunk_;
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    std::uint64_t affected() const override { return 0; }
    const contract::Pause* pause() const override { return &refresh_.pause(); }

  private:
    /// `dlog view describe` reads this note from the committed offsets of the view's consumer
    /// group.
    std::string note() const {
        const live::Progress& progress = view_.progress();
        std::string text = "refresh=" + std::string(view_.plan().strategy_name()) +
                           ";because=" + view_.plan().reason +
                           ";missed=" + std::to_string(progress.missed) +
                           ";misfits=" + std::to_string(progress.misfits);
        if (view_.plan().definition.options.skips_errors || progress.errors > 0)
            text += ";errors=" + std::to_string(progress.errors);
        if (view_.plan().definition.closes_windows())
            text += ";late=" + std::to_string(progress.late);
        if (progress.closed != live::kNoTime)
            text += ";closed_ms=" + std::to_string(progress.closed / 1000);
        return text;
    }

    void report() {
        if (steady_ms() - reported_at_ms_ < kReportMinMs) return;
        const std::string text = note();
        std::vector<std::string> cells;
        for (const TopicPtr& input : view_.plan().inputs) {
            const auto covered = view_.progress().inputs.find(input->first_id());
            if (covered == view_.progress().inputs.end()) return;
            for (std::size_t i = 0; i < covered->second.size(); ++i)
                cells.insert(cells.end(), {input->name, std::to_string(i),
                                           std::to_string(covered->second[i].end), text});
        }
        if (cells.empty()) cells = {"-", "0", "0", text};
        if (cells == cells_ && steady_ms() - reported_at_ms_ < kReportMaxMs) return;
        reported_at_ms_ = steady_ms();
        cells_ = std::move(cells);
        columns_.assign(kColumns.size(), {});
        for (std::size_t i = 0; i < cells_.size(); ++i)
            columns_[i % kColumns.size()].push_back(cells_[i]);
        chunk_ = {.row_count = columns_[0].size(), .columns = {}};
        for (const auto& column : columns_) chunk_.columns.push_back({.data = column.data()});
    }

    ViewRefresh refresh_;
    const MaterializedView& view_ = refresh_.view();
    std::int64_t reported_at_ms_ = INT64_MIN / 2;
    std::vector<std::string> cells_;  ///< row by row
    std::vector<std::vector<std::string_view>> columns_;
    contract::Chunk chunk_;
};

class RefreshStatement final : public contract::Statement {
  public:
    RefreshStatement(DuckSession& session, std::string tag, const parser::Refresh& refresh)
        : session_(session),
          tag_(std::move(tag)),
          name_(refresh.name),
          is_endless_(refresh.is_endless),
          round_(refresh.round) {}

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override {
        return is_endless_ ? std::span(Reports::kColumns) : std::span<const contract::Column>();
    }

    Result<ResultRowsPtr> run(ParameterValues /*values*/) override {
        return guarded(session_, [&]() -> ResultRowsPtr {
            session_.expect_writable(tag_);
            contract::Log& log = *session_.state().log;
            TopicPtr topic = value_or_raise(log.find(name_));
            if (topic == nullptr &&
                value_or_raise(log_of(session_.context()).find(name_)) != nullptr) {
                notice(session_, ddl::quoted(name_) + " is filled after COMMIT");
                return std::make_unique<NoRows>(0);
            }
            if (topic == nullptr)
                raise_missing(log, name_,
                              {.sqlstate = sqlstate::kUndefinedTable,
                               .message = "relation " + ddl::quoted(name_) + " does not exist"},
                              {});
            if (!topic->is_live())
                raise(sqlstate::kWrongObjectType,
                      ddl::quoted(name_) + " is not a materialized view");
            if (is_endless_) return std::make_unique<Reports>(session_, std::move(topic));
            if (round_) {
                const std::int64_t end = refresh_in_round(session_, std::move(topic), *round_);
                return std::make_unique<NoRows>(static_cast<std::uint64_t>(end));
            }
            expect_committed_inputs(*topic);
            refresh_until_current(session_, topic);
            // Clear the stored error. If the user lacks the privilege, the node clears it at its
            // next attempt.
            if (!topic->live.error.empty())
                (void)log.alter(topic,
                                {.settings = {{std::string(schema::kLiveErrorSetting), ""}}});
            return std::make_unique<NoRows>(0);
        });
    }

  private:
    /// A refresh commits on its own, so it reads only committed rows.
    void expect_committed_inputs(const contract::Topic& view) const {
        if (session_.transaction() == contract::TransactionState::kNone) return;
        LogTransaction* const transaction = LogTransaction::if_begun(session_.context());
        for (const schema::LiveInput& input : view.live.inputs) {
            const TopicPtr table = transaction ? transaction->find(input.topic) : nullptr;
            if (table != nullptr && transaction->may_have_written(*table))
                reject("cannot refresh " + ddl::quoted(name_) + " with this transaction's writes",
                       "The view follows them after COMMIT. To wait for that, refresh it then.");
        }
    }

    DuckSession& session_;
    const std::string tag_;
    const std::string name_;
    const bool is_endless_;
    const std::optional<live::Round> round_;
};

bool has_query(const TopicPtr& view, const live::Definition& definition) {
    return view != nullptr &&
           schema::split_live_query(view->live.query).query == live::query_text(definition);
}

/// A definition is planned on this log, because the transaction may have created its inputs.
std::shared_ptr<contract::Log> transaction_log(DuckSession& session) {
    return {&log_of(session.context()), [](contract::Log* /*borrowed*/) {}};
}

class CreateStatement final : public contract::Statement {
  public:
    CreateStatement(DuckSession& session, std::string tag, parser::CreateLiveQuery statement)
        : session_(session), tag_(std::move(tag)), statement_(std::move(statement)) {}

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }

    Result<ResultRowsPtr> run(ParameterValues /*values*/) override {
        const bool is_alone = session_.transaction() == contract::TransactionState::kNone;
        DLOG_TRY(run_ddl(session_, {.tag = tag_},
                         [&](ddl::Database& database) { return create(database, is_alone); }));
        if (is_filled_ && !is_alone)
            notice(session_, ddl::quoted(name_) + " is filled after COMMIT");
        if (!is_filled_ || !is_alone) return std::make_unique<NoRows>(0);
        auto filled = guarded(session_, [&]() -> ResultRowsPtr {
            session_.state().log->forget_topics();
            if (TopicPtr topic = value_or_raise(session_.state().log->find(name_)))
                refresh_until_current(session_, std::move(topic));
            return std::make_unique<NoRows>(0);
        });
        if (!filled && has_replaced_) {
            filled.error().hint = "The query was replaced, and the view stops until it succeeds.";
            return filled;
        }
        // As in PostgreSQL, no view remains if its query fails. If the drop fails too, the view
        // shows as broken.
        if (!filled)
            (void)run_ddl(session_, {.tag = tag_}, [&](ddl::Database& database) -> ddl::Done {
                DLOG_TRY_ASSIGN(const TopicPtr topic, database.find(name_));
                return topic == nullptr ? ddl::Done() : ddl::drop_view(database, topic);
            });
        return filled;
    }

  private:
    Result<live::Definition> resolve_definition(ddl::Database& database, bool is_changefeed) {
        // The first refresh of a changefeed fixes its start, which must precede later changes.
        is_filled_ = statement_.has_data && (!is_continuous_ || is_changefeed);
        live::Definition definition = statement_.definition;
        if (!definition.target.empty()) {
            DLOG_TRY_ASSIGN(const TopicPtr known, database.find(definition.target));
            if (known != nullptr) definition.target = known->name;
        }
        if (is_changefeed) return definition;  // Its events follow the table's columns.
        const auto fix = is_continuous_ ? ddl::with_fixed_output : ddl::with_names_fixed;
        DLOG_TRY_ASSIGN(definition.query, fix(database, definition.query));
        return definition;
    }

    /// If the statement repeats the replaced query with the present names, that query stays as it
    /// was written, and keeps its progress.
    std::vector<schema::Dependency> dependencies_of(ddl::Database& database,
                                                    live::Definition& definition,
                                                    const TopicPtr& replaced) const {
        const auto* const recorded = replaced ? ddl::recorded_dependencies(*replaced) : nullptr;
        if (recorded != nullptr && database.check_present_names(replaced)) {
            std::string written = value_or_raise(live::read_definition(replaced->live.query)).query;
            if (with_present_names(written, *recorded, topics_of(session_.context())) ==
                definition.query) {
                definition.query = std::move(written);
                return *recorded;
            }
        }
        std::vector<schema::Dependency> objects = database.dependencies_in(definition.query);
        for (schema::Dependency& table : objects)
            if (definition.options.is_changefeed) table = {table.written, table.topic};
        return objects;
    }

    /// A view whose query stays the same keeps its stages, and with them its progress.
    std::string state_table_for(const live::Definition& definition,
                                const TopicPtr& replaced) const {
        std::string name = schema::state_topic_of(name_);
        const bool is_same = has_query(replaced, definition);
        const bool is_allowed =
            is_same ? schema::has_input(replaced->live.inputs, name) : !is_continuous_;
        return is_allowed ? name : std::string();
    }

    /// Returns the view or query that the statement replaces, or null if the name is free.
    Result<TopicPtr> find_replaced(ddl::Database& database) const {
        DLOG_TRY_ASSIGN(TopicPtr topic, statement_.replaces ? database.lock(name_) : TopicPtr());
        if (topic == nullptr) {
            DLOG_TRY(ddl::check_free(database, name_));
        } else if (!topic->is_live() || topic->is_materialized() == is_continuous_) {
            return ddl::fail(sqlstate::kWrongObjectType,
                             ddl::quoted(name_) + " is not a " +
                                 (is_continuous_ ? "continuous query" : "materialized view"));
        }
        return topic;
    }

    LivePlan plan_of(ddl::Database& database, LiveSession& session, live::Definition definition,
                     const TopicPtr& replaced) const {
        const auto dependencies = dependencies_of(database, definition, replaced);
        std::string state_table = state_table_for(definition, replaced);
        const bool names_itself = mentions(definition.query, name_);
        try {
            return plan_live(session, std::move(definition), std::move(state_table), &dependencies);
        } catch (const std::exception& thrown) {
            const contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            if (!names_itself || error.message != "table " + name_ + " does not exist") throw;
        }
        raise(sqlstate::kInvalidObjectDefinition, ddl::quoted(name_) + " would read its own rows");
    }

    ddl::Done create(ddl::Database& database, bool is_alone) {
        is_filled_ = false;
        name_ = statement_.name;
        DLOG_TRY_ASSIGN(ddl::Settings settings,
                        ddl::evaluate_settings(database, statement_.settings));
        const Result<TopicPtr> replaced = find_replaced(database);
        if (!replaced) {
            if (!statement_.is_optional || replaced.error().sqlstate != sqlstate::kDuplicateTable)
                return std::unexpected(replaced.error());
            database.notice(replaced.error().message + ", skipping");
            return {};
        }
        has_replaced_ = *replaced != nullptr;
        if (has_replaced_) name_ = (*replaced)->name;
        DLOG_TRY_ASSIGN(live::Definition definition,
                        resolve_definition(database, settings.contains("envelope")));
        DLOG_TRY_ASSIGN(definition.options, live::take_options(settings, {.skips_errors = true}));
        if (definition.options.skips_snapshot && !(is_alone && is_filled_))
            return ddl::reject("a changefeed with snapshot = 'never' would miss its first changes",
                               "Create it outside of a transaction, and without WITH NO DATA.");
        contract::Log& log = log_of(session_.context());
        LiveSession session(session_, transaction_log(session_));
        const LivePlan plan = plan_of(database, session, std::move(definition), *replaced);
        if (!plan.inputs.empty()) DLOG_TRY(log.ranges(plan.inputs));
        check_keepable(log, name_, plan);
        if (plan.unstorable_column)
            reject_unstorable_column(plan.names.at(*plan.unstorable_column));
        if (has_replaced_) {
            if (!settings.empty())
                database.notice("OR REPLACE keeps the topic settings: use dlog topic alter");
            replace_live_query(database, session, *replaced, plan);
            return {};
        }
        DLOG_TRY(ddl::check_free(database, schema::errors_topic_of(name_)));
        return is_continuous_ ? create_query(database, plan, std::move(settings))
                              : create_view(database, plan, std::move(settings));
    }

    static ddl::Settings settings_of(const LivePlan& plan) {
        ddl::Settings settings = live_settings(plan);
        settings.insert({{"cleanup.policy", "compact"},
                         {"message.timestamp.type", "LogAppendTime"},
                         {"partitions", "1"}});
        return settings;
    }

    ddl::Done create_view(ddl::Database& database, const LivePlan& plan,
                          ddl::Settings asked) const {
        ddl::Settings settings = settings_of(plan);
        settings.emplace("model", "table");
        for (const auto& [name, value] : settings)
            if (asked.contains(name) && asked.at(name) != value)
                return ddl::reject("the setting " + name +
                                   " of a materialized view cannot be changed");
        settings.merge(asked);
        settings.merge(
            ddl::Settings{{"min.compaction.lag.ms", kHistoryMs}, {"segment.ms", kHistoryMs}});
        // A tombstone may carry the progress, without which expired windows could not be rebuilt.
        if (plan.definition.closes_windows() || (plan.has_windows && !plan.has_sessions()))
            settings.emplace(live::kTombstoneRetentionSetting, live::kTombstoneRetentionMs);
        if (plan.definition.closes_windows()) {
            const std::string late = schema::late_topic_of(name_);
            DLOG_TRY(ddl::check_free(database, late));
            DLOG_TRY(database.create(
                {.name = late, .fields = late_fields(), .settings = ddl::keyed_settings()}));
        }
        DLOG_TRY(create_view_state(database, plan));
        if (const auto logs = unchecked_logs(plan.first_stage()); !logs.empty())
            database.notice(ddl::quoted(name_) + " will stop when records of " +
                            ddl::quoted(logs.front()->name) +
                            " are deleted, because it could not keep their windows");
        return database.create(
            {.name = name_, .fields = fields_of(plan), .settings = std::move(settings)});
    }

    /// `settings` apply to the target topic, if this statement creates it.
    ddl::Done create_query(ddl::Database& database, const LivePlan& plan,
                           ddl::Settings settings) const {
        const std::string& name = plan.definition.target;
        if (name == name_)
            return ddl::fail(sqlstate::kDuplicateTable,
                             "a continuous query and its target need different names");
        std::vector<contract::Field> fields = fields_of(plan);
        DLOG_TRY_ASSIGN(const TopicPtr target, database.find(name));
        if (target == nullptr)
            DLOG_TRY(database.create(
                {.name = name, .fields = std::move(fields), .settings = std::move(settings)}));
        else if (!settings.empty())
            return ddl::reject("WITH applies only to a new topic, but " + ddl::quoted(name) +
                               " already exists");
        return database.create({.name = name_, .fields = {}, .settings = settings_of(plan)});
    }

    DuckSession& session_;
    const std::string tag_;
    const parser::CreateLiveQuery statement_;
    const bool is_continuous_ = statement_.is_continuous;
    // The name of the view or query, set by the last execution.
    std::string name_;
    bool has_replaced_ = false;
    bool is_filled_ = false;  ///< Whether the statement waits for the initial refresh.
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_live_query(DuckSession& session, std::string tag,
                                                        parser::CreateLiveQuery statement) {
    return std::make_unique<CreateStatement>(session, std::move(tag), std::move(statement));
}

std::unique_ptr<contract::Statement> prepare_refresh(DuckSession& session, std::string tag,
                                                     const parser::Refresh& refresh) {
    return std::make_unique<RefreshStatement>(session, std::move(tag), refresh);
}

}  // namespace dlog::duck
