#include "supervisor/commits/committer.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "control/producer_ids.h"
#include "coordination/transaction/transaction.h"
#include "schema/sequence.h"
#include "snapshots/clock_poll.h"
#include "supervisor/commits/delivery.h"
#include "supervisor/commits/transaction.h"
#include "supervisor/commits/unchanged_topics.h"
#include "supervisor/topic_settings.h"

namespace dlog::supervisor {

namespace {

/// How long a transaction retries an unavailable partition before it aborts. Meanwhile it hides
/// later records in its other partitions.
constexpr Duration kUnavailablePartitionWait = milliseconds(500);

/// Whether the commit may share a transaction, and be aborted and repeated at no cost but time.
bool is_groupable(const CommitContext& context, const ipc::WriteRecords& message) {
    // A validation of reads counts all other records as changes, including aborted ones. So does
    // the end offset that a materialized view expects, which is a header of a batch's first record.
    const auto has_headers = [](const auto& record) { return !record.headers.empty(); };
    if (!message.unchanged.empty() || std::ranges::any_of(message.records, has_headers)) {
        return false;
    }
    // A batch is charged to one user, and throttled as a whole.
    return !context.access().has_produce_quota(context.core().id(), context.caller());
}

bool writes_sequence(const node::Core& core, const ipc::WriteRecords& message) {
    return std::ranges::any_of(message.topics, [&](const auto& written) {
        const node::TopicView* const topic = core.view->find(std::string_view(written.name));
        return topic != nullptr && topic->descriptor().sequence;
    });
}

}  // namespace

/// A commit that needs a Kafka transaction. Lives in the frame of `Committer::commit`.
struct Committer::Member {
    const CommitUser& user;
    const RoutedRecords& records;
    const bool is_groupable;
    Footprint footprint = {};
    /// The partitions that were unavailable in earlier attempts.
    std::set<Destination> unavailable = {};

