#include "client/admin/transaction_admin.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "client/coordinator.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/describe_producers.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/list_transactions.h"
#include "protocol/messages/write_txn_markers.h"

namespace dlog::client {

using protocol::ErrorCode;

port::Task<Result<std::vector<TransactionSummary>>> list_transactions(Cluster& cluster,
                                                                      TransactionFilter filter,
                                                                      Instant deadline) {
    // The metadata response refreshes the list of brokers.
    DLOG_CO_TRY(co_await cluster.all_topics(deadline));
    std::vector<TransactionSummary> transactions;
    for (const NodeId node : cluster.known_brokers()) {
        DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster.connection_to(node));
        protocol::ListTransactionsRequest request;
        request.state_filters = filter.states;
        request.producer_id_filters = filter.producer_ids;
        if (filter.open_for) request.duration_filter = filter.open_for->ms();
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(std::move(request), {.deadline = deadline}));
        if (answer->error_code != ErrorCode::kNone) {
            co_return unexpected(broker_error(
                answer->error_code, "transactions of node " + std::to_string(node.value)));
        }
        if (!answer->unknown_state_filters.empty()) {
            co_return unexpected(Error{.kind = ErrorKind::kBadRequest,
                                       .detail = "unknown transaction state \"" +
                                                 answer->unknown_state_filters.front() +
                                                 "\"; use Empty, Ongoing, PrepareCommit, "
                                                 "PrepareAbort, CompleteCommit or CompleteAbort"});
        }
        for (const auto& one : answer->transaction_states) {
            transactions.push_back(
                {one.transactional_id, one.producer_id, one.transaction_state, node});
        }
    }
    std::ranges::sort(transactions, {}, &TransactionSummary::id);
    co_return transactions;
}

port::Task<Result<TransactionDescription>> describe_transaction(Cluster& cluster, std::string id,
                                                                Instant deadline) {
    protocol::DescribeTransactionsRequest request;
    request.transactional_ids = {id};
    DLOG_CO_TRY_ASSIGN(
        const auto answer,
        co_await call_key_coordinator(cluster, id, std::move(request),
                                      &protocol::DescribeTransactionsResponse::transaction_states,
                                      deadline, CoordinatorKind::kTransaction));
    const auto& found = answer->transaction_states.front();
    if (found.error_code != ErrorCode::kNone) {
        co_return unexpected(broker_error(found.error_code, "transactional id " + id));
    }
    // Brokers report a start time even for a completed transaction.
    const bool is_open =
        found.transaction_state == "Ongoing" || found.transaction_state.starts_with("Prepare");
    const std::int64_t started_at_ms = is_open ? found.transaction_start_time_ms : kNoTimestamp.ms;
    TransactionDescription description{.id = id,
                                       .state = found.transaction_state,
                                       .producer_id = found.producer_id,
                                       .producer_epoch = found.producer_epoch,
                                       .timeout = milliseconds(found.transaction_timeout_ms),
                                       .started_at = Timestamp{started_at_ms}};
    for (const auto& topic : found.topics) {
        description.partitions[topic.topic].assign(topic.partitions.begin(),
                                                   topic.partitions.end());
    }
    co_return description;
}

// Open transactions, as reported by the partition leaders.

namespace {

using Places = std::map<NodeId, std::map<std::string, std::vector<std::int32_t>>>;

/// Returns all partitions that have a leader, grouped by leader.
port::Task<Result<Places>> places_to_ask(Cluster* cluster, std::optional<std::string> topic,
                                         Instant deadline) {
    std::vector<TopicInfoPtr> topics;
    if (topic) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr info,
                           co_await cluster->topic(*topic, false, deadline));
        topics.push_back(info);
    } else {
        DLOG_CO_TRY_ASSIGN(topics, co_await cluster->all_topics(deadline));
    }
    Places places;
    for (const TopicInfoPtr& info : topics) {
        for (std::size_t i = 0; i < info->partitions.size(); ++i) {
            const NodeId leader = info->partitions[i].leader;
            if (leader.value < 0) continue;
            places[leader][info->name].push_back(static_cast<std::int32_t>(i));
        }
    }
    co_return places;
}

/// Returns nothing if the producer has no open transaction.
template <class Producer>
std::optional<OpenTransaction> open_of(const std::string& topic, std::int32_t partition,
                                       const Producer& producer) {
    if (producer.current_txn_start_offset < 0) return std::nullopt;
    return OpenTransaction{.topic = topic,
                           .partition = partition,
                           .producer_id = producer.producer_id,
                           .producer_epoch = static_cast<std::int16_t>(producer.producer_epoch),
                           .coordinator_epoch = producer.coordinator_epoch,
                           .start = Offset{producer.current_txn_start_offset},
                           .last_written_at = Timestamp{producer.last_timestamp}};
}

Result<void> add_open(const protocol::DescribeProducersResponse& response,
                      std::vector<OpenTransaction>& open) {
    for (const auto& topic : response.topics) {
        for (const auto& partition : topic.partitions) {
            if (partition.error_code != ErrorCode::kNone) {
                return unexpected(broker_error(
                    partition.error_code, partition_text(topic.name, partition.partition_index)));
            }
            for (const auto& producer : partition.active_producers) {
                const auto one = open_of(topic.name, partition.partition_index, producer);
                if (one) open.push_back(*one);
            }
        }
    }
    return {};
}

}  // namespace

