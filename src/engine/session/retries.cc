#include "session/retries.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <thread>

#include "duck/errors.h"
#include "session/session.h"

namespace dlog::duck {
namespace {

using duckdb::TransactionType;

/// How often a statement runs until it gives way to other writers. Beside ten writers of one row,
/// one in 30,000 loses each time.
constexpr int kRunsMost = 100;

/// Whether the log has refused a commit because somebody else has written the same key.
bool is_conflict(const duckdb::ErrorData& error) {
    const auto state = error.ExtraInfo().find("sqlstate");
    return state != error.ExtraInfo().end() && state->second == "40001";
}

/// Waits up to 1 ms after the first run, and up to twice as long after each further one. The time
/// is random, so that writers who met once do not meet again.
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
    session.state().read_views.clear();
    const std::uint64_t interrupts = session.interrupt_count();
    for (int run = 1;; ++run) {
        session.state().is_rerun = run > 1;
        const std::uint64_t damages = session.damage_count();
        const auto failure = once();
        if (!failure) return;
        const auto error = session.cause_of(*failure);
        session.forget_damaged_views(error);
        const bool is_damage = session.damage_count() > damages && run == 1;
        if (!is_alone || run == kRunsMost || !(is_conflict(error) || is_damage)) error.Throw();
        if (!is_damage) pause_after(run);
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
            // Ends what the session may have left open, as each query of DuckDB's does.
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
        if (run == kRunsMost)
            raise({.sqlstate = "40001",
                   .message = "could not serialize access: others write all the time"});
        pause_after(run);
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    }
}

}  // namespace dlog::duck