    // The last attempt.
    std::shared_ptr<const KafkaTransaction> transaction = nullptr;
    std::expected<ipc::Appended, CommitFailure> outcome = {};
    bool is_done = false;
    port::Notifier done = {};
};

port::Task<Committer::Committed> Committer::commit(CommitUser user,
                                                   const ipc::WriteRecords* message) {
    node::Core& core = clients_.core();
    CommitContext context(clients_, user, core.ports.clock.now() + kCommitTimeout);
    if (context.is_interrupted() || context.is_over()) {
        co_return std::unexpected(context.error_before_start());
    }
    // Check for conflicts before writing, because the records of a commit that is bound to fail
    // would make other serializable commits fail too.
    const WrittenSpans none;
    DLOG_CO_TRY(
        co_await check_unchanged(&context, message, &none, context.now() + kCommitStepTimeout));
    DLOG_CO_TRY_ASSIGN(const RoutedRecords records, route_records(core, *message));
    if (records.shares.empty()) co_return ipc::Appended();
    Committed committed;
    if (records.is_one_batch() && message->unchanged.empty() && !context.relies_on_locks()) {
        committed = co_await commit_batch(&context, &records);
    } else {
        Member member{
            .user = user, .records = records, .is_groupable = is_groupable(context, *message)};
        committed = co_await commit_transaction(&context, &member);
    }
    // A client may write a sequence's value through any node. No snapshot may have that row
    // without the reservation, or a restored sequence would repeat the value.
    if (committed && writes_sequence(core, *message)) {
        co_await snapshots::raise_clocks(&core, observed_.latest());
    }
    co_return committed;
}

port::Task<Committer::Committed> Committer::commit_batch(CommitContext* context,
                                                         const RoutedRecords* records) {
    coordination::Producer producer;
    if (!idempotent_.empty()) {
        producer = idempotent_.back();
        idempotent_.pop_back();
        ++producer.epoch.value;
    }
    while (producer.id == kNoProducer) {
        DLOG_CO_TRY(co_await await_producer_ids(context));
        producer = {
            .id = (co_await control::next_producer_id(context->core())).value_or(kNoProducer),
            .epoch = ProducerEpoch(0)};
    }
    const std::span commits(&records, 1);
    std::vector<CommitBatch> batches =
        build_batches(commits, {.producer_id = producer.id, .producer_epoch = producer.epoch}, {});
    DLOG_ASSERT(batches.size() == 1, batches.size());
    CommitBatch& batch = batches.front();
    CommitAttempt done =
        co_await deliver_batches(context, &observed_, std::vector(1, &batch), "", kNever);
    if (!coordination::transaction::is_exhausted(producer.epoch)) idempotent_.push_back(producer);
    if (!done) co_return std::unexpected(std::move(done).error().error);
    ++batch_commits_;
    if (!batch.span.time) co_await observe_snapshot(context, &observed_);
    const WrittenSpans written = {{batch.destination, batch.span}};
    co_return locate_records(commits, 0, written, false);
}

port::Task<Committer::Committed> Committer::commit_transaction(CommitContext* context,
                                                               Member* member) {
    Backoff backoff;
    for (bool is_first = true;; is_first = false) {
        // In a group, these waits could not be cancelled.
        DLOG_CO_TRY(co_await await_leaders(context, &member->records));
        if (!producers_.has_idle()) DLOG_CO_TRY(co_await await_producer_ids(context));
        if (is_first && member->is_groupable) {
            co_await join_group(member);
        } else {
            co_await attempt(context, std::vector(1, member));
        }
        if (member->outcome) co_return *std::move(member->outcome);
        const CommitFailure failure = member->outcome.error();
        if (failure.error.sqlstate == sqlstate::kTransactionResolutionUnknown) {
            co_return std::unexpected(failure.error);
        }
        // Until the abort markers are written, the next writer of these keys would get a conflict.
        const Instant deadline = failure.is_retriable ? kNever : context->now() + kCommitGrace;
        co_await member->transaction->await_abort(context, &member->records, deadline);
        if (!failure.is_retriable) co_return std::unexpected(failure.error);
        if (!co_await context->pause(&backoff, false)) {
            // The failure may be another member's, which this user must not see.
            const bool is_own = !is_first && !context->is_interrupted();
            co_return std::unexpected(is_own ? failure.error : context->error_before_start());
        }
        const std::set<Destination>& unavailable = member->transaction->unavailable();
        member->unavailable.insert(unavailable.begin(), unavailable.end());
        ++retries_;
    }
}

port::Task<void> Committer::join_group(Member* member) {
    port::Clock& clock = clients_.core().ports.clock;
    member->footprint = member->records.footprint();
    member->footprint.user = member->user.caller.principal.text();
    member->footprint.since = clock.now();
    const Instant overdue = clock.now() + kGroupWaitMax;
    waiting_.push_back(member);
    start_groups();
    if (!member->is_done && !co_await member->done.wait_until(clock, overdue)) start_groups();
    while (!member->is_done) co_await member->done.wait();
}

void Committer::start_groups() {
    const auto footprints_of = [](const std::vector<Member*>& members) {
        std::vector<const Footprint*> footprints;
        for (const Member* const member : members) footprints.push_back(&member->footprint);
        return footprints;
    };
    const port::Ports& ports = clients_.core().ports;
    while (!waiting_.empty()) {
        const Instant now = ports.clock.now();
        std::vector<Member*> members;
        for (const std::size_t i :
             next_group(footprints_of(waiting_), footprints_of(running_), now)) {
            members.push_back(std::exchange(waiting_[i], nullptr));
            members.back()->footprint.since = now;
        }
        if (members.empty()) return;
        std::erase(waiting_, nullptr);
        running_.insert(running_.end(), members.begin(), members.end());
        ports.spawn.spawn(run_group(std::move(members)));
    }
}

port::Task<void> Committer::run_group(std::vector<Member*> members) {
    const port::Gate::Hold hold = groups_.enter();
    {
        CommitContext context(clients_, members.front()->user,
                              clients_.core().ports.clock.now() + kCommitTimeout);
        for (const Member* const member : std::span(members).subspan(1)) context.add(member->user);
        co_await attempt(&context, members);
    }
    for (Member* const member : members) std::erase(running_, member);
    for (Member* const member : members) {
        member->is_done = true;
        // This resumes the member's coroutine, which may destroy it.
        member->done.notify_all();
    }
    start_groups();
}

port::Task<void> Committer::attempt(CommitContext* context, std::vector<Member*> members) {
    const Member& first = *members.front();
    DLOG_ASSERT(members.size() == 1 || first.records.message->unchanged.empty());
    std::vector<const RoutedRecords*> commits;
    for (const Member* const member : members) commits.push_back(&member->records);
    const auto transaction = std::make_shared<KafkaTransaction>(producers_, observed_);
    const Duration patience = first.is_groupable ? kUnavailablePartitionWait : kCommitTimeout;
    CommitAttempt done =
        co_await transaction->prepare(context, commits, context->now() + kCommitGrace);
    if (done) done = co_await transaction->write(context, first.unavailable, patience);
    if (done) done = co_await transaction->commit(context, first.records.message);
    if (done) {
        ++committed_groups_;
        grouped_commits_ += members.size();
    } else {
        transaction->abort();
        const bool is_aborted =
            done.error().error.sqlstate != sqlstate::kTransactionResolutionUnknown;
        if (is_aborted && members.size() > 1) done.error().is_retriable = true;
    }
    for (std::size_t i = 0; i < members.size(); ++i) {
        members[i]->transaction = transaction;
        if (done) {
            members[i]->outcome = locate_records(commits, i, transaction->written(), true);
        } else {
            members[i]->outcome = std::unexpected(done.error());
        }
    }
}

void Committer::measure(node::MetricSums& sums) const {
    sums.counter("dlog_sql_batch_commits_total", "SQL commits that were written as a single batch.",
                 batch_commits_);
    sums.counter("dlog_sql_locking_commits_total",
                 "SQL commits of one row that took and released its lock themselves.",
                 locking_commits_);
    sums.counter("dlog_sql_grouped_commits_total",
                 "SQL commits that were written in a commit group.", grouped_commits_);
    sums.counter("dlog_sql_commit_groups_total",
                 "Committed groups of one or more SQL commits. Each is one Kafka transaction.",
                 committed_groups_);
    sums.counter("dlog_sql_commit_retries_total",
                 "SQL commits that were repeated alone after their Kafka transaction aborted.",
                 retries_);
    sums.gauge("dlog_sql_commit_aborts_pending",
               "Failed Kafka transactions of SQL whose markers are not yet written.",
               producers_.reset_count());
}

port::Task<void> Committer::close() {
    while (groups_.held() > 0) co_await groups_.left().wait();
    DLOG_ASSERT(waiting_.empty() && running_.empty(), waiting_.size(), running_.size());
    co_await producers_.close();
    co_await clients_.close();
}

}  // namespace dlog::supervisor
