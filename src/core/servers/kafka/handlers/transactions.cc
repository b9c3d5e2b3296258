/// AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
#include "coordination/runtime/transactions.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "base/system_topics.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/partition_of.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "kafka/handlers/transaction_errors.h"
#include "kafka/handlers/transaction_handlers.h"
#include "kafka/transactional_id.h"
#include "node/core.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"

namespace dlog::kafka {

namespace {

using protocol::AddPartitionsToTxnRequest;
using protocol::AddPartitionsToTxnResponse;
using protocol::ErrorCode;
using TopicResult = AddPartitionsToTxnResponse::AddPartitionsToTxnTopicResult;
namespace transaction = coordination::transaction;

/// The first version of each of the three APIs that can return PRODUCER_FENCED.
constexpr std::int16_t kFirstTxnVersionWithFenced = 2;
/// From this version on, AddPartitionsToTxn is an inter-broker API and can carry several
/// transactions.
constexpr std::int16_t kFirstAddPartitionsBatchVersion = 4;
/// From these versions on, clients expect an epoch bump at the end of each transaction (KIP-890).
constexpr std::int16_t kFirstRaisingAddVersion = 5;
constexpr std::int16_t kFirstRaisingEndVersion = 5;

/// One transaction of a request, independent of the request version.
struct RequestedTransaction {
    std::string transactional_id;
    transaction::Producer producer;
    bool verify_only = false;
    std::vector<AddPartitionsToTxnRequest::AddPartitionsToTxnTopic> topics;
};

std::vector<RequestedTransaction> transactions_of(AddPartitionsToTxnRequest& body,
                                                  std::int16_t version) {
    std::vector<RequestedTransaction> all;
    if (version < kFirstAddPartitionsBatchVersion) {
        all.push_back({.transactional_id = std::move(body.v3_and_below_transactional_id),
                       .producer = {.id = ProducerId(body.v3_and_below_producer_id),
                                    .epoch = ProducerEpoch(body.v3_and_below_producer_epoch)},
                       .topics = std::move(body.v3_and_below_topics)});
        return all;
    }
    for (auto& one : body.transactions) {
        all.push_back({.transactional_id = std::move(one.transactional_id),
                       .producer = {.id = ProducerId(one.producer_id),
                                    .epoch = ProducerEpoch(one.producer_epoch)},
                       .verify_only = one.verify_only,
                       .topics = std::move(one.topics)});
    }
    return all;
}

/// Returns kNone if the partition can be added, or else the error.
ErrorCode check_partition(const Request& request, const std::string& topic_name,
                          std::int32_t partition) {
    const node::MetadataSnapshot& view = *request.core->view;
    const node::TopicView* const topic = view.find(topic_name);
    if (request.version >= kFirstAddPartitionsBatchVersion) {
        const bool is_there = topic != nullptr && topic->has(partition);
        return is_there ? ErrorCode::kNone : ErrorCode::kUnknownTopicOrPartition;
    }
    if (topic != nullptr && topic->is_internal) return ErrorCode::kTopicAuthorizationFailed;
    const NamedTopic named = find_topic(request, view, topic_name);
    // Only backups and mirrors have a use for addresses, and not in transactions.
    if (named.topic != nullptr && named.topic != topic) return ErrorCode::kUnknownTopicOrPartition;
    return named.error_of(partition);
}

/// Fills `results` with an error code for each partition. Returns true if all are kNone.
bool check_partitions(const Request& request, const RequestedTransaction& asked,
                      std::vector<TopicResult>& results) {
    bool are_all_good = true;
    for (const auto& topic : asked.topics) {
        TopicResult& result = results.emplace_back();
        result.name = topic.name;
        for (const std::int32_t partition : topic.partitions) {
            const ErrorCode error = check_partition(request, topic.name, partition);
            are_all_good = are_all_good && error == ErrorCode::kNone;
            result.results_by_partition.push_back(
                {.partition_index = partition, .partition_error_code = error});
        }
    }
    return are_all_good;
}

/// Sets `error` on all partitions that have no error yet.
void fill_in(std::vector<TopicResult>& results, ErrorCode error) {
    for (TopicResult& topic : results) {
        for (auto& partition : topic.results_by_partition) {
            if (partition.partition_error_code != ErrorCode::kNone) continue;
            partition.partition_error_code = error;
        }
    }
}

/// `check_partitions` must have accepted the request in the same metadata snapshot.
transaction::Partitions transaction_partitions(const node::MetadataSnapshot& view,
                                               const RequestedTransaction& asked) {
    transaction::Partitions partitions;
    for (const auto& topic : asked.topics) {
        if (topic.partitions.empty()) continue;
        const node::TopicView* const known = view.find(topic.name);
        DLOG_ASSERT(known != nullptr, topic.name);
        partitions[{topic.name, known->topic->id}].insert(topic.partitions.begin(),
                                                          topic.partitions.end());
    }
    return partitions;
}

port::Task<ErrorCode> verify(node::Core* core, const RequestedTransaction* asked,
                             std::vector<TopicResult>* results) {
    const transaction::Partitions partitions = transaction_partitions(*core->view, *asked);
    const coordinators::TransactionResult answer = co_await coordinators::call_transaction(
        core, asked->transactional_id,
        transaction::Verify{.transactional_id = asked->transactional_id,
                            .producer = asked->producer,
                            .partitions = partitions});
    if (!answer) co_return answer.error();
    const auto& verified = std::get<transaction::Verified>(answer->message);
    for (TopicResult& topic : *results) {
        const auto missing = verified.missing.lower_bound({topic.name});
        if (missing == verified.missing.end() || missing->first.name != topic.name) continue;
        for (auto& partition : topic.results_by_partition) {
            if (!missing->second.contains(partition.partition_index)) continue;
            partition.partition_error_code = ErrorCode::kTransactionAbortable;
        }
    }
    co_return verified.error;
}

port::Task<ErrorCode> add(node::Core* core, const RequestedTransaction* asked,
                          std::int16_t client_version) {
    const transaction::Partitions partitions = transaction_partitions(*core->view, *asked);
    const coordinators::TransactionResult answer = co_await coordinators::call_transaction(
        core, asked->transactional_id,
        transaction::Add{.transactional_id = asked->transactional_id,
                         .producer = asked->producer,
                         .partitions = partitions,
                         .client_version = client_version});
    if (!answer) co_return answer.error();
    co_return std::get<transaction::Outcome>(answer->message).error;
}

port::Task<std::vector<TopicResult>> add_to_transaction(const Request* request,
                                                        const RequestedTransaction* asked) {
    std::vector<TopicResult> results;
    const bool is_client = request->version < kFirstAddPartitionsBatchVersion;
    if (is_client && !may_use_transactional_id(*request, asked->transactional_id)) {
        for (const auto& topic : asked->topics) {
            TopicResult& result = results.emplace_back();
            result.name = topic.name;
            for (const std::int32_t partition : topic.partitions) {
                result.results_by_partition.push_back({.partition_index = partition});
            }
        }
        fill_in(results, ErrorCode::kTransactionalIdAuthorizationFailed);
        co_return results;
    }
    if (!check_partitions(*request, *asked, results)) {
        fill_in(results, ErrorCode::kOperationNotAttempted);
        co_return results;
    }
    const bool is_raising = request->version >= kFirstRaisingAddVersion;
    const ErrorCode error =
        asked->verify_only
            ? co_await verify(request->core, asked, &results)
            : co_await add(request->core, asked, is_raising ? transaction::kEpochBumpVersion : 0);
    fill_in(results, compatible_error(error, request->version >= kFirstTxnVersionWithFenced));
    co_return results;
}

}  // namespace

port::Task<Response> handle_add_partitions_to_txn(Request request) {
    auto body = decode_request<AddPartitionsToTxnRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const bool is_batch = request.version >= kFirstAddPartitionsBatchVersion;
    if (is_batch && !may_use_cluster(request)) {
        co_return reject_all<AddPartitionsToTxnResponse>(request,
                                                         ErrorCode::kClusterAuthorizationFailed);
    }
    AddPartitionsToTxnResponse response;
    const std::vector<RequestedTransaction> all = transactions_of(*body, request.version);
    for (const RequestedTransaction& asked : all) {
        std::vector<TopicResult> results = co_await add_to_transaction(&request, &asked);
        if (is_batch) {
            response.results_by_transaction.push_back(
                {.transactional_id = asked.transactional_id, .topic_results = std::move(results)});
        } else {
            response.results_by_topic_v3_and_below = std::move(results);
        }
    }
    co_return respond(request, response);
}

port::Task<Response> handle_add_offsets_to_txn(Request request) {
    const auto body = decode_request<protocol::AddOffsetsToTxnRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    using ResponseType = protocol::AddOffsetsToTxnResponse;
    if (!may_use_transactional_id(request, body->transactional_id)) {
        co_return reject_all<ResponseType>(request, ErrorCode::kTransactionalIdAuthorizationFailed);
    }
    if (!may_use_group(request, body->group_id)) {
        co_return reject_all<ResponseType>(request, ErrorCode::kGroupAuthorizationFailed);
    }
    node::Core& core = *request.core;
    const ErrorCode served = co_await coordinators::ensure_offsets_topic(core);
    const node::TopicView* const topic = core.view->find(kOffsetsTopicName);
    if (served != ErrorCode::kNone || topic == nullptr) {
        co_return reject_all<ResponseType>(request, ErrorCode::kCoordinatorNotAvailable);
    }
    const transaction::Partitions partitions{
        {{std::string(kOffsetsTopicName), topic->topic->id},
         {coordinators::partition_of(body->group_id, topic->partition_count())}}};
    const coordinators::TransactionResult answer = co_await coordinators::call_transaction(
        &core, body->transactional_id,
        transaction::Add{.transactional_id = body->transactional_id,
                         .producer = {.id = ProducerId(body->producer_id),
                                      .epoch = ProducerEpoch(body->producer_epoch)},
                         .partitions = partitions});
    const ErrorCode error =
        answer ? std::get<transaction::Outcome>(answer->message).error : answer.error();
    co_return reject_all<ResponseType>(
        request, compatible_error(error, request.version >= kFirstTxnVersionWithFenced));
}

port::Task<Response> handle_end_txn(Request request) {
    const auto body = decode_request<protocol::EndTxnRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::EndTxnResponse response;
    if (!may_use_transactional_id(request, body->transactional_id)) {
        response.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
        co_return respond(request, response);
    }
    const bool is_raising = request.version >= kFirstRaisingEndVersion;
    const coordinators::TransactionResult answer = co_await coordinators::call_transaction(
        request.core, body->transactional_id,
        transaction::End{
            .transactional_id = body->transactional_id,
            .producer = {.id = ProducerId(body->producer_id),
                         .epoch = ProducerEpoch(body->producer_epoch)},
            .is_commit = body->committed,
            .client_version = is_raising ? transaction::kEpochBumpVersion : std::int16_t{0}});
    if (answer) {
        const auto& outcome = std::get<transaction::Outcome>(answer->message);
        response.error_code = outcome.error;
        response.producer_id = outcome.producer.id.value;
        response.producer_epoch = outcome.producer.epoch.value;
    } else {
        response.error_code = answer.error();
    }
    response.error_code =
        compatible_error(response.error_code, request.version >= kFirstTxnVersionWithFenced);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
