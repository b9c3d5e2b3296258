#include "coordination/runtime/transaction_calls.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "coordination/runtime/messages/transaction_calls.h"
#include "coordination/runtime/transactions.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::coordinators {

using port::Task;
using protocol::ErrorCode;
using replicas::decode_body;
using replicas::encode_body;
namespace transaction = coordination::transaction;

namespace {

/// The upper limit on the wait time that an RPC may request.
constexpr Duration kWaitMax = seconds(60);

peers::Links& links_of(node::Core* core) {
    return core->shared.cluster->at(core->id()).links();
}

Task<std::optional<Buffer>> serve_stage_call(node::Core* core, runtime::StageCall call) {
    if (!is_hybrid_time(call.batches_until)) co_return std::nullopt;
    transaction::End end{
        .transactional_id = call.transactional_id,
        .producer = {ProducerId(call.producer_id), ProducerEpoch(call.producer_epoch)},
        .is_commit = true,
        .client_version = transaction::kEpochBumpVersion,
        .only_stages = true};
    if (call.batches_until != 0) end.batches_until = HybridTime(call.batches_until);
    const TransactionResult result = co_await call_transaction(core, call.transactional_id, end);
    const transaction::Outcome outcome = result ? std::get<transaction::Outcome>(result->message)
                                                : transaction::Outcome{result.error()};
    runtime::StageReply reply;
    reply.error_code = outcome.error;
    reply.commit_time = outcome.commit_time.value;
    co_return encode_body(reply);
}

}  // namespace

Task<std::vector<std::optional<NodeId>>> find_leaders(node::Core* core,
                                                      std::vector<LogPlace> places) {
    std::vector<std::optional<NodeId>> leaders(places.size(), core->config.node_id);
    if (core->shared.cluster == nullptr) co_return leaders;
    co_await node::on(core, &core->other(node::kControllerCore), [&](node::Core& there) {
        const replicas::Leaders& known = there.shared.cluster->leaders();
        for (std::size_t i = 0; i < places.size(); ++i) {
            const replicas::Lead* const lead =
                known.find({.topic = places[i].topic, .partition = places[i].partition});
            leaders[i] = lead == nullptr ? std::nullopt : std::optional(lead->leader);
        }
    });
    co_return leaders;
}

Task<std::vector<ErrorCode>> send_markers_call(node::Core* core, NodeId node,
                                               std::vector<PlacedMarker> markers,
                                               Instant deadline) {
    runtime::MarkersCall call;
    call.wait_ms = static_cast<std::int32_t>((deadline - core->ports.clock.now()).ms());
    for (const PlacedMarker& one : markers) {
        call.markers.push_back({.topic_id = one.topic,
                                .partition = one.partition.value,
                                .producer_id = one.marker.producer_id.value,
                                .producer_epoch = one.marker.producer_epoch.value,
                                .coordinator_epoch = one.marker.coordinator_epoch,
                                .is_commit = one.marker.is_commit,
                                .transaction_version = one.version,
                                .commit_time = one.marker.commit_time.value});
    }
    std::vector<ErrorCode> errors(markers.size(), ErrorCode::kNetworkException);
    const auto reply = co_await links_of(core).call(node, replicas::kMarkersCall,
                                                    encode_body(std::move(call)), deadline);
    const auto answer = reply ? decode_body<runtime::MarkersReply>(reply->view())
                              : std::optional<runtime::MarkersReply>();
    if (!answer || answer->error_codes.size() != errors.size()) co_return errors;
    std::ranges::transform(answer->error_codes, errors.begin(),
                           [](std::int16_t code) { return static_cast<ErrorCode>(code); });
    co_return errors;
}

Task<ErrorCode> send_join_call(node::Core* core, NodeId node, JoinRequest request,
                               Instant deadline) {
    runtime::JoinCall call;
    call.transactional_id = std::move(request.transactional_id);
    call.producer_id = request.producer.id.value;
    call.producer_epoch = request.producer.epoch.value;
    call.topic = std::move(request.topic.name);
    call.topic_id = request.topic.id;
    call.partition = request.partition.value;
    call.may_add = request.may_add;
    const auto reply = co_await links_of(core).call(node, replicas::kJoinCall,
                                                    encode_body(std::move(call)), deadline);
    if (!reply) co_return ErrorCode::kNetworkException;
    const auto answer = decode_body<runtime::JoinReply>(reply->view());
    co_return answer ? answer->error_code : ErrorCode::kUnknownServerError;
}

Task<transaction::Outcome> send_stage_call(node::Core* core, NodeId node, transaction::End end,
                                           Instant deadline) {
    runtime::StageCall call;
    call.transactional_id = end.transactional_id;
    call.producer_id = end.producer.id.value;
    call.producer_epoch = end.producer.epoch.value;
    call.batches_until = end.batches_until.value_or(HybridTime{}).value;
    const auto body = co_await links_of(core).call(node, replicas::kJoinCall,
                                                   encode_body(std::move(call)), deadline);
    if (!body) co_return transaction::Outcome{ErrorCode::kNetworkException};
    const auto reply = decode_body<runtime::StageReply>(body->view());
    if (!reply || !is_hybrid_time(reply->commit_time)) {
        co_return transaction::Outcome{ErrorCode::kUnknownServerError};
    }
    co_return transaction::Outcome{.error = reply->error_code,
                                   .commit_time = HybridTime(reply->commit_time)};
}

// RPC handlers. Requests can arrive during startup, while the metadata snapshot is still null.

Task<std::optional<Buffer>> answer_join_call(node::Core& core, Buffer question) {
    if (core.view == nullptr) co_return std::nullopt;
    auto call = decode_body<runtime::JoinCall>(question.view());
    if (!call) {
        auto stage = decode_body<runtime::StageCall>(question.view());
        if (!stage) co_return std::nullopt;
        co_return co_await serve_stage_call(&core, *std::move(stage));
    }
    runtime::JoinReply answer;
    answer.error_code =
        co_await join_here(&core, {.transactional_id = std::move(call->transactional_id),
                                   .producer = {.id = ProducerId(call->producer_id),
                                                .epoch = ProducerEpoch(call->producer_epoch)},
                                   .topic = {std::move(call->topic), call->topic_id},
                                   .partition = PartitionId(call->partition),
                                   .may_add = call->may_add});
    co_return encode_body(answer);
}

Task<std::optional<Buffer>> answer_markers_call(node::Core& core, Buffer question) {
    const auto call = decode_body<runtime::MarkersCall>(question.view());
    if (!call || core.view == nullptr) co_return std::nullopt;
    std::vector<PlacedMarker> markers;
    for (const auto& one : call->markers) {
        if (one.partition < 0 || !is_hybrid_time(one.commit_time)) co_return std::nullopt;
        markers.push_back({.topic = one.topic_id,
                           .partition = PartitionId(one.partition),
                           .marker = {.producer_id = ProducerId(one.producer_id),
                                      .producer_epoch = ProducerEpoch(one.producer_epoch),
                                      .coordinator_epoch = one.coordinator_epoch,
                                      .is_commit = one.is_commit,
                                      .commit_time = HybridTime(one.commit_time)},
                           .version = one.transaction_version});
    }
    const Duration wait = std::clamp(milliseconds(call->wait_ms), Duration{}, kWaitMax);
    const auto errors =
        co_await write_markers(&core, std::move(markers), core.ports.clock.now() + wait);
    runtime::MarkersReply answer;
    for (const ErrorCode error : errors) {
        answer.error_codes.push_back(static_cast<std::int16_t>(error));
    }
    co_return encode_body(std::move(answer));
}

}  // namespace dlog::coordinators
