#include "session/session.h"

#include <duckdb/main/settings.hpp>
#include <duckdb/main/valid_checker.hpp>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "graphs/cypher_statement.h"
#include "commands/ddl_statement.h"
#include "duck/errors.h"
#include "commands/import_statement.h"
#include "commands/index_statement.h"
#include "types/literals.h"
#include "streaming/live_statement.h"
#include "graphs/model_statement.h"
#include "session/postgres_names.h"
#include "translate/postgres_sql.h"
#include "operators/row_locks.h"
#include "translate/statement_rules.h"
#include "graphs/sparql_statement.h"
#include "session/statement.h"
#include "streaming/subscription.h"
#include "session/transaction_block.h"

namespace dlog::duck {

using contract::Result;
using contract::TransactionState;

namespace {

/// Returns null if the statement is no CALL of a function.
duckdb::unique_ptr<duckdb::CallStatement> parse_call(duckdb::ClientContext& context,
                                                     const std::string& text) {
    if (!SqlLexer(text).next().is("call")) return nullptr;
    duckdb::Parser parser(context.GetParserOptions());
    parse_with_free_words(parser, text);
    if (parser.statements.size() != 1 ||
        parser.statements[0]->type != duckdb::StatementType::CALL_STATEMENT)
        return nullptr;
    auto call = duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::CallStatement>(
        std::move(parser.statements[0]));
    // DuckDB takes some names for operators, as in CALL ifnull(1, 2).
    if (call->function->GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return nullptr;
    return call;
}

/// RESET removes the session's value, which would leave DuckDB's own order in effect.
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

/// Integers divide and NULL sorts as in PostgreSQL. These are not defaults of the database, because
/// the definitions of built-in functions are written in DuckDB's dialect.
void use_postgres_semantics(duckdb::ClientContext& context) {
    auto& settings = duckdb::ClientConfig::GetConfig(context).user_settings;
    settings.SetUserSetting(duckdb::IntegerDivisionSetting::SettingIndex,
                            duckdb::Value::BOOLEAN(true));
    NullOrderDefault::apply(context);
    context.registered_state->GetOrCreate<NullOrderDefault>("dlog_null_order");
}

}  // namespace

DuckSession::DuckSession(std::shared_ptr<duckdb::DuckDB> database,
                         std::shared_ptr<TableViews> views, std::shared_ptr<contract::Log> log,
                         std::string_view user)
    : database_(std::move(database)),
      connection_(*database_),
      state_(duckdb::make_shared_ptr<SessionState>()),
      block_(std::make_unique<TransactionBlock>(*this)) {
    state_->block = block_.get();
    state_->log = std::move(log);
    state_->views = std::move(views);
    state_->user = user;
    context().registered_state->Insert(SessionState::kName, state_);
    define_types(context(), TEMP_CATALOG);
    use_postgres_semantics(context());
}

DuckSession::~DuckSession() {
    state_->block = nullptr;
}

Result<std::vector<std::string>> DuckSession::split(std::string_view text) {
    try {
        duckdb::Parser parser(context().GetParserOptions());
        const std::string expanded = mark_row_locks(expand_models(std::string(text)));
        const PostgresSql sql(expanded);
        parser.ParseQuery(sql.for_parser());
        return sql.texts_of(parser.statements);
    } catch (const std::exception& thrown) {
        note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), text));
    }
}

Result<std::unique_ptr<contract::Statement>> DuckSession::prepare(std::string_view text) {
    // A client may have cancelled a statement that had ended: this one goes on.
    context().ClearInterrupt();
    try {
        if (auto control = prepare_transaction_statement(*this, text)) return control;
        // First of all, since DuckDB's parser would refuse the text or read it otherwise.
        const std::string sql = mark_row_locks(expand_models(normalized(text)));
        refuse_long_numbers(sql);
        if (auto definition = prepare_ddl(*this, sql)) return definition;
        if (auto live = prepare_live_statement(*this, sql)) return live;
        if (auto subscription = prepare_subscription(*this, sql)) return subscription;
        if (auto import = prepare_import(*this, sql)) return import;
        if (const auto call = parse_call(context(), sql)) {
            if (auto index = prepare_index_statement(*this, *call)) return index;
            if (auto update = prepare_sparql_update(*this, *call)) return update;
            if (auto query = CypherStatement::prepare(*this, *call, sql)) return query;
        }
        return DuckStatement::prepare(*this, sql);
    } catch (const std::exception& thrown) {
        note_failure();
        contract::Error error = error_from(duckdb::ErrorData(thrown), text);
        if (error.sqlstate == "42601" && error.hint.empty()) error.hint = hint_for_streams(text);
        return std::unexpected(std::move(error));
    }
}

TransactionState DuckSession::transaction() const {
    return block_->state();
}

duckdb::ErrorData DuckSession::cause_of(const duckdb::ErrorData& thrown) {
    return std::exchange(state_->commit_error, std::nullopt).value_or(thrown);
}

void DuckSession::forget_damaged_views(const duckdb::ErrorData& error) {
    const auto views = std::exchange(state_->read_views, {});
    if (error.Type() != duckdb::ExceptionType::IO || views.empty()) return;
    for (const auto& view : views) view->distrust();
    ++damage_count_;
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

void DuckSession::interrupt() {
    ++interrupt_count_;
    block_->interrupt();
    const std::lock_guard lock(inner_mutex_);
    for (const auto& weak : inner_)
        if (const auto inner = weak.lock()) inner->interrupt();
}

std::shared_ptr<DuckSession> DuckSession::open_inner(std::shared_ptr<contract::Log> log) {
    auto inner =
        std::make_shared<DuckSession>(database_, state_->views, std::move(log), state_->user);
    inner->state().columns = state_->columns;
    const std::lock_guard lock(inner_mutex_);
    std::erase_if(inner_, [](const auto& weak) { return weak.expired(); });
    inner_.push_back(inner);
    if (context().IsInterrupted()) inner->interrupt();
    return inner;
}

void DuckSession::expect_no_failure() const {
    if (duckdb::ValidChecker::IsInvalidated(*database_->instance)) raise(session_is_over());
    if (transaction() == TransactionState::kFailed)
        raise({.sqlstate = "25P02",
               .message = "current transaction is aborted, commands ignored until end of "
                          "transaction block"});
}

void DuckSession::expect_writable(const std::string& command) const {
    block_->expect_writable(command);
}

}  // namespace dlog::duck
