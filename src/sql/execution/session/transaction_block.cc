#include "session/transaction_block.h"

#include <algorithm>
#include <utility>

#include <duckdb/main/valid_checker.hpp>

#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/client.h"
#include "contract/node.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "session/session.h"
#include "session/statement.h"
#include "statements/parser/transactions.h"
#include "tables/read_validation.h"
#include "tables/table.h"
#include "tables/time_travel.h"

namespace dlog::duck {
namespace {

using contract::TransactionCommand;
using contract::TransactionState;
using CommandKind = TransactionCommand::Kind;

/// JDBC's autosave sets a savepoint for every statement and never releases it.
constexpr std::size_t kSavepointsMax = 1'000'000;

/// A restart binds the latest definitions, so it fails again only if more DDL has committed.
constexpr int kRebindsMax = 10;

class TransactionStatement final : public contract::Statement {
  public:
    TransactionStatement(DuckSession& session, TransactionCommand command)
        : session_(session), command_(std::move(command)), tag_(command_.tag) {}

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }
    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        DLOG_TRY_ASSIGN(tag_, session_.block().run(command_));
        return std::make_unique<NoRows>(0);
    }

  private:
    DuckSession& session_;
    const TransactionCommand command_;
    std::string_view tag_;
};

[[noreturn]] void reject_late(const std::string& what) {
    raise(sqlstate::kActiveSqlTransaction, what);
}

/// After a failed statement DuckDB rejects the rest of the transaction, since it has no partial
/// rollback. The only way to reset that state is to replace the validity checker.
void make_valid_again(duckdb::ClientContext& context) {
    duckdb::ValidChecker& checker = context.ActiveTransaction().transaction_validity;
    std::destroy_at(&checker);
    std::construct_at(&checker, *context.db);
}

}  // namespace

contract::Result<std::string_view> TransactionBlock::run(const TransactionCommand& command) {
    try {
        return dispatch(command);
    } catch (const std::exception& thrown) {
        note_failure();
        return std::unexpected(error_from(session_.cause_of(duckdb::ErrorData(thrown)), {}));
    }
}

std::string_view TransactionBlock::dispatch(const TransactionCommand& command) {
    if (command.kind == CommandKind::kCommit || command.kind == CommandKind::kRollback)
        return finish(command) ? "COMMIT" : "ROLLBACK";
    if (command.kind != CommandKind::kRollbackTo) session_.expect_no_failure();
    // Ends a query whose rows were not all read.
    session_.context().CancelTransaction();
    switch (command.kind) {
        case CommandKind::kBegin:
            is_open_ ? set_modes(command.modes) : begin(command.modes);
            break;
        case CommandKind::kSetModes:
            if (is_open_) set_modes(command.modes);
            break;
        case CommandKind::kSavepoint:
            expect_open("SAVEPOINT");
            set_savepoint(command.savepoint);
            break;
        case CommandKind::kRelease: {
            expect_open("RELEASE SAVEPOINT");
            const std::size_t depth = depth_of(command.savepoint);
            // Unlike other settings, READ ONLY ends with its subtransaction.
            is_read_only_ = savepoints_[depth].is_read_only;
            release(depth);
            break;
        }
        case CommandKind::kRollbackTo:
            expect_open("ROLLBACK TO SAVEPOINT");
            roll_back_to(depth_of(command.savepoint));
            break;
        case CommandKind::kLock:
            expect_open("LOCK TABLE");
            lock_tables(command);
            break;
        default:
            reject("this session does not support default transaction modes",
                   "Specify the modes in BEGIN.");
    }
    return command.tag;
}

TransactionState TransactionBlock::state() const {
    if (has_failed_) return TransactionState::kFailed;
    return session_.context().transaction.IsAutoCommit() ? TransactionState::kNone
                                                         : TransactionState::kOpen;
}

