#include "duck/session.h"

#include <duckdb/main/valid_checker.hpp>

#include "duck/cypher_statement.h"
#include "duck/errors.h"
#include "duck/import_statement.h"
#include "duck/index_statement.h"
#include "duck/literals.h"
#include "duck/model_statement.h"
#include "duck/postgres_names.h"
#include "duck/rules.h"
#include "duck/sparql_statement.h"
#include "duck/statement.h"

namespace dlog::duck {

using engine::Result;
using engine::TransactionState;

namespace {

/// Returns null if the statement is no CALL of a function. Most are none, and some are long: only
/// texts that have the word near their beginning are parsed here.
duckdb::unique_ptr<duckdb::CallStatement> parse_call(duckdb::ClientContext& context,
                                                     const std::string& text) {
    constexpr std::size_t kStartBytes = 256;
    if (!duckdb::StringUtil::Lower(text.substr(0, kStartBytes)).contains("call")) return nullptr;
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

}  // namespace

DuckSession::DuckSession(std::shared_ptr<duckdb::DuckDB> database,
                         std::shared_ptr<TableViews> views, std::shared_ptr<engine::Log> log,
                         std::string_view user)
    : database_(std::move(database)),
      connection_(*database_),
      state_(duckdb::make_shared_ptr<SessionState>()) {
    state_->log = std::move(log);
    state_->views = std::move(views);
    state_->user = user;
    context().registered_state->Insert(SessionState::kName, state_);
    define_types(context(), TEMP_CATALOG);
}

Result<std::vector<std::string>> DuckSession::split(std::string_view text) {
    try {
        duckdb::Parser parser(context().GetParserOptions());
        parser.ParseQuery(expand_models(std::string(text)));
        std::vector<std::string> statements;
        for (const auto& statement : parser.statements) statements.push_back(statement->query);
        return statements;
    } catch (const std::exception& thrown) {
        note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), text));
    }
}

Result<std::unique_ptr<engine::Statement>> DuckSession::prepare(std::string_view text) {
    // A client may have cancelled a statement that had ended: this one goes on.
    context().ClearInterrupt();
    try {
        // First of all, since DuckDB's parser would refuse the text or read it otherwise.
        const std::string sql = expand_models(spell_bytes(std::string(text)));
        refuse_long_numbers(sql);
        if (auto index = prepare_index_statement(*this, sql)) return index;
        if (auto import = prepare_import(*this, sql)) return import;
        if (const auto call = parse_call(context(), sql)) {
            if (auto index = prepare_index_statement(*this, *call)) return index;
            if (auto update = prepare_sparql_update(*this, *call)) return update;
            if (auto query = CypherStatement::prepare(*this, *call, sql)) return query;
        }
        return DuckStatement::prepare(*this, sql);
    } catch (const std::exception& thrown) {
        note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), text));
    }
}

TransactionState DuckSession::transaction() const {
    if (has_failed_) return TransactionState::kFailed;
    return connection_.context->transaction.IsAutoCommit() ? TransactionState::kNone
                                                           : TransactionState::kOpen;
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
    has_failed_ = transaction() != TransactionState::kNone;
}

Result<std::string> DuckSession::run(const duckdb::TransactionStatement& statement) {
    const auto asked = statement.info->type;
    const bool is_begin = asked == duckdb::TransactionType::BEGIN_TRANSACTION;
    const bool is_open = transaction() != TransactionState::kNone;
    const bool is_rollback =
        asked == duckdb::TransactionType::ROLLBACK || (!is_begin && has_failed_);
    using Mode = duckdb::TransactionModifierType;
    const Mode mode = statement.info->modifier;
    // As in PostgreSQL, a second BEGIN changes the mode of the transaction if it names one.
    if (is_begin && !is_open) is_read_only_ = is_read_only_by_default();
    if (is_begin && mode != Mode::TRANSACTION_DEFAULT_MODIFIER)
        is_read_only_ = mode == Mode::TRANSACTION_READ_ONLY;
    if (is_begin == is_open) return is_begin ? "BEGIN" : is_rollback ? "ROLLBACK" : "COMMIT";
    has_failed_ = false;
    // DuckDB looks for an interrupt once more after a commit, and would say that it has failed.
    hold_interrupts(true);
    const auto result = connection_.Query(is_begin ? "BEGIN" : is_rollback ? "ROLLBACK" : "COMMIT");
    hold_interrupts(false);
    if (result->HasError())
        return std::unexpected(error_from(cause_of(result->GetErrorObject()), {}));
    return is_begin ? "BEGIN" : is_rollback ? "ROLLBACK" : "COMMIT";
}

void DuckSession::hold_interrupts(bool is_held) {
    const std::lock_guard lock(interrupt_mutex_);
    holds_interrupts_ = is_held;
}

void DuckSession::interrupt() {
    const std::lock_guard lock(interrupt_mutex_);
    if (!holds_interrupts_) connection_.Interrupt();
}

bool DuckSession::is_read_only_by_default() const {
    duckdb::Value value;
    return connection_.context->TryGetCurrentSetting("default_transaction_read_only", value) &&
           !value.IsNull() && value.GetValue<bool>();
}

void DuckSession::expect_no_failure() const {
    if (duckdb::ValidChecker::IsInvalidated(*database_->instance)) raise(session_is_over());
    if (transaction() == TransactionState::kFailed)
        raise({.sqlstate = "25P02",
               .message = "current transaction is aborted, commands ignored until end of "
                          "transaction block"});
}

void DuckSession::expect_writable(const std::string& command) const {
    const bool is_alone = transaction() == TransactionState::kNone;
    if (is_alone ? is_read_only_by_default() : is_read_only_)
        raise({.sqlstate = "25006",
               .message = "cannot execute " + command + " in a read-only transaction"});
}

}  // namespace dlog::duck
