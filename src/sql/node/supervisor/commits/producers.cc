#include "supervisor/commits/producers.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "client/admin/transaction_admin.h"
#include "client/coordinator.h"
#include "control/controller_calls.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/transaction_calls.h"
#include "coordination/runtime/transactions.h"
#include "node/disk_reserve.h"
#include "port/spawn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"
#include "supervisor/commits/delivery.h"
#include "supervisor/detached.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

using protocol::ErrorCode;
namespace transaction = coordination::transaction;

namespace {

using CoordinatorResult = client::Result<transaction::Outcome>;

/// Counts from the transaction's last write. The transactions of a failed node are aborted much
/// sooner.
constexpr Duration kSqlTransactionTimeout = seconds(600);
/// A node that leads no coordinator partition looks for one this often.
constexpr Duration kRemoteProducerAge = seconds(10);
/// Producers take turns, so that no transaction waits for its predecessor's CompleteCommit record.
constexpr std::size_t kIdleProducersMin = 2;
constexpr std::size_t kIdleProducersMax = 16;
/// Bounds the memory and the ids that a long outage can take.
constexpr std::uint64_t kProducerResetsMax = 1000;
constexpr Duration kResetPause = milliseconds(200);

// The Kafka request for each coordinator input, and the outcome in its response. The latest
// versions bump the epoch with each transaction.

protocol::InitProducerIdRequest request_for(const transaction::Start& start) {
    protocol::InitProducerIdRequest request;
    request.transactional_id = std::string(start.transactional_id);
    request.transaction_timeout_ms = start.timeout_ms;
    return request;
}

protocol::AddPartitionsToTxnRequest request_for(const transaction::Add& add) {
    protocol::AddPartitionsToTxnRequest request;
    auto& one = request.transactions.emplace_back();
    one.transactional_id = add.transactional_id;
    one.producer_id = add.producer.id.value;
    one.producer_epoch = add.producer.epoch.value;
    for (const auto& [topic, numbers] : add.partitions) {
        one.topics.push_back({.name = topic.name, .partitions = {numbers.begin(), numbers.end()}});
    }
    return request;
}

protocol::EndTxnRequest request_for(const transaction::End& end) {
    protocol::EndTxnRequest request;
    request.transactional_id = end.transactional_id;
    request.producer_id = end.producer.id.value;
    request.producer_epoch = end.producer.epoch.value;
    request.committed = end.is_commit;
    return request;
}

template <class Response>
transaction::Outcome outcome_in(const Response& response) {
    return {.error = response.error_code,
            .producer = {.id = ProducerId(response.producer_id),
                         .epoch = ProducerEpoch(response.producer_epoch)}};
}

transaction::Outcome outcome_in(const protocol::AddPartitionsToTxnResponse& response) {
    for (const auto& one : response.results_by_transaction) {
        for (const auto& topic : one.topic_results) {
            for (const auto& partition : topic.results_by_partition) {
                const ErrorCode code = partition.partition_error_code;
                if (code == ErrorCode::kNone || code == ErrorCode::kOperationNotAttempted) continue;
                return {.error = code};
            }
        }
    }
    return {.error = response.error_code};
}

template <class Input>
port::Task<CoordinatorResult> call_coordinator_on(CommitContext* context, NodeId node, Input input,
                                                  Instant deadline) {
    node::Core& core = context->core();
    if (node != core.config.node_id) {
        if constexpr (std::is_same_v<Input, transaction::End>) {
            if (input.only_stages) {
                co_return co_await coordinators::send_stage_call(&core, node, input, deadline);
            }
        }
        DLOG_CO_TRY_ASSIGN(const auto connection, co_await context->connect(node));
        DLOG_CO_TRY_ASSIGN(const auto response,
                           co_await connection->call(request_for(input), {.deadline = deadline}));
        co_return outcome_in(response.message);
    }
    const coordinators::TransactionResult reply =
        co_await coordinators::call_transaction(&core, input.transactional_id, input);
    // The coordinator may have resumed this coroutine, and has other replies and markers to send.
    co_await port::yield(core.ports.spawn);
    if (!reply) co_return transaction::Outcome{.error = reply.error()};
    co_return std::get<transaction::Outcome>(reply->message);
}

/// A coordinator that cannot write reports only that it is unavailable.
port::Task<bool> is_coordinator_disk_full(node::Core* core) {
    if (core->shared.cluster != nullptr) co_return false;
    co_return co_await node::looks_full(&core->ports.disk, core->config.data_dir);
}

/// Rates a coordinator partition for this core's transactions; higher is better. An unreplicated
/// one gains nothing from being local: it would fail with this node, and abort nothing.
int rate_coordinator(const node::Core& core, const node::TopicView& topic, std::int32_t partition,
                     std::optional<NodeId> leader) {
    if (!leader) return 0;
    const bool has_failover =
        core.shared.cluster == nullptr || topic.partition(partition).replicas.size() > 1;
    if (leader != core.config.node_id || !has_failover) return 1;
    return topic.owner(partition) == core.id() ? 3 : 2;
}

}  // namespace

