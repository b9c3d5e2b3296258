#include "supervisor/commits/transaction.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "metadata/catalog/hidden_names.h"
#include "port/teardown.h"
#include "supervisor/commits/delivery.h"
#include "supervisor/commits/markers.h"
#include "supervisor/commits/unchanged_topics.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

/// Markers that take longer are left to the readers, which wait for them anyway.
constexpr Duration kCommitMarkersWait = seconds(1);
/// How often a long transaction adds its partitions again, which restarts its timeout.
constexpr Duration kTransactionRenewalInterval = seconds(5);

CommitFailure lost_records(const WrittenSpan& span) {
    return {{.sqlstate = sqlstate::kSerializationFailure,
             .message = "a partition of " + span.topic_name + " has lost rows of this transaction",
             .detail = "An unclean leader election or a power failure has truncated its log.",
             .hint = "Run the transaction again."}};
}

void extend_span(WrittenSpan& whole, const WrittenSpan& next) {
    whole.record_count += next.record_count;
    whole.end = next.end;
    whole.time = next.time;
    if (whole.epoch != next.epoch || whole.log_append_time != next.log_append_time) {
        whole.epoch = kNoEpoch;
    }
}

/// Returns a timestamp that no batch exceeds, if the leaders have reported theirs.
std::optional<HybridTime> batches_until(const WrittenSpans& written) {
    HybridTime latest;
    for (const auto& [destination, span] : written) {
        if (!span.time) return std::nullopt;
        latest = std::max(latest, *span.time);
    }
    return latest;
}

CommitFailure is_open_too_long(Duration limit) {
    return {{.sqlstate = sqlstate::kProgramLimitExceeded,
             .message = "the transaction has been writing for more than " +
                        std::to_string(limit.ms()) + " ms",
             .detail = "Its open records block the read_committed consumers of their partitions.",
             .hint = "Split the load, or raise the node setting transaction.max.timeout.ms."}};
}

}  // namespace

port::Task<CommitAttempt> KafkaTransaction::prepare(CommitContext* context,
                                                    std::span<const RoutedRecords* const> commits,
                                                    Instant give_up) {
    DLOG_ASSERT(prepared_.empty() && reset_ == nullptr);
    // Each write restarts the coordinator's timeout, so only this bounds the consumers' wait.
    const Duration limit = context->core().config.transactions.timeout_max;
    if (blocks_since_ && context->now() > *blocks_since_ + limit) {
        co_return std::unexpected(is_open_too_long(limit));
    }
    coordination::transaction::Partitions added;
    const bool renews = context->now() >= added_at_ + kTransactionRenewalInterval;
    for (const RoutedRecords* const commit : commits) {
        for (const auto& [destination, share] : commit->shares) {
            if (written_.contains(destination) && !renews) continue;
            if (!blocks_since_ && !metadata::is_hidden_name(share.topic_name)) {
                blocks_since_ = context->now();
            }
            added[{share.topic_name, destination.topic}].insert(destination.partition);
        }
    }
    if (!added.empty()) {
        const bool is_first = producer_ == nullptr;
        if (is_first) {
            DLOG_CO_TRY_ASSIGN(producer_, co_await producers_.take(context, give_up));
        }
        DLOG_CO_TRY(co_await producer_->add(context, std::move(added), is_first, give_up));
        identity_ = producer_->identity();
        added_at_ = context->now();
    }
    prepared_ = build_batches(
        commits,
        {.producer_id = identity_.id, .producer_epoch = identity_.epoch, .is_transactional = true},
        written_);
    co_return {};
}

port::Task<CommitAttempt> KafkaTransaction::write(CommitContext* context,
                                                  std::set<Destination> first, Duration patience) {
    std::vector<CommitBatch> batches = std::exchange(prepared_, {});
    if (batches.empty()) co_return {};
    std::vector<CommitBatch*> early;
    std::vector<CommitBatch*> late;
    for (CommitBatch& batch : batches) {
        (first.contains(batch.destination) ? early : late).push_back(&batch);
    }
    const std::string& name = producer_->name();
    CommitAttempt done =
        co_await deliver_batches(context, &observed_, std::move(early), name, kNever);
    if (done) {
        done = co_await deliver_batches(context, &observed_, std::move(late), name,
                                        context->now() + patience);
    }
    for (const CommitBatch& batch : batches) {
        if (batch.is_written()) {
            const auto [span, is_new] = written_.try_emplace(batch.destination, batch.span);
            if (!is_new && batch.span.first < span->second.end) {
                done = std::unexpected(lost_records(batch.span));
            }
            if (!is_new) extend_span(span->second, batch.span);
        } else if (batch.may_be_written || (batch.error && batch.error->is_retriable())) {
            unavailable_.insert(batch.destination);
        }
    }
    co_return done;
}

