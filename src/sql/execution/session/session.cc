#include "session/session.h"

#include <duckdb/main/settings.hpp>
#include <duckdb/main/valid_checker.hpp>
#include <duckdb/transaction/meta_transaction.hpp>

#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "contract/cluster_time.h"
#include "contract/node.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "duck/types/literals.h"
#include "pgcatalog/engine/namespaces/bound_statement.h"
#include "rowstore/row_store.h"
#include "session/statement.h"
#include "session/transaction_block.h"
#include "statements/parser/error_positions.h"
#include "statements/parser/parser.h"
#include "statements/parser/placeholders.h"
#include "translate/expansion_limit.h"
#include "translate/parameter_types.h"
#include "translate/parsing.h"
#include "translate/statement_rules.h"

namespace dlog::duck {

using contract::Result;

namespace {

/// Returns null unless the statement is a CALL of a function.
duckdb::unique_ptr<duckdb::CallStatement> parse_call(duckdb::ClientContext& context,
                                                     const ClientSql& sql) {
    const std::string& text = sql.text;
    if (!starts_with_keywords(text, {"call"})) return nullptr;
    duckdb::Parser parser(context.GetParserOptions());
    parse_with_keyword_retry(parser, text);
    if (parser.statements.size() != 1 ||
        parser.statements[0]->type != duckdb::StatementType::CALL_STATEMENT)
        return nullptr;
    auto call = duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::CallStatement>(
        std::move(parser.statements[0]));
    // DuckDB parses some function names as operators, as in CALL ifnull(1, 2).
    if (call->function->GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return nullptr;
    call->query = with_quotes_of(call->query, text);
    cast_parameters(*call, sql.parameter_types);
    if (sql.names) sql.names->bind(*call);
    const std::string& schema = call->function->Cast<duckdb::FunctionExpression>().schema;
    if (!schema.empty() && schema != DEFAULT_SCHEMA && schema != "pg_catalog") return nullptr;
    ExpansionMeter().add(*call->function);
    return call;
}

/// Reapplies PostgreSQL's NULL ordering after RESET, which would restore DuckDB's default.
struct NullOrderDefault : duckdb::ClientContextState {
    static void apply(duckdb::ClientContext& context) {
        auto& settings = duckdb::ClientConfig::GetConfig(context).user_settings;
        constexpr auto kIndex = duckdb::DefaultNullOrderSetting::SettingIndex;
        if (!settings.IsSet(kIndex))
            settings.SetUserSetting(kIndex, duckdb::Value("NULLS_LAST_ON_ASC_FIRST_ON_DESC"));
    }
    using ClientContextState::QueryEnd;
    void QueryEnd(duckdb::ClientContext& context) override { apply(context); }
};

/// Makes `now()` the cluster's time.
struct TransactionClock : duckdb::ClientContextState {
    void TransactionBegin(duckdb::MetaTransaction& transaction,
                          duckdb::ClientContext& /*context*/) override {
        transaction.start_timestamp = duckdb::timestamp_t(contract::cluster_time_us());
    }
};

/// Selects PostgreSQL's integer division and NULL ordering. These are not database defaults,
/// because built-in functions are defined in DuckDB's dialect.
void use_postgres_semantics(duckdb::ClientContext& context) {
    auto& settings = duckdb::ClientConfig::GetConfig(context).user_settings;
    settings.SetUserSetting(duckdb::IntegerDivisionSetting::SettingIndex,
                            duckdb::Value::BOOLEAN(true));
    NullOrderDefault::apply(context);
    context.registered_state->GetOrCreate<NullOrderDefault>("dlog_null_order");
}

}  // namespace

DuckSession::DuckSession(const StatementHandlers& handlers,
                         std::shared_ptr<duckdb::DuckDB> database, std::shared_ptr<RowStores> views,
                         std::shared_ptr<contract::Log> log, std::string_view user)
    : handlers_(handlers),
      database_(std::move(database)),
      connection_(*database_),
      state_(duckdb::make_shared_ptr<SessionState>()),
      block_(std::make_unique<TransactionBlock>(*this)) {
    state_->block = block_.get();
    state_->log = std::move(log);
    state_->views = std::move(views);
    state_->user = user;
    context().registered_state->Insert(SessionState::kName, state_);
    context().registered_state->GetOrCreate<TransactionClock>("dlog_clock");
    define_types(context(), TEMP_CATALOG);
    use_postgres_semantics(context());
}

DuckSession::~DuckSession() {
    state_->block = nullptr;
}

Result<std::unique_ptr<contract::Statement>> DuckSession::prepare(
    std::string_view text, std::span<const std::string> parameter_types) {
    // A cancel request that arrived after the previous statement ended must not affect this one.
    context().ClearInterrupt();
    const auto create_type = parser::guarded_create_type(text);
    return prepare_bound(context(),
                         {.text = std::string(create_type ? *create_type : text),
                          .parameter_types = {parameter_types.begin(), parameter_types.end()}},
                         {.prepare = [this](const ClientSql& sql) { return prepare_once(sql); },
                          .expect_no_failure = [this] { expect_no_failure(); },
                          .note_failure = [this] { note_failure(); }});
}

Result<std::unique_ptr<contract::Statement>> DuckSession::prepare_once(const ClientSql& written) {
    const std::string& text = written.text;
    try {
        if (auto control = prepare_transaction_statement(*this, text, written.names.get()))
            return control;
        if (!state_->statement.is_running) block_->expire_definitions();
        const ClientSql sql = written.with_text(parser::with_defaults_blanked(normalized(text)));
        reject_long_numbers(sql.text);
        handlers_.reset_limits(context());
        auto own = parser::parse(sql.text, sql.names.get());
        if (!own) {
            note_failure();
            own.error().position = parser::original_position(text, sql.text, own.error().position);
            return std::unexpected(std::move(own).error());
        }
        if (*own) {
            expect_no_failure();
            if (auto statement = handlers_.for_own(*this, *own, sql)) return statement;
        }
        if (const auto call = parse_call(context(), sql))
            for (const auto handler : handlers_.for_call)
                if (auto statement = handler(*this, *call, sql)) return statement;
        return DuckStatement::prepare(*this, sql);
    } catch (const std::exception& thrown) {
        note_failure();
        contract::Error error = error_from(duckdb::ErrorData(thrown), text);
        if (error.sqlstate == sqlstate::kSyntaxError && error.hint.empty())
            error.hint = parser::hint_for_streams(text);
        return std::unexpected(std::move(error));
    }
}

contract::TransactionState DuckSession::transaction() const {
    return block_->state();
}

duckdb::ErrorData DuckSession::cause_of(const duckdb::ErrorData& thrown) {
    return std::exchange(state_->commit_error, std::nullopt).value_or(thrown);
}

void DuckSession::discard_corrupt_stores(const duckdb::ErrorData& error) {
    const auto views = std::exchange(state_->read_stores, {});
    if (error.Type() != duckdb::ExceptionType::IO || views.empty()) return;
    for (const auto& view : views) view->distrust();
    ++corruption_count_;
}

void DuckSession::note_failure() {
    block_->note_failure();
}

Result<std::string> DuckSession::run(const duckdb::TransactionStatement& statement) {
    using Kind = contract::TransactionCommand::Kind;
    using Mode = duckdb::TransactionModifierType;
    const auto asked = statement.info->type;
    contract::TransactionCommand command{.kind = Kind::kBegin, .tag = "BEGIN"};
    if (asked == duckdb::TransactionType::COMMIT)
        command = {.kind = Kind::kCommit, .tag = "COMMIT"};
    if (asked == duckdb::TransactionType::ROLLBACK)
        command = {.kind = Kind::kRollback, .tag = "ROLLBACK"};
    if (const Mode mode = statement.info->modifier; mode != Mode::TRANSACTION_DEFAULT_MODIFIER)
        command.modes.is_read_only = mode == Mode::TRANSACTION_READ_ONLY;
    DLOG_TRY_ASSIGN(const std::string_view tag, block_->run(command));
    return std::string(tag);
}

Result<std::vector<contract::Error>> DuckSession::change_access(
    const contract::AccessChange& change) {
    if (block_->is_open()) {
        try {
            return LogTransaction::of(context()).staged().change_access(change);
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    contract::StagedLog transaction(state_->log);
    DLOG_TRY_ASSIGN(std::vector<contract::Error> warnings, transaction.change_access(change));
    DLOG_TRY(transaction.commit({}));
    return warnings;
}

void DuckSession::interrupt() {
    ++interrupt_count_;
    block_->interrupt();
    const std::lock_guard lock(inner_mutex_);
    for (const auto& weak : inner_)
        if (const auto inner = weak.lock()) inner->interrupt();
}

std::shared_ptr<DuckSession> DuckSession::open_inner(std::shared_ptr<contract::Log> log) {
    auto inner = std::make_shared<DuckSession>(handlers_, database_, state_->views, std::move(log),
                                               state_->user);
    inner->state().columns = state_->columns;
    const std::lock_guard lock(inner_mutex_);
    std::erase_if(inner_, [](const auto& weak) { return weak.expired(); });
    inner_.push_back(inner);
    if (context().IsInterrupted()) inner->interrupt();
    return inner;
}

void DuckSession::expect_no_failure() const {
    if (duckdb::ValidChecker::IsInvalidated(*database_->instance)) raise(engine_restart_error());
    if (transaction() == contract::TransactionState::kFailed)
        raise(sqlstate::kInFailedSqlTransaction,
              "current transaction is aborted, commands ignored until end of "
              "transaction block");
}

void DuckSession::expect_writable(const std::string& command) const {
    block_->expect_writable(command);
}

}  // namespace dlog::duck