port::Task<contract::Result<void>> await_producer_ids(CommitContext* context) {
    node::Core& core = context->core();
    const Instant deadline = context->now() + kCommitStepTimeout;
    const auto gives_up = [context, deadline] {
        return context->is_interrupted() || context->is_over() || context->now() >= deadline;
    };
    for (Backoff backoff; core.producer_ids.count == 0;) {
        const auto block =
            co_await await_detached(&core, control::allocate_producer_ids(core), gives_up);
        if (block && *block && core.producer_ids.count == 0) core.producer_ids = **block;
        if (core.producer_ids.count > 0) break;
        if (co_await is_coordinator_disk_full(&core)) co_return std::unexpected(disk_full());
        if (!gives_up() && co_await context->pause(&backoff, false)) continue;
        if (context->now() < deadline) co_return std::unexpected(context->error_before_start());
        co_return contract::fail(
            sqlstate::kCannotConnectNow,
            "cannot write: this node needs producer ids, and the controller is unavailable",
            "Nothing was written. Start a majority of the controllers: see dlog cluster status.");
    }
    co_return {};
}

/// The result of a call to the coordinator, after all retries.
struct CoordinatorReply {
    std::optional<client::Error> error = {};
    coordination::Producer producer = {};
    HybridTime commit_time = {};
    /// An attempt failed in such a way that the coordinator may have executed it.
    bool may_be_executed = false;
    bool is_disk_full = false;

    [[nodiscard]] bool is_fenced() const { return error && supervisor::is_fenced(*error); }
    [[nodiscard]] bool is_passing() const {
        return error && (error->is_retriable() || client::is_coordinator_moving(error->code) ||
                         error->code == ErrorCode::kConcurrentTransactions);
    }
    /// The result of a call that commits nothing.
    [[nodiscard]] CommitAttempt attempt(const CommitContext& context) const {
        if (!error) return {};
        if (is_disk_full) return std::unexpected(CommitFailure{disk_full()});
        return std::unexpected(CommitFailure{.error = context.error_of(*error, false),
                                             .is_retriable = is_passing() || is_fenced()});
    }
};

template <class Input>
port::Task<CoordinatorReply> LastingProducer::call(CommitContext* context, Input input,
                                                   Instant give_up) {
    constexpr bool kIsDecision = std::is_same_v<Input, transaction::End>;
    node::Core& core = context->core();
    const Instant began = context->now();
    CoordinatorReply reply;
    for (Backoff backoff;;) {
        CoordinatorResult result = transaction::Outcome{ErrorCode::kCoordinatorNotAvailable};
        std::optional<NodeId> leader;
        if (const node::TopicView* const topic = core.view->find(kTransactionsTopicName)) {
            const Destination partition{
                topic->topic->id, coordinators::partition_of(name_, topic->partition_count())};
            leader = (co_await context->leader_of(partition)).node;
        }
        if (leader) {
            is_remote_ = leader != core.config.node_id;
            const Instant deadline = std::min(give_up, context->now() + kCommitStepTimeout);
            result = co_await call_coordinator_on(context, *leader, input, deadline);
        }
        if (result && result->error == ErrorCode::kNone) {
            co_return CoordinatorReply{.producer = result->producer,
                                       .commit_time = result->commit_time};
        }
        reply.error = result ? client::broker_error(result->error, "transactional id " + name_)
                             : result.error();
        if (reply.is_fenced()) co_return reply;
        if (leader && reply.error->code != ErrorCode::kCoordinatorLoadInProgress) {
            reply.may_be_executed = true;
        }
        if (!reply.is_passing()) co_return reply;
        if (context->now() >= began + kCommitGrace) {
            reply.is_disk_full = co_await is_coordinator_disk_full(&core);
        }
        if (reply.is_disk_full || context->now() >= give_up) co_return reply;
        if (!co_await context->pause(&backoff, kIsDecision && reply.may_be_executed)) {
            co_return reply;
        }
    }
}

