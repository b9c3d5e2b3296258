/// DescribeTransactions, ListTransactions and WriteTxnMarkers (KIP-664).
#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

#include "coordination/runtime/marker_writer.h"
#include "coordination/runtime/transactions.h"
#include "kafka/authorization.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/respond.h"
#include "kafka/handlers/transaction_handlers.h"
#include "kafka/transactional_id.h"
#include "node/core.h"
#include "port/spawn.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/list_transactions.h"
#include "protocol/messages/write_txn_markers.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;
namespace transaction = coordination::transaction;

/// How long markers may take to be committed: Kafka's request.timeout.ms.
constexpr Duration kMarkerWaitTimeout = seconds(30);

void deny_markers(WriteTxnMarkersResponse& response) {
    for (auto& marker : response.markers) {
        for (auto& topic : marker.topics) {
            for (auto& partition : topic.partitions) {
                partition.error_code = ErrorCode::kClusterAuthorizationFailed;
            }
        }
    }
}

}  // namespace

port::Task<Response> handle_describe_transactions(Request request) {
    using Described = protocol::DescribeTransactionsResponse::TransactionState;
    auto body = decode_request<protocol::DescribeTransactionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->transactional_ids, std::identity());
    protocol::DescribeTransactionsResponse response;
    for (const std::string& id : body->transactional_ids) {
        Described told;
        told.transactional_id = id;
        if (!may_use_transactional_id(request, id)) {
            told.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
            response.transaction_states.push_back(std::move(told));
            continue;
        }
        coordinators::TransactionResult answer = co_await coordinators::call_transaction(
            request.core, id, transaction::Describe{.transactional_id = id});
        if (answer) {
            told = std::get<Described>(std::move(answer->message));
            // Topics that the client may not describe are left out.
            std::erase_if(told.topics, [&](const auto& topic) {
                return !is_topic_listed(request, topic.topic);
            });
        } else {
            told.error_code = answer.error();
        }
        response.transaction_states.push_back(std::move(told));
    }
    co_return respond(request, response);
}

port::Task<Response> handle_list_transactions(Request request) {
    using Listed = protocol::ListTransactionsResponse;
    node::Core& home = *request.core;
    const auto body = decode_request<protocol::ListTransactionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    Listed response;
    for (const std::string& name : body->state_filters) {
        if (!transaction::state_of(name)) response.unknown_state_filters.push_back(name);
    }
    for (node::Core* const owner : home.shared.cores) {
        co_await port::hop(home.ports.spawn, owner->id());
        auto& transactions = owner->part<coordinators::Transactions>();
        for (const PartitionId partition : transactions.partitions()) {
            coordinators::TransactionResult answer =
                co_await transactions.ask(partition, transaction::List{.request = *body});
            const ErrorCode error =
                answer ? std::get<Listed>(answer->message).error_code : answer.error();
            if (error != ErrorCode::kNone) {
                response.error_code = error;
                continue;
            }
            auto& some = std::get<Listed>(answer->message).transaction_states;
            std::ranges::copy_if(
                some, std::back_inserter(response.transaction_states), [&](const auto& one) {
                    return is_transactional_id_listed(request, one.transactional_id);
                });
        }
        co_await port::hop(owner->ports.spawn, home.id());
    }
    // As in Kafka, the result is either complete or an error.
    if (response.error_code != ErrorCode::kNone) response.transaction_states.clear();
    co_return respond(request, response);
}

namespace {

/// The markers for the request's existing partitions, with pointers to their error codes.
struct MarkerWork {
    std::vector<coordinators::PlacedMarker> markers;
    std::vector<ErrorCode*> errors;
};

MarkerWork plan_markers(const node::MetadataSnapshot& view, const WriteTxnMarkersRequest& body,
                        WriteTxnMarkersResponse& response) {
    MarkerWork work;
    // `work.errors` points into these vectors, so each gets its final size before any pointer is
    // taken.
    response.markers.resize(body.markers.size());
    for (std::size_t i = 0; i < body.markers.size(); ++i) {
        const auto& asked = body.markers[i];
        response.markers[i].producer_id = asked.producer_id;
        response.markers[i].topics.resize(asked.topics.size());
        for (std::size_t k = 0; k < asked.topics.size(); ++k) {
            auto& answer = response.markers[i].topics[k];
            answer.name = asked.topics[k].name;
            const node::TopicView* const topic = view.find(answer.name);
            for (const std::int32_t partition : asked.topics[k].partition_indexes) {
                answer.partitions.push_back({.partition_index = partition,
                                             .error_code = ErrorCode::kUnknownTopicOrPartition});
            }
            for (auto& partition : answer.partitions) {
                if (topic == nullptr || !topic->has(partition.partition_index)) continue;
                work.errors.push_back(&partition.error_code);
                work.markers.push_back(
                    {.topic = topic->topic->id,
                     .partition = PartitionId(partition.partition_index),
                     .marker = {.producer_id = ProducerId(asked.producer_id),
                                .producer_epoch = ProducerEpoch(asked.producer_epoch),
                                .coordinator_epoch = asked.coordinator_epoch,
                                .is_commit = asked.transaction_result},
                     .version = asked.transaction_version});
            }
        }
    }
    return work;
}

}  // namespace

port::Task<Response> handle_write_txn_markers(Request request) {
    const auto body = decode_request<WriteTxnMarkersRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    WriteTxnMarkersResponse response;
    // As in Kafka, the inter-broker privilege ClusterAction is also enough.
    const bool is_broker = may(request, access::Operation::kClusterAction,
                               access::ResourceType::kCluster, access::kClusterName);
    if (!is_broker && !may_use_cluster(request)) {
        // The response has no top-level error code.
        (void)plan_markers(*request.core->view, *body, response);
        deny_markers(response);
        co_return respond(request, response);
    }
    MarkerWork work = plan_markers(*request.core->view, *body, response);
    const auto errors =
        co_await coordinators::write_markers(request.core, std::move(work.markers),
                                             request.core->ports.clock.now() + kMarkerWaitTimeout);
    for (std::size_t i = 0; i < errors.size(); ++i) *work.errors[i] = errors[i];
    co_return respond(request, response);
}

}  // namespace dlog::kafka
