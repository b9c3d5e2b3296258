/// RescuePartitions: unclean leader elections that report the possible data loss, for `dlog cluster
/// recover`.
#include "protocol/messages/rescue_partitions.h"

#include <utility>

#include "control/unclean_recovery.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::RescuePartitionsResponse;

RescuePartitionsResponse::RescuedPartition answer_of(const control::RecoveryOutcome& outcome) {
    RescuePartitionsResponse::RescuedPartition answer;
    answer.topic = outcome.topic;
    answer.partition_index = outcome.partition;
    answer.error_code = outcome.rejection.code;
    if (answer.error_code != ErrorCode::kNone) answer.error_message = outcome.rejection.message;
    for (const NodeId node : outcome.replicas) answer.replicas.push_back(node.value);
    for (const NodeId node : outcome.silent) answer.silent.push_back(node.value);
    answer.survivor = outcome.survivor.value;
    answer.end = outcome.end.value;
    answer.may_lose = outcome.may_lose;
    answer.is_verified = outcome.is_verified;
    answer.open_transaction = outcome.open_transaction.value;
    return answer;
}

}  // namespace

port::Task<Response> handle_rescue_partitions(Request request) {
    const auto body = decode_request<protocol::RescuePartitionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    note_dry_run(request, body->is_dry_run);
    if (!may_use_cluster(request)) {
        co_return reject_all<RescuePartitionsResponse>(request,
                                                       ErrorCode::kClusterAuthorizationFailed);
    }
    control::RecoveryRequest wanted{.is_dry_run = body->is_dry_run, .includes_verified = true};
    if (body->partitions) {
        wanted.partitions.emplace();
        for (const auto& asked : *body->partitions) {
            wanted.partitions->push_back({.topic = asked.topic,
                                          .number = asked.partition_index,
                                          .end_least = Offset(asked.end_least)});
        }
    }
    const auto reply = co_await control::rescue_partitions(*request.core, std::move(wanted));
    RescuePartitionsResponse response;
    if (!reply) {
        response.error_code = reply.error().code;
        response.error_message = reply.error().message;
        co_return respond(request, response);
    }
    for (const control::RecoveryOutcome& outcome : *reply) {
        response.partitions.push_back(answer_of(outcome));
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