bool LastingProducer::is_misplaced(Instant now) const {
    return is_remote_ && now >= created_ + kRemoteProducerAge;
}

port::Task<CommitAttempt> LastingProducer::initialize(CommitContext* context, Instant give_up) {
    const Duration timeout =
        std::min(kSqlTransactionTimeout, context->core().config.transactions.timeout_max);
    const CoordinatorReply reply = co_await call(
        context,
        transaction::Start{.transactional_id = name_, .timeout_ms = client::wire_ms(timeout)},
        give_up);
    if (!reply.error) identity_ = reply.producer;
    co_return reply.attempt(*context);
}

port::Task<CommitAttempt> LastingProducer::add(CommitContext* context,
                                               transaction::Partitions partitions, bool is_first,
                                               Instant give_up) {
    DLOG_ASSERT(is_first || identity_.id != kNoProducer, name_);
    for (bool is_fresh = identity_.id == kNoProducer;; is_fresh = true) {
        if (is_fresh) DLOG_CO_TRY(co_await initialize(context, give_up));
        const CoordinatorReply reply =
            co_await call(context,
                          transaction::Add{.transactional_id = name_,
                                           .producer = identity_,
                                           .partitions = partitions,
                                           .client_version = transaction::kEpochBumpVersion},
                          give_up);
        if (!reply.is_fenced() || !is_first || is_fresh) co_return reply.attempt(*context);
    }
}

port::Task<std::expected<HybridTime, CommitFailure>> LastingProducer::stage(
    CommitContext* context, std::optional<HybridTime> batches_until) {
    const CoordinatorReply reply =
        co_await call(context,
                      transaction::End{.transactional_id = name_,
                                       .producer = identity_,
                                       .is_commit = true,
                                       .client_version = transaction::kEpochBumpVersion,
                                       .batches_until = batches_until,
                                       .only_stages = true},
                      context->now() + kCommitStepTimeout);
    DLOG_CO_TRY(reply.attempt(*context));
    co_return reply.commit_time;
}

port::Task<CommitAttempt> LastingProducer::commit(CommitContext* context, ObservedTimes* observed,
                                                  std::optional<HybridTime> batches_until) {
    const CoordinatorReply reply =
        co_await call(context,
                      transaction::End{.transactional_id = name_,
                                       .producer = identity_,
                                       .is_commit = true,
                                       .client_version = transaction::kEpochBumpVersion,
                                       .batches_until = batches_until},
                      context->now() + kCommitStepTimeout);
    observed->observe(context->core().id(), reply.commit_time);
    if (!reply.error && reply.commit_time == HybridTime{}) {
        co_await observe_snapshot(context, observed);
    }
    // The reply has a new producer id if the epochs of the old one are exhausted.
    if (!reply.error) identity_ = reply.producer;
    if (!reply.error || !reply.may_be_executed) co_return reply.attempt(*context);
    // The producer may have been fenced after an earlier attempt had committed.
    if (reply.is_fenced() && co_await was_aborted(context)) co_return reply.attempt(*context);
    contract::Error unknown = context->error_of(*reply.error, true);
    if (reply.is_disk_full) unknown.hint = "The node's disk is full. " + disk_full().hint;
    co_return std::unexpected(CommitFailure{std::move(unknown)});
}

port::Task<bool> LastingProducer::was_aborted(CommitContext* context) {
    const auto state = co_await client::describe_transaction(context->client().cluster(), name_,
                                                             context->now() + kCommitGrace);
    // Only this producer could have begun a later transaction, and it has not.
    co_return state && state->producer_id == identity_.id.value &&
        (state->state == "PrepareAbort" || state->state == "CompleteAbort") &&
        state->producer_epoch <= identity_.epoch.value + 2;
}

