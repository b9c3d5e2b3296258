#include "session/conflict_retries.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>

#include "base/backoff.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "session/session.h"
#include "session/transaction_block.h"

namespace dlog::duck {
namespace {

using StatementAttempt = std::function<std::optional<duckdb::ErrorData>()>;

/// The maximum number of attempts that conflict with writers who take no locks.
constexpr int kRunsMax = 100;

/// Whether the log rejected a commit because another transaction wrote the same key.
bool is_conflict(const duckdb::ErrorData& error) {
    const auto state = error.ExtraInfo().find("sqlstate");
    return state != error.ExtraInfo().end() && state->second == sqlstate::kSerializationFailure;
}

/// Exponential backoff: waits up to 1 ms after the first attempt, and up to twice as long after
/// each further one. The jitter keeps conflicting writers from colliding again.
void pause_after(int runs) {
    thread_local std::minstd_rand chance(std::random_device{}());
    const Duration longest = RetryPolicy{milliseconds(1), milliseconds(128)}.pause(runs - 1);
    std::uniform_int_distribution<std::int64_t> pause_ns(0, longest.ns);
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause_ns(chance)));
}

bool is_in_transaction(const DuckSession& session) {
    return session.transaction() != contract::TransactionState::kNone;
}

/// Marks a client's statement as running. The locks of an autocommit statement end with it.
class StatementScope {
  public:
    StatementScope(DuckSession& session, StatementKind kind)
        : state_(session.state()), is_alone_(!is_in_transaction(session)) {
        RunningStatement& statement = state_.statement;
        statement.is_running = true;
        statement.can_restart = is_alone_ || session.block().is_read_committed();
        statement.is_rerun = false;
        statement.kind = kind;
        statement.needs_timestamp = false;
        statement.undo_actions.clear();
    }
    StatementScope(const StatementScope&) = delete;
    StatementScope& operator=(const StatementScope&) = delete;
    ~StatementScope() {
        state_.statement.is_running = false;
        state_.statement.kind = StatementKind::kQuery;
        state_.statement.needs_timestamp = false;
        if (is_alone_) state_.locks.release();
    }

  private:
    SessionState& state_;
    const bool is_alone_;
};

/// Returns the real cause of a failure.
std::optional<duckdb::ErrorData> attempt_statement(DuckSession& session,
                                                   const StatementAttempt& once) {
    session.state().read_stores.clear();
    const auto failure = once();
    if (!failure) return std::nullopt;
    auto error = session.cause_of(*failure);
    session.discard_corrupt_stores(error);
    return error;
}

void run_autocommit(DuckSession& session, const StatementAttempt& once) {
    SessionState& state = session.state();
    const std::uint64_t interrupts = session.interrupt_count();
    for (int run = 1;; state.statement.prepare_rerun()) {
        const std::uint64_t damages = session.corruption_count();
        const auto error = attempt_statement(session, once);
        if (!error) return;
        // A stale statement now holds the lock, so it restarts at once.
        if (!state.locks.end_attempt()) {
            const bool is_corruption = session.corruption_count() > damages && run == 1;
            if (run == kRunsMax || !(is_conflict(*error) || is_corruption)) error->Throw();
            if (contract::is_outdated_definition(error_from(*error, {})))
                state.log->forget_topics();
            if (!is_corruption) pause_after(run);
            ++run;
        }
        // The next run would clear the interrupt.
        if (session.interrupt_count() != interrupts) throw duckdb::InterruptException();
    }
}

void run_statement(DuckSession& session, StatementKind kind, const StatementAttempt& once) {
    const auto run_once = [&] {
        if (const auto error = attempt_statement(session, once)) error->Throw();
    };
    if (session.state().statement.is_running) return run_once();
    const StatementScope scope(session, kind);
    if (session.block().is_open()) return session.block().run_statement(run_once);
    is_in_transaction(session) ? run_once() : run_autocommit(session, once);
}

}  // namespace

void run_until_done(DuckSession& session, const StatementAttempt& once) {
    run_statement(session, StatementKind::kQuery, once);
}

void run_in_block(DuckSession& session, StatementKind kind, const std::function<void()>& body) {
    using Command = contract::TransactionCommand::Kind;
    const bool is_alone = !is_in_transaction(session);
    TransactionBlock& block = session.block();
    run_statement(session, kind, [&]() -> std::optional<duckdb::ErrorData> {
        try {
            if (!is_alone) {
                body();
                return std::nullopt;
            }
            value_or_raise(block.run({.kind = Command::kBegin}));
            block.run_statement(body);
            value_or_raise(block.run({.kind = Command::kCommit}));
            return std::nullopt;
        } catch (const std::exception& thrown) {
            const duckdb::ErrorData error(thrown);
            if (is_alone) (void)block.run({.kind = Command::kRollback});
            return error;
        }
    });
}

void run_in_transaction(DuckSession& session, const std::function<void()>& body) {
    run_in_block(session, StatementKind::kComposite, body);
}

void read_in_transaction(DuckSession& session, const std::function<void()>& body) {
    if (is_in_transaction(session)) return run_in_transaction(session, body);
    auto& context = session.context();
    run_until_done(session, [&] {
        std::optional<duckdb::ErrorData> error;
        try {
            // Cancel any query that the session has left open, as every DuckDB query does.
            context.CancelTransaction();
            context.transaction.SetAutoCommit(false);
            body();
        } catch (const std::exception& thrown) {
            error.emplace(thrown);
        }
        if (context.transaction.HasActiveTransaction()) context.transaction.Rollback(nullptr);
        context.transaction.SetAutoCommit(true);
        return error;
    });
}

void repeat_until_written(duckdb::ClientContext& context, const std::function<bool()>& write) {
    for (int run = 1; !write(); ++run) {
        if (run == kRunsMax)
            raise(sqlstate::kSerializationFailure,
                  "could not serialize access: too many concurrent writes");
        pause_after(run);
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    }
}

}  // namespace dlog::duck
