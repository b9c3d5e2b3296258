#include "coordination/runtime/join_transaction.h"

#include <algorithm>
#include <variant>

#include "base/assert.h"
#include "base/system_topics.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/transaction_calls.h"
#include "coordination/runtime/transactions.h"
#include "node/core.h"

namespace dlog::coordinators {

using port::Task;
using protocol::ErrorCode;
namespace transaction = coordination::transaction;

namespace {

/// The timeout for adding a partition to a transaction, or verifying that it was added. It mainly
/// covers elections, since a coordinator responds as soon as the previous transaction's markers are
/// written. Kafka waits 100 ms in 20 ms steps (add.partitions.to.txn.retry.backoff.ms).
constexpr Duration kJoinTimeout = milliseconds(500);
constexpr RetryPolicy kJoinRetry{milliseconds(1), milliseconds(40)};

/// Returns the lowest epoch that this transaction's marker can have. With an epoch bump per
/// transaction (KIP-890), the previous transaction's marker has this transaction's epoch.
ProducerEpoch end_epoch_of(const JoinRequest& request) {
    return request.may_add ? request.producer.epoch + 1 : request.producer.epoch;
}

bool is_passing(ErrorCode code) {
    return code == ErrorCode::kConcurrentTransactions || code == ErrorCode::kNotCoordinator ||
           code == ErrorCode::kCoordinatorNotAvailable ||
           code == ErrorCode::kCoordinatorLoadInProgress || code == ErrorCode::kNetworkException;
}

Task<ErrorCode> ask_coordinator(node::Core* core, const JoinRequest* request, Instant deadline) {
    const node::TopicView* const topic = core->view->find(kTransactionsTopicName);
    if (topic == nullptr) co_return ErrorCode::kCoordinatorNotAvailable;
    const PartitionId partition(partition_of(request->transactional_id, topic->partition_count()));
    const auto leaders =
        co_await find_leaders(core, {{.topic = topic->topic->id, .partition = partition}});
    if (!leaders[0]) co_return ErrorCode::kCoordinatorNotAvailable;
    auto join = *leaders[0] == core->config.node_id
                    ? join_here(core, *request)
                    : send_join_call(core, *leaders[0], *request, deadline);
    const ErrorCode code = co_await std::move(join);
    if (code == ErrorCode::kNone) {
        core->part<Transactions>().note_coordinator(request->producer.id, partition);
    }
    co_return code;
}

}  // namespace

Task<ErrorCode> join_here(node::Core* core, JoinRequest request) {
    const transaction::Partitions partitions{{request.topic, {request.partition.value}}};
    if (request.may_add) {
        const TransactionResult answer = co_await call_transaction(
            core, request.transactional_id,
            transaction::Add{.transactional_id = request.transactional_id,
                             .producer = request.producer,
                             .partitions = partitions,
                             .client_version = transaction::kEpochBumpVersion});
        if (!answer) co_return answer.error();
        co_return std::get<transaction::Outcome>(answer->message).error;
    }
    const TransactionResult answer =
        co_await call_transaction(core, request.transactional_id,
                                  transaction::Verify{.transactional_id = request.transactional_id,
                                                      .producer = request.producer,
                                                      .partitions = partitions});
    if (!answer) co_return answer.error();
    const auto& verified = std::get<transaction::Verified>(answer->message);
    if (verified.error != ErrorCode::kNone) co_return verified.error;
    co_return verified.missing.empty() ? ErrorCode::kNone : ErrorCode::kTransactionAbortable;
}

Task<ErrorCode> join_transaction(node::Core* owner, JoinRequest request) {
    const node::TopicView* const topic = owner->view->find(request.topic.id);
    if (topic == nullptr) co_return ErrorCode::kUnknownTopicOrPartition;
    const auto log = owner->shard.find(topic->topic->id, request.partition);
    if (log == nullptr) co_return owner->missing_error(topic->topic->id);
    const LeaderEpoch epoch = log->leader_epoch();
    Joins::Watch watch(owner->part<Transactions>().joins(),
                       {.topic = topic->topic->id,
                        .partition = request.partition,
                        .producer = request.producer.id},
                       end_epoch_of(request));
    const Instant deadline = owner->ports.clock.now() + kJoinTimeout;
    for (port::Retry retry = owner->retry(kJoinRetry);;) {
        watch.start();
        const ErrorCode code = co_await ask_coordinator(owner, &request, deadline);
        // Another leader may have written a marker meanwhile.
        if (log->leader_epoch() != epoch) co_return ErrorCode::kNotLeaderOrFollower;
        // If a marker arrived meanwhile, it may have ended this transaction, so verify again.
        if (code == ErrorCode::kNone && !watch.has_ended()) co_return code;
        const bool goes_on = code == ErrorCode::kNone || is_passing(code);
        if (!goes_on || !co_await retry.pause_within(deadline)) {
            co_return code == ErrorCode::kNone ? ErrorCode::kConcurrentTransactions : code;
        }
    }
}

Joins::Place::Place(Joins& joins, const Key& key) : joins_(joins), key_(key) {
    Line& line = joins_.lines_[key];
    number_ = line.next++;
    line.numbers.push_back(number_);
}

Joins::Place::~Place() {
    const auto found = joins_.lines_.find(key_);
    DLOG_ASSERT(found != joins_.lines_.end());
    Line& line = found->second;
    std::erase(line.numbers, number_);
    if (line.numbers.empty()) {
        joins_.lines_.erase(found);
    } else {
        line.moved.notify_all();
    }
}

Task<void> Joins::Place::turn() {
    Line& line = joins_.lines_.at(key_);
    while (line.numbers.front() != number_) co_await line.moved.wait();
}

Joins::Watch::Watch(Joins& joins, const Key& key, ProducerEpoch since)
    : joins_(joins), at_(joins.watches_.emplace(key, this)), since_(since) {}

Joins::Watch::~Watch() {
    joins_.watches_.erase(at_);
}

void Joins::ended(const Key& key, ProducerEpoch epoch) {
    const auto [begin, end] = watches_.equal_range(key);
    for (auto at = begin; at != end; ++at) {
        Watch& watch = *at->second;
        watch.has_ended_ = watch.has_ended_ || epoch >= watch.since_;
    }
}

}  // namespace dlog::coordinators