port::Task<Result<std::vector<OpenTransaction>>> open_transactions(Cluster& cluster,
                                                                   std::optional<std::string> topic,
                                                                   Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const Places places,
                       co_await places_to_ask(&cluster, std::move(topic), deadline));
    std::vector<OpenTransaction> open;
    for (const auto& [leader, topics] : places) {
        protocol::DescribeProducersRequest request;
        for (const auto& [name, partitions] : topics) {
            request.topics.push_back({.name = name, .partition_indexes = partitions});
        }
        DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster.connection_to(leader));
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(std::move(request), {.deadline = deadline}));
        DLOG_CO_TRY(add_open(answer.message, open));
    }
    std::ranges::sort(open, {}, [](const OpenTransaction& one) {
        return std::tuple(std::string_view(one.topic), one.partition, one.start);
    });
    co_return open;
}

port::Task<Result<std::vector<OpenTransaction>>> hanging_transactions(
    Cluster& cluster, std::optional<std::string> topic, Duration quiet_for, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(auto open, co_await open_transactions(cluster, std::move(topic), deadline));
    const std::int64_t written_before_ms = cluster.ports().clock.wall_now().ms - quiet_for.ms();
    std::erase_if(open, [&](const OpenTransaction& one) {
        return one.last_written_at.ms >= written_before_ms;
    });
    if (open.empty()) co_return open;

    std::set<std::int64_t> producers;
    for (const OpenTransaction& one : open) producers.insert(one.producer_id);
    DLOG_CO_TRY_ASSIGN(
        const auto known,
        co_await list_transactions(cluster, {.producer_ids = {producers.begin(), producers.end()}},
                                   deadline));
    // A transaction is not hanging in a partition that its coordinator lists for it.
    std::map<std::int64_t, TopicPartitions> expected;
    for (const TransactionSummary& one : known) {
        const auto description = co_await describe_transaction(cluster, one.id, deadline);
        const bool is_gone =
            !description && description.error().code == ErrorCode::kTransactionalIdNotFound;
        if (is_gone) continue;
        if (!description) co_return unexpected(description.error());
        expected[one.producer_id] = description->partitions;
    }
    std::erase_if(open, [&](const OpenTransaction& one) {
        const TopicPartitions& partitions = expected[one.producer_id];
        const auto found = partitions.find(one.topic);
        return found != partitions.end() &&
               std::ranges::find(found->second, one.partition) != found->second.end();
    });
    co_return open;
}

namespace {

port::Task<Result<void>> write_abort_marker(Cluster* cluster, const OpenTransaction* open,
                                            Instant deadline) {
    const std::string place = partition_text(open->topic, open->partition);
    DLOG_CO_TRY_ASSIGN(const TopicInfoPtr info,
                       co_await cluster->topic(open->topic, false, deadline));
    const auto index = static_cast<std::size_t>(open->partition);
    if (index >= info->partitions.size()) {
        co_return unexpected(broker_error(ErrorCode::kUnknownTopicOrPartition, place));
    }
    const NodeId leader = info->partitions[index].leader;
    if (leader.value < 0) {
        co_return unexpected(broker_error(ErrorCode::kLeaderNotAvailable, place));
    }
    protocol::WriteTxnMarkersRequest request;
    auto& marker = request.markers.emplace_back();
    marker.producer_id = open->producer_id;
    marker.producer_epoch = open->producer_epoch;
    marker.transaction_result = false;
    // If there is no marker yet, use 0: no coordinator's epoch is lower.
    marker.coordinator_epoch = std::max(open->coordinator_epoch, 0);
    marker.topics.push_back({.name = open->topic, .partition_indexes = {open->partition}});
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster->connection_to(leader));
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    for (const auto& answered : answer->markers) {
        for (const auto& topic : answered.topics) {
            for (const auto& partition : topic.partitions) {
                if (partition.error_code == ErrorCode::kNone) co_return Result<void>();
                co_return unexpected(broker_error(partition.error_code, place));
            }
        }
    }
    co_return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "WriteTxnMarkers"});
}

}  // namespace

port::Task<Result<void>> abort_transaction(Cluster& cluster, OpenTransaction open,
                                           Instant deadline) {
    const auto write = [&] { return write_abort_marker(&cluster, &open, deadline); };
    co_return co_await retry(cluster, deadline, write, open.topic);
}

port::Task<Result<void>> terminate_transaction(Cluster& cluster, std::string id, Instant deadline) {
    // If the id does not exist, the request below would create it.
    DLOG_CO_TRY_ASSIGN(const auto known, co_await describe_transaction(cluster, id, deadline));
    protocol::InitProducerIdRequest request;
    request.transactional_id = id;
    request.transaction_timeout_ms = wire_ms(known.timeout);
    const auto error_of = [](const protocol::InitProducerIdResponse& response) {
        return response.error_code;
    };
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await call_coordinator(cluster, id, request, {.deadline = deadline},
                                                     error_of, CoordinatorKind::kTransaction));
        if (answer->error_code == ErrorCode::kNone) co_return Result<void>();
        Error error = broker_error(answer->error_code, "transactional id " + id);
        // The coordinator returns kConcurrentTransactions until the open transaction is aborted.
        const bool goes_on = error.is_retriable() && co_await cluster.pause(backoff, deadline);
        if (!goes_on) co_return unexpected(std::move(error));
    }
}

}  // namespace dlog::client
