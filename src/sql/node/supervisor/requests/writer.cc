#include "supervisor/requests/writer.h"

#include <span>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "partition/hybrid_clock.h"
#include "port/teardown.h"
#include "supervisor/commits/ddl.h"
#include "supervisor/commits/delivery.h"
#include "supervisor/commits/records.h"

namespace dlog::supervisor {

TopicWriter::~TopicWriter() {
    DLOG_ASSERT(transaction_ == nullptr || port::Teardown::is_under_way());
}

namespace {

/// The event loop's turn, whose time a write would get, may have begun before the statement. Time
/// travel to a time from before the statement would then include its commit.
void observe_arrival(Committer& committer) {
    node::Core& core = committer.clients().core();
    partition::HybridClock& clock = core.shard.hybrid_clock();
    if (clock.physical() == HybridTime{}) return;
    const Duration elapsed = core.ports.clock.exact_now() - core.ports.clock.now();
    committer.observed().observe(core.id(), clock.physical() + elapsed.ns);
}

}  // namespace

port::Task<contract::Result<ipc::Appended>> TopicWriter::write(const ipc::WriteRecords* message,
                                                               const metadata::Prepare* change) {
    DLOG_ASSERT(change == nullptr || message->is_commit);
    if (change != nullptr && transaction_ != nullptr && message->records.empty()) {
        co_return contract::fail(sqlstate::kInternalError, "a streamed DDL commit needs a record");
    }
    observe_arrival(committer_);
    if (transaction_ == nullptr) {
        if (message->is_commit && change == nullptr) {
            co_return co_await committer_.commit(user_, message);
        }
        transaction_ =
            std::make_unique<KafkaTransaction>(committer_.producers(), committer_.observed());
    }
    while (writing_.held() > 0) co_await writing_.left().wait();
    if (!failure_) {
        const contract::Result<void> done = co_await stream(message, change);
        if (!done) failure_ = done.error();
    }
    if (!failure_) co_return ipc::Appended();
    co_return std::unexpected(*failure_);
}

port::Task<contract::Result<void>> TopicWriter::stream(const ipc::WriteRecords* message,
                                                       const metadata::Prepare* change) {
    node::Core& core = committer_.clients().core();
    CommitContext* const context =
        &context_.emplace(committer_.clients(), user_, core.ports.clock.now() + kCommitTimeout);
    if (context->is_interrupted() || context->is_over()) {
        co_return std::unexpected(context->error_before_start());
    }
    DLOG_CO_TRY_ASSIGN(const RoutedRecords records, route_records(core, *message));
    DLOG_CO_TRY(co_await await_leaders(context, &records));
    const RoutedRecords* const commit = &records;
    CommitAttempt done = co_await transaction_->prepare(context, std::span(&commit, 1),
                                                        context->now() + kCommitStepTimeout);
    if (done && !message->is_commit) {
        core.ports.spawn.spawn(write_prepared());
        co_return {};
    }
    if (done && change != nullptr) {
        co_return co_await commit_ddl(context, &committer_.observed(), transaction_.get(), message,
                                      *change, plan_access_);
    }
    if (done) done = co_await transaction_->write(context, {}, kCommitTimeout);
    if (done) done = co_await transaction_->commit(context, message);
    if (!done) co_return std::unexpected(std::move(done).error().error);
    co_return {};
}

port::Task<void> TopicWriter::write_prepared() {
    const port::Gate::Hold hold = writing_.enter();
    CommitAttempt done = co_await transaction_->write(&*context_, {}, kCommitTimeout);
    if (!done) failure_ = std::move(done).error().error;
}

port::Task<void> TopicWriter::close() {
    if (transaction_ == nullptr) co_return;
    if (context_) context_->cancel();
    while (writing_.held() > 0) co_await writing_.left().wait();
    transaction_->abort();
    const Instant deadline = committer_.clients().core().ports.clock.now() + kCommitGrace;
    context_.emplace(committer_.clients(), CommitUser{.caller = user_.caller}, deadline);
    co_await transaction_->await_abort(&*context_, nullptr, deadline);
    context_.reset();
    transaction_.reset();
}

}  // namespace dlog::supervisor
