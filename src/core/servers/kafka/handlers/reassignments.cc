/// AlterPartitionReassignments and ListPartitionReassignments: moving replicas between nodes
/// (KIP-455).
#include <optional>
#include <utility>
#include <vector>

#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/reassignment.h"
#include "node/core.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/list_partition_reassignments.h"

namespace dlog::kafka {

namespace {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::ErrorCode;

std::vector<std::int32_t> numbers_of(const std::vector<NodeId>& nodes) {
    std::vector<std::int32_t> numbers;
    for (const NodeId node : nodes) numbers.push_back(node.value);
    return numbers;
}

metadata::Reassignment reassignment_of(
    const std::string& topic,
    const AlterPartitionReassignmentsRequest::ReassignablePartition& asked) {
    metadata::Reassignment one{.topic = topic, .partition = asked.partition_index};
    if (!asked.replicas) return one;
    one.replicas.emplace();
    for (const std::int32_t node : *asked.replicas) one.replicas->emplace_back(node);
    return one;
}

}  // namespace

port::Task<Response> handle_alter_partition_reassignments(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<AlterPartitionReassignmentsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::AlterPartitionReassignmentsResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    metadata::AlterPartitionReassignments wanted{.allow_replication_factor_change =
                                                     body->allow_replication_factor_change};
    protocol::AlterPartitionReassignmentsResponse response;
    response.allow_replication_factor_change = body->allow_replication_factor_change;
    for (auto& topic : body->topics) {
        auto& answer = response.responses.emplace_back();
        for (const auto& partition : topic.partitions) {
            wanted.partitions.push_back(reassignment_of(topic.name, partition));
            answer.partitions.push_back({.partition_index = partition.partition_index});
        }
        answer.name = std::move(topic.name);
    }
    const auto rejections = co_await control::change(core, std::move(wanted));
    std::size_t next = 0;
    for (auto& topic : response.responses) {
        for (auto& partition : topic.partitions) {
            const metadata::Rejection& rejection = rejections.at(next++);
            partition.error_code = rejection.code;
            if (rejection.code != ErrorCode::kNone) partition.error_message = rejection.message;
        }
    }
    co_return respond(request, response);
}

port::Task<Response> handle_list_partition_reassignments(Request request) {
    const node::Core& core = *request.core;
    auto body = decode_request<protocol::ListPartitionReassignmentsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::ListPartitionReassignmentsResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    std::optional<std::vector<metadata::ListedTopic>> asked;
    if (body->topics) {
        asked.emplace();
        for (auto& topic : *body->topics) {
            asked->push_back(
                {.name = std::move(topic.name), .partitions = std::move(topic.partition_indexes)});
        }
    }
    protocol::ListPartitionReassignmentsResponse response;
    for (const auto& move : metadata::list_reassignments(core.view->state(), asked)) {
        if (response.topics.empty() || response.topics.back().name != move.topic) {
            response.topics.emplace_back().name = move.topic;
        }
        response.topics.back().partitions.push_back(
            {.partition_index = move.partition,
             .replicas = numbers_of(move.replicas),
             .adding_replicas = numbers_of(move.adding),
             .removing_replicas = numbers_of(move.removing)});
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
