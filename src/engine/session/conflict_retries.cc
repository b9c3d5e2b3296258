#include "session/conflict_retries.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "session/session.h"

namespace dlog::duck {
namespace {

using duckdb::TransactionType;

/// The maximum number of attempts. With ten concurrent writers of one row, one statement in 30,000
/// loses every attempt.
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
    std::uniform_int_distribution<int> microseconds(0, 1000 << std::min(runs - 1, 7));
    std::this_thread::sleep_for(std::chrono::microseconds(microseconds(chance)));
}

bool is_in_transaction(const DuckSession& session) {
    return session.transaction() != contract::TransactionState::kNone;
}

}  // namespace

void run_until_done(DuckSession& session,
                    const std::function<std::optional<duckdb::ErrorData>()>& once) {
    const bool is_alone = !is_in_transaction(session);
    session.state().read_stores.clear();
    const std::uint64_t interrupts = session.interrupt_count();
    for (int run = 1;; ++run) {
        session.state().is_rerun = run > 1;
        const std::uint64_t damages = session.corruption_count();
        const auto failure = once();
        if (!failure) return;
        const auto error = session.cause_of(*failure);
        session.discard_corrupt_stores(error);
        const bool is_corruption = session.corruption_count() > damages && run == 1;
        if (!is_alone || run == kRunsMax || !(is_conflict(error) || is_corruption)) error.Throw();
        if (!is_corruption) pause_after(run);
        // The next run would clear the interrupt.
        if (session.interrupt_count() != interrupts) throw duckdb::InterruptException();
    }
}

void run_in_transaction(DuckSession& session, const std::function<void()>& body) {
    const bool is_alone = !is_in_transaction(session);
    const auto change = [&](TransactionType type) {
        return session.run(
            duckdb::TransactionStatement(duckdb::make_uniq<duckdb::TransactionInfo>(type)));
    };
    run_until_done(session, [&]() -> std::optional<duckdb::ErrorData> {
        try {
            if (is_alone) value_or_raise(change(TransactionType::BEGIN_TRANSACTION));
            body();
            if (is_alone) value_or_raise(change(TransactionType::COMMIT));
            return std::nullopt;
        } catch (const std::exception& thrown) {
            const duckdb::ErrorData error(thrown);
            if (is_alone && is_in_transaction(session)) (void)change(TransactionType::ROLLBACK);
            return error;
        }
    });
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