port::Task<CommitAttempt> KafkaTransaction::commit(CommitContext* context,
                                                   const ipc::WriteRecords* message) {
    DLOG_CO_TRY(co_await validate(context, message));
    if (producer_ == nullptr) co_return {};
    DLOG_CO_TRY(co_await decide(context));
    co_await complete(context);
    co_return {};
}

port::Task<CommitAttempt> KafkaTransaction::validate(CommitContext* context,
                                                     const ipc::WriteRecords* message) {
    DLOG_ASSERT(prepared_.empty() && reset_ == nullptr);
    if (message->unchanged.empty() && !context->relies_on_locks()) co_return {};
    contract::Result<void> checked;
    if (producer_ != nullptr) {
        DLOG_CO_TRY_ASSIGN(const HybridTime commit_time,
                           co_await producer_->stage(context, batches_until(written_)));
        checked = co_await check_unchanged_until(context, message, &written_, commit_time);
    } else {
        checked = co_await check_unchanged(context, message, &written_,
                                           context->now() + kCommitStepTimeout);
    }
    if (checked) checked = co_await context->check_locks();
    if (!checked) co_return std::unexpected(CommitFailure{std::move(checked).error()});
    co_return {};
}

port::Task<CommitAttempt> KafkaTransaction::decide(CommitContext* context) {
    DLOG_ASSERT(prepared_.empty() && producer_ != nullptr);
    return producer_->commit(context, &observed_, batches_until(written_));
}

port::Task<void> KafkaTransaction::complete(CommitContext* context) {
    // The coordinator responds before the partitions have the commit markers (KIP-98).
    const bool has_markers =
        co_await await_markers(context, &written_, identity_, context->now() + kCommitMarkersWait);
    // A coordinator takes seconds to give up on the marker of a deleted topic.
    const auto is_deleted = [context](const auto& one) {
        return context->core().view->find(one.first.topic) == nullptr;
    };
    if (has_markers && std::ranges::none_of(written_, is_deleted)) {
        producers_.give_back(std::move(producer_));
    } else {
        reset_ = producers_.reset(std::move(producer_));
    }
}

metadata::Committer KafkaTransaction::join(metadata::ChangeId change) {
    if (producer_ == nullptr) return {};
    // The commit timestamp is above the barrier because the last batches are.
    DLOG_ASSERT(!prepared_.empty());
    for (CommitBatch& batch : prepared_) batch.definition.change = change;
    return {.transactional_id = producer_->name(),
            .producer_id = identity_.id.value,
            .producer_epoch = identity_.epoch.value};
}

void KafkaTransaction::abandon() {
    if (producer_ != nullptr) std::exchange(producer_, nullptr)->retire();
}

void KafkaTransaction::abort() {
    if (port::Teardown::is_under_way()) return;
    if (producer_ != nullptr) reset_ = producers_.reset(std::move(producer_));
}

port::Task<void> KafkaTransaction::await_abort(CommitContext* context, const RoutedRecords* records,
                                               Instant deadline) const {
    DLOG_ASSERT(producer_ == nullptr);
    if (reset_ == nullptr) co_return;
    const auto is_own = [records](const Destination& destination) {
        return records == nullptr || records->shares.contains(destination);
    };
    if (std::ranges::any_of(unavailable_, is_own)) {
        // A batch may be in the log at an unknown offset, so wait for the coordinator instead.
        Backoff backoff;
        while (!reset_->is_done && context->now() < deadline && !context->is_interrupted() &&
               !context->is_over()) {
            (void)co_await reset_->done.wait_until(context->core().ports.clock,
                                                   context->now() + backoff.next(kCommitRetry));
        }
        co_return;
    }
    WrittenSpans own = written_;
    std::erase_if(own, [&](const auto& one) { return !is_own(one.first); });
    (void)co_await await_markers(context, &own, identity_, deadline);
}

}  // namespace dlog::supervisor