void TransactionBlock::note_failure() {
    has_failed_ = is_open_;
    // The failure of an internal statement may only restart the client's.
    if (!is_open_ || session_.state().statement.is_running) return;
    session_.state().locks.release(savepoints_.empty() ? 0 : savepoints_.back().step);
    // Without a savepoint the transaction cannot resume. The call fails only if the session has
    // ended.
    if (contract::Node* const node = session_.node(); node != nullptr && savepoints_.empty())
        (void)node->unlock_all(/*is_for_transaction=*/true);
}

void TransactionBlock::expect_open(std::string_view command) const {
    if (!is_open_)
        raise(sqlstate::kNoActiveSqlTransaction,
              std::string(command) + " can only be used in transaction blocks");
}

// ---- Modes

std::string TransactionBlock::shown_isolation() const {
    contract::Client* const client = session_.state().client;
    return client == nullptr ? "" : client->setting("transaction_isolation").value_or("");
}

bool TransactionBlock::is_read_only_by_default() const {
    duckdb::Value value;
    return session_.context().TryGetCurrentSetting("default_transaction_read_only", value) &&
           !value.IsNull() && value.GetValue<bool>();
}

bool TransactionBlock::is_serializable() const {
    return (is_open_ ? isolation_ : shown_isolation()) == contract::kSerializable;
}

bool TransactionBlock::is_read_committed() const {
    return is_open_ && isolation_ != contract::kRepeatableRead &&
           isolation_ != contract::kSerializable;
}

void TransactionBlock::expect_writable(const std::string& command) const {
    if (as_of(session_.context()))
        raise(sqlstate::kReadOnlySqlTransaction,
              "cannot execute " + command + ": time travel is read-only");
    if (is_open_ ? is_read_only_ : is_read_only_by_default())
        raise(sqlstate::kReadOnlySqlTransaction,
              "cannot execute " + command + " in a read-only transaction");
}

void TransactionBlock::begin(const contract::TransactionModes& modes) {
    isolation_ = modes.isolation.empty() ? shown_isolation() : modes.isolation;
    is_read_only_ = modes.is_read_only ? *modes.is_read_only : is_read_only_by_default();
    session_.context().transaction.SetAutoCommit(false);
    is_open_ = true;
}