bool ProducerPool::has_idle() const {
    return idle_.size() >= kIdleProducersMin;
}

port::Task<std::expected<ProducerPool::ProducerPtr, CommitFailure>> ProducerPool::take(
    CommitContext* context, Instant give_up) {
    node::Core& core = clients_.core();
    std::erase_if(idle_, [&](const ProducerPtr& one) { return one->is_misplaced(context->now()); });
    if (has_idle()) {
        ProducerPtr producer = std::move(idle_.front());
        idle_.pop_front();
        co_return producer;
    }
    if (auto has_ids = co_await await_producer_ids(context); !has_ids) {
        co_return std::unexpected(CommitFailure{std::move(has_ids).error()});
    }
    DLOG_CO_TRY(co_await await_coordinators(context, give_up));
    const node::MetadataPtr view = core.view;
    const node::TopicView* const topic = view->find(kTransactionsTopicName);
    std::vector<int> ratings;
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        const lockmanager::Leader leader = co_await context->leader_of({topic->topic->id, i});
        ratings.push_back(rate_coordinator(core, *topic, i, leader.node));
    }
    const int best = std::ranges::max(ratings);
    const auto is_preferred = [&](std::string_view name) {
        const std::int32_t partition = coordinators::partition_of(name, topic->partition_count());
        return ratings[static_cast<std::size_t>(partition)] == best;
    };
    co_return std::make_unique<LastingProducer>(names_, is_preferred, context->now());
}

port::Task<CommitAttempt> ProducerPool::await_coordinators(CommitContext* context,
                                                           Instant give_up) {
    node::Core& core = clients_.core();
    for (Backoff backoff;;) {
        ErrorCode code =
            (co_await await_detached(&core, coordinators::ensure_transactions_topic(core),
                                     [context] { return context->is_interrupted(); }))
                .value_or(ErrorCode::kCoordinatorNotAvailable);
        if (code == ErrorCode::kNone) {
            const bool is_known = core.view->find(kTransactionsTopicName) != nullptr;
            if (is_known && resets_.held() < kProducerResetsMax) co_return {};
            code = ErrorCode::kCoordinatorNotAvailable;
        }
        const bool is_disk_full = co_await is_coordinator_disk_full(&core);
        const CoordinatorReply reply{
            .error = client::broker_error(code, "cannot begin a transaction"),
            .is_disk_full = is_disk_full};
        const bool may_retry = reply.is_passing() && !is_disk_full && context->now() < give_up;
        if (!may_retry || !co_await context->pause(&backoff, false)) {
            co_return reply.attempt(*context);
        }
    }
}

void ProducerPool::give_back(ProducerPtr producer) {
    if (idle_.size() < kIdleProducersMax) idle_.push_back(std::move(producer));
}

std::shared_ptr<ProducerReset> ProducerPool::reset(ProducerPtr producer) {
    auto reset = std::make_shared<ProducerReset>();
    // A producer that never had an epoch has no transaction.
    reset->is_done = producer->identity().id == kNoProducer;
    if (!reset->is_done) clients_.core().ports.spawn.spawn(run_reset(std::move(producer), reset));
    return reset;
}

port::Task<void> ProducerPool::run_reset(ProducerPtr producer,
                                         std::shared_ptr<ProducerReset> reset) {
    node::Core& core = clients_.core();
    const port::Gate::Hold hold = resets_.enter();
    const port::Gate::Hold node_hold = core.work.enter();
    while (!core.stopping.is_raised() && !resets_.is_closed()) {
        CommitContext context(clients_, {.caller = {.is_owner = true}}, kNever);
        if (co_await producer->initialize(&context, context.now() + kCommitGrace)) {
            give_back(std::move(producer));
            break;
        }
        (void)co_await core.stopping.pause_for(core.ports.clock, kResetPause);
    }
    producer.reset();
    reset->is_done = true;
    reset->done.notify_all();
}

port::Task<void> ProducerPool::close() {
    resets_.close();
    while (resets_.held() > 0) co_await resets_.left().wait();
    idle_.clear();
}

}  // namespace dlog::supervisor
