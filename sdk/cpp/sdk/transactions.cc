/// The transaction calls of ProducerCore. Each blocks until the client thread has completed it.
#include <chrono>
#include <utility>

#include "base/result.h"
#include "port/clock.h"
#include "sdk/consumer_core.h"
#include "sdk/producer_core.h"

namespace dlog::sdk {

namespace {

Error no_transaction() {
    return error_of(ErrorKind::kBadRequest, "no transaction is open; call begin first");
}

using Done = client::Result<void>;

port::Task<Done> initialize_on(client::Transactions* transactions, Instant deadline) {
    return transactions->initialize(deadline);
}

port::Task<Done> begin_on(client::Transactions* transactions, Instant) {
    co_return transactions->begin();
}

/// Fails the transaction because the consumer is not a group member. Without a generation, the
/// broker would accept its offsets even if another member now owns the partitions.
port::Task<Done> reject_misplaced_on(client::Transactions* transactions, Instant) {
    client::Error error =
        client::broker_error(protocol::ErrorCode::kUnknownMemberId,
                             "the consumer is currently not a member of its group");
    transactions->write_failed(error);
    co_return unexpected(std::move(error));
}

port::Task<Done> commit_on(client::Transactions* transactions, Instant deadline) {
    return transactions->commit(deadline);
}

port::Task<Done> give_up_on(client::Transactions* transactions, Instant) {
    co_return transactions->give_up();
}

port::Task<Done> abort_on(client::Transactions* transactions, Instant deadline) {
    return transactions->abort(deadline);
}

}  // namespace

Error ProducerCore::transaction_error(const client::Error& error,
                                      const client::Transactions& transactions) {
    using Remedy = client::TransactionRemedy;
    const Remedy remedy = transactions.state().remedy();
    Error told = public_error(error);
    told.is_retriable = told.is_retriable && remedy == Remedy::kRetry;
    told.needs_abort = remedy == Remedy::kAbort;
    told.is_fatal = remedy == Remedy::kClose;
    return told;
}

port::Task<client::Result<ProducerCore::Failure>> ProducerCore::answer_on(
    client::Transactions* transactions, port::Task<client::Result<void>> question) {
    const auto done = co_await std::move(question);
    if (done) co_return Failure();
    co_return Failure(transaction_error(done.error(), *transactions));
}

/// Runs `question` on the client thread, and blocks until it finishes.
Result<void> ProducerCore::ask(const CoordinatorCall& question, TimeSpan timeout) {
    DLOG_TRY_ASSIGN(Failure failure, core_->call<Failure>([&](client::Cluster& cluster, Instant) {
        const Instant now = cluster.ports().clock.now();
        client::Transactions& transactions = sender_.transactions();
        return answer_on(&transactions, question(&transactions, now + duration_of(timeout)));
    }));
    if (failure) return unexpected(*std::move(failure));
    return {};
}

void ProducerCore::reject_records(std::optional<Error> why) {
    const std::lock_guard lock(mutex_);
    rejection_ = std::move(why);
    first_failure_.reset();
}

/// Returns false if records are still undelivered after the timeout.
bool ProducerCore::deliver_all(TimeSpan timeout) {
    // A failed record fails the transaction, which reports the error itself.
    static_cast<void>(flush(timeout));
    return undelivered_records() == 0;
}

Result<void> ProducerCore::initialize() {
    reject_records(no_transaction());
    return ask(initialize_on, options_.block_max);
}

Result<void> ProducerCore::begin() {
    const std::lock_guard calls(calls_);
    DLOG_TRY(ask(begin_on, options_.block_max));
    reject_records(std::nullopt);
    return {};
}

Result<void> ProducerCore::send_offsets(ConsumerCore& consumer) {
    const std::lock_guard calls(calls_);
    DLOG_TRY_ASSIGN(auto progress, consumer.progress());
    if (progress.is_misplaced) return ask(reject_misplaced_on, options_.block_max);
    const CoordinatorCall question = [&progress](client::Transactions* transactions,
                                                 Instant deadline) {
        return transactions->send_offsets(progress.group, progress.committer, progress.offsets,
                                          deadline);
    };
    return ask(question, options_.block_max);
}

Result<void> ProducerCore::commit() {
    const std::lock_guard calls(calls_);
    if (core_->is_own_thread()) {
        return unexpected(error_of(ErrorKind::kWouldBlock, "cannot commit on the client's thread"));
    }
    {
        const std::lock_guard lock(mutex_);
        if (!rejection_) rejection_ = error_of(ErrorKind::kBadRequest, "the transaction is ending");
    }
    if (!deliver_all(options_.block_max)) {
        return unexpected(error_of(
            ErrorKind::kTimedOut, "the transaction's records are not delivered yet; commit again"));
    }
    Result<void> committed = ask(commit_on, options_.block_max);
    if (committed) {
        reject_records(no_transaction());
        return committed;
    }
    committed.error().is_unknown = committed.error().is_retriable;
    const bool is_over = committed.error().needs_abort || committed.error().is_fatal;
    if (is_over) reject_records(committed.error());
    return committed;
}

Result<void> ProducerCore::abort(TimeSpan timeout) {
    const std::lock_guard calls(calls_);
    DLOG_TRY(ask(give_up_on, timeout));
    {
        const std::lock_guard lock(mutex_);
        if (!rejection_) rejection_ = error_of(ErrorKind::kBadRequest, "the transaction is ending");
    }
    if (!deliver_all(timeout)) {
        return unexpected(error_of(ErrorKind::kTimedOut,
                                   "records of the transaction are still in flight; abort again"));
    }
    Result<void> aborted = ask(abort_on, timeout);
    if (aborted) reject_records(no_transaction());
    return aborted;
}

}  // namespace dlog::sdk