void TransactionBlock::set_modes(const contract::TransactionModes& modes) {
    LogTransaction* const transaction = LogTransaction::if_begun(session_.context());
    const bool has_read = transaction != nullptr && transaction->has_read();
    if (!modes.isolation.empty() && modes.isolation != isolation_) {
        if (has_read)
            reject_late("SET TRANSACTION ISOLATION LEVEL must be called before any query");
        if (!savepoints_.empty())
            reject_late("SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
        isolation_ = modes.isolation;
    }
    if (is_read_only_ && modes.is_read_only == false) {
        if (!savepoints_.empty())
            reject_late("cannot set transaction read-write mode inside a read-only transaction");
        if (has_read) reject_late("transaction read-write mode must be set before any query");
    }
    is_read_only_ = modes.is_read_only.value_or(is_read_only_);
}

// ---- COMMIT and ROLLBACK

bool TransactionBlock::finish(const TransactionCommand& command) {
    const bool wants_commit = command.kind == CommandKind::kCommit;
    if (command.is_chained) expect_open(wants_commit ? "COMMIT AND CHAIN" : "ROLLBACK AND CHAIN");
    if (!is_open_) return wants_commit;
    const contract::TransactionModes modes{.isolation = isolation_, .is_read_only = is_read_only_};
    duckdb::ClientContext& context = session_.context();
    const bool commits = wants_commit && !has_failed_ &&
                         !duckdb::ValidChecker::IsInvalidated(context.ActiveTransaction());
    try {
        commits ? commit() : roll_back();
    } catch (const std::exception&) {
        if (!context.transaction.IsAutoCommit()) (void)context.Query("ROLLBACK", false);
        end();
        throw;
    }
    end();
    if (command.is_chained) begin(modes);
    return commits;
}

void TransactionBlock::commit() {
    duckdb::ClientContext& context = session_.context();
    // Ends a query whose rows were not all read.
    context.CancelTransaction();
    // Deferred checks see the latest commits and definitions, as a statement would.
    if (!parts_.empty() && is_read_committed()) {
        LogTransaction::of(context).read_latest();
        expire_definitions();
    }
    // Use an index: `before_commit` may run statements that add more parts.
    for (std::size_t i = 0; i < parts_.size(); ++i) {
        const std::shared_ptr<TransactionPart> part = parts_[i];
        part->before_commit(session_);
    }
    session_.expect_no_failure();
    hold_interrupts(true);
    context.CancelTransaction();
    // Commit to the log first. It may reject the commit, and DuckDB must not have committed the
    // temporary tables by then.
    if (auto* const transaction = LogTransaction::if_begun(context)) transaction->commit();
    context.transaction.Commit();
    for (const auto& part : parts_) part->after_commit();
}

void TransactionBlock::roll_back() {
    duckdb::ClientContext& context = session_.context();
    if (duckdb::ValidChecker::IsInvalidated(*context.db)) raise(engine_restart_error());
    context.CancelTransaction();
    context.transaction.Rollback(nullptr);
}

void TransactionBlock::end() {
    session_.state().locks.release();
    hold_interrupts(false);
    is_open_ = has_failed_ = false;
    savepoints_.clear();
    for (const auto& part : std::exchange(parts_, {})) part->end();
}

void TransactionBlock::hold_interrupts(bool is_held) {
    const std::lock_guard lock(interrupt_mutex_);
    holds_interrupts_ = is_held;
}

void TransactionBlock::interrupt() {
    const std::lock_guard lock(interrupt_mutex_);
    if (!holds_interrupts_) session_.context().Interrupt();
}

// ---- Savepoints

void TransactionBlock::join(std::shared_ptr<TransactionPart> part) {
    if (!is_open_) return part->end();
    const std::lock_guard lock(parts_mutex_);
    if (std::ranges::find(parts_, part) != parts_.end()) return;
    for (std::size_t depth = 0; depth < savepoints_.size(); ++depth) part->savepoint(depth);
    parts_.push_back(std::move(part));
}

void TransactionBlock::set_savepoint(const std::string& name) {
    if (savepoints_.size() >= kSavepointsMax)
        raise(sqlstate::kProgramLimitExceeded, "this transaction has too many savepoints",
              "RELEASE the savepoints that are no longer needed.");
    savepoints_.push_back({.name = name,
                           .step = LogTransaction::of(session_.context()).set_savepoint(),
                           .is_read_only = is_read_only_});
    for (const auto& part : parts_) part->savepoint(savepoints_.size() - 1);
}

bool TransactionBlock::has_savepoints() const {
    return !savepoints_.empty() && !savepoints_.front().name.empty();
}

std::size_t TransactionBlock::depth_of(const std::string& name) const {
    for (std::size_t depth = savepoints_.size(); depth > 0; --depth)
        if (savepoints_[depth - 1].name == name) return depth - 1;
    raise(sqlstate::kInvalidSavepoint, "savepoint \"" + name + "\" does not exist");
}

void TransactionBlock::release(std::size_t depth) {
    savepoints_.resize(depth);
    if (depth == 0) LogTransaction::of(session_.context()).release_savepoints();
    for (const auto& part : parts_) part->release(depth);
}

/// If this throws, the rollback is partial and the transaction is aborted. Only a rollback to the
/// same or an earlier savepoint makes it usable again.
void TransactionBlock::roll_back_to(std::size_t depth) {
    savepoints_.resize(depth + 1);
    is_read_only_ = savepoints_.back().is_read_only;
    session_.state().locks.release(savepoints_.back().step);
    undo(savepoints_.back().step);
}

void TransactionBlock::undo(std::uint64_t step) {
    duckdb::ClientContext& context = session_.context();
    if (duckdb::ValidChecker::IsInvalidated(*context.db)) raise(engine_restart_error());
    make_valid_again(context);
    has_failed_ = false;
    LogTransaction::of(context).roll_back_to(step);
    if (savepoints_.empty() || savepoints_.back().step != step) return;
    for (const auto& part : std::vector(parts_)) part->roll_back_to(savepoints_.size() - 1);
}

// ---- Statements

void TransactionBlock::expire_definitions() {
    LogTransaction* const transaction =
        is_open_ ? LogTransaction::if_begun(session_.context()) : nullptr;
    if (transaction != nullptr && is_read_committed()) transaction->staged().expire_topics();
}

void TransactionBlock::end_query() {
    if (is_open_ && !is_read_committed()) LogTransaction::of(session_.context()).fix_snapshot();
}

void TransactionBlock::run_statement(const std::function<void()>& body) {
    duckdb::ClientContext& context = session_.context();
    SessionState& state = session_.state();
    LogTransaction& transaction = LogTransaction::of(context);
    const bool can_restart = state.statement.can_restart;
    const std::uint64_t interrupts = session_.interrupt_count();
    const std::size_t depth = savepoints_.size();
    // A savepoint makes temporary tables copy their rows. Only a statement with a locking clause
    // can both write to them and be stale.
    const bool has_savepoint = can_restart && state.statement.kind == StatementKind::kLocking;
    if (has_savepoint) set_savepoint({});
    const std::uint64_t step = has_savepoint ? savepoints_.back().step
                               : can_restart ? transaction.set_savepoint()
                                             : 0;
    try {
        for (int rebinds = 0;; state.statement.prepare_rerun()) {
            // Ends a query whose rows were not all read.
            context.CancelTransaction();
            if (session_.interrupt_count() != interrupts) throw duckdb::InterruptException();
            if (can_restart) transaction.renew_snapshot();
            expire_definitions();
            transaction.expect_no_erasure();
            try {
                body();
                state.locks.acquire(transaction);
                break;
            } catch (const std::exception& thrown) {
                const bool is_stale = state.locks.end_attempt();
                const bool is_outdated =
                    contract::is_outdated_definition(error_from(duckdb::ErrorData(thrown), {}));
                if (is_outdated) state.log->forget_topics();
                if (!can_restart || !(is_stale || (is_outdated && rebinds++ < kRebindsMax))) throw;
            }
            context.CancelTransaction();
            undo(step);
            transaction.staged().disregard_snapshots(step);
        }
    } catch (const std::exception&) {
        if (can_restart) release(depth);
        throw;
    }
    if (can_restart) release(depth);
}

// ---- LOCK TABLE

namespace {

/// A dump omits topic settings, because PostgreSQL could not load them. This is called when pg_dump
/// locks a table. Losing the partition count is a warning. Losing encryption or a compaction
/// strategy is an error, since pg_dump shows warnings only with --verbose.
void check_dump(contract::Client* client, const contract::Topic& table) {
    const bool changes_meaning = table.strategy.is_ranked() || !table.secrecy.empty();
    if (client == nullptr || (table.partition_count == 1 && !changes_meaning)) return;
    // PGAPPNAME can override the application name, but pg_dump always turns synchronize_seqscans
    // off.
    if (client->setting("application_name") != "pg_dump" &&
        client->setting("synchronize_seqscans") != "off")
        return;
    if (changes_meaning && client->setting("dlog.dump_without_settings") != "on")
        raise(sqlstate::kFeatureNotSupported,
              std::string("a dump would lose the ") +
                  (table.secrecy.empty() ? "compaction strategy" : "encryption") + " of table \"" +
                  table.name + '"',
              "Use dlog backup, or --exclude-table. To dump it as a plain table, set "
              "PGOPTIONS='-c dlog.dump_without_settings=on'.");
    client->notice(
        {.sqlstate = sqlstate::kWarning,
         .message =
             "the dump omits the partitions, compaction strategy and encryption of table \"" +
             table.name + '"',
         .hint = "dlog backup saves a table with its settings."});
}

std::vector<contract::TopicPtr> tables_to_lock(duckdb::ClientContext& context,
                                               const TransactionCommand& command) {
    std::vector<contract::TopicPtr> topics;
    for (const auto& [schema, name] : command.tables) {
        const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::TABLE_ENTRY, name);
        const auto& entry = duckdb::Catalog::GetEntry(context, INVALID_CATALOG, schema, lookup);
        const auto* const table = dynamic_cast<const LogTable*>(&entry);
        if (table != nullptr && table->topic()->external)
            reject("an external table cannot be locked");
        if (table != nullptr)
            topics.push_back(table->topic());
        else if (command.excludes_writers() && entry.type == duckdb::CatalogType::VIEW_ENTRY)
            reject("a view cannot be locked in this mode", "Lock the tables that it reads.");
    }
    return topics;
}

/// If `may_rebind` is true, returns the definitions as they are after the wait for the locks.
std::vector<contract::TopicPtr> lock_latest(duckdb::ClientContext& context,
                                            const TransactionCommand& command, bool may_rebind) {
    auto& transaction = LogTransaction::of(context);
    const auto wait = command.is_nowait ? contract::LockWait::kFail : contract::LockWait::kBlock;
    std::vector<contract::TopicPtr> topics = tables_to_lock(context, command);
    for (int rebinds = 0; command.lock_mode; ++rebinds) {
        contract::Result<void> locked;
        // A materialized view's lock belongs to its refreshes, which this transaction may request.
        for (const contract::TopicPtr& topic : topics)
            if (locked && !topic->is_live())
                locked = transaction.locks().try_lock_table(transaction, topic,
                                                            {*command.lock_mode, wait});
        const bool is_last = !may_rebind || rebinds == kRebindsMax;
        if (!locked && (is_last || !contract::is_outdated_definition(locked.error())))
            raise(locked.error());
        if (is_last) break;
        transaction.session().log->forget_topics();
        transaction.staged().expire_topics();
        const auto seen = std::exchange(topics, tables_to_lock(context, command));
        constexpr auto kId = &contract::Topic::id;
        if (locked && std::ranges::equal(seen, topics, {}, kId, kId)) break;
    }
    return topics;
}

}  // namespace

/// Kafka producers do not wait for the locks, so a mode that excludes writers also makes COMMIT
/// fail if the tables have new records. As in PostgreSQL, this does not take the transaction's
/// snapshot.
void TransactionBlock::lock_tables(const TransactionCommand& command) {
    duckdb::ClientContext& context = session_.context();
    context.RunFunctionInTransaction([&] {
        auto& transaction = LogTransaction::of(context);
        const bool has_snapshot = !is_read_committed() && transaction.has_read();
        const auto topics = lock_latest(context, command, !has_snapshot);
        if (has_snapshot)
            for (const contract::TopicPtr& topic : topics) transaction.will_read(topic);
        contract::StagedLog& log = transaction.staged();
        for (const contract::TopicPtr& topic : topics) {
            check_dump(session_.state().client, *topic);
            if (transaction.is_staged(*topic)) continue;
            // Both requests also check the read privilege.
            if (has_snapshot) transaction.snapshot(topic);
            auto ends = has_snapshot
                            ? log.stable_ends_of(*topic)
                            : contract::stable_ends(
                                  value_or_raise(session_.state().log->ranges({&topic, 1})).at(0));
            if (command.excludes_writers())
                transaction.checks().lock_table({topic, std::move(ends)}, log.step());
        }
    });
}

std::unique_ptr<contract::Statement> prepare_transaction_statement(DuckSession& session,
                                                                   std::string_view text,
                                                                   parser::NameSource* names) {
    auto command = value_or_raise(parser::parse_transaction_command(text, names));
    if (!command) return nullptr;
    return std::make_unique<TransactionStatement>(session, *std::move(command));
}

}  // namespace dlog::duck
