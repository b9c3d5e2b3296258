#include "control/batch_calls.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "base/assert.h"
#include "control/caller_fields.h"
#include "control/messages/batch_calls.h"
#include "node/core.h"
#include "port/run_all.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/peers/links.h"

namespace dlog::control {

namespace {

/// An internal append gives up after a second, so this only limits the wait for a stalled node.
constexpr Duration kBatchesCallTimeout = seconds(3);

Buffer encode_batches_call(std::span<const node::InternalAppend> appends) {
    const node::InternalAppend& first = appends.front();
    BatchesCall call;
    put_caller(call, first.caller);
    call.client_id = first.client_id;
    call.transactional_id = first.transactional_id;
    for (const node::InternalAppend& one : appends) {
        DLOG_ASSERT(&one.caller == &first.caller && one.transactional_id == first.transactional_id);
        call.batches.push_back({.topic_id = one.topic,
                                .partition = one.partition,
                                .above = one.above.value,
                                .batch = one.batch.view(),
                                .definition_version = one.definition.version,
                                .change_id = one.definition.change});
    }
    return replicas::encode_body(std::move(call));
}

node::InternalAppended failed_batches_call(NodeId node, peers::CallError error) {
    using enum peers::CallError;
    if (error == kTooLarge) return {.error = protocol::ErrorCode::kRecordListTooLarge};
    return {.error = protocol::ErrorCode::kNetworkException,
            .message = "node " + std::to_string(node.value) + " does not respond",
            .may_be_written = error == kLost || error == kTimedOut || error == kStopping};
}

port::Task<void> append_called_batch(node::Core* core, LocalAppend append,
                                     node::InternalAppend wanted,
                                     BatchesReply::BatchResult* result) {
    node::InternalAppended done = co_await append(core, &wanted);
    *result = {.is_declined = done.is_declined,
               .error_code = done.error,
               .error_message = std::move(done.message),
               .may_be_written = done.may_be_written,
               .first_offset = done.first.value,
               .leader_epoch = done.epoch.value,
               .time = done.time.value,
               .log_append_time_ms = done.log_append_time.ms};
}

}  // namespace

port::Task<std::vector<node::InternalAppended>> append_on_node(
    node::Core* home, NodeId node, std::span<const node::InternalAppend> appends) {
    DLOG_ASSERT(!appends.empty() && node != home->config.node_id);
    const auto fail_all = [&](peers::CallError error) {
        return std::vector(appends.size(), failed_batches_call(node, error));
    };
    if (home->stopping.is_raised()) co_return fail_all(peers::CallError::kUnreachable);
    const port::Gate::Hold hold = home->work.enter();
    peers::Links& links = home->shared.cluster->at(home->id()).links();
    const auto body =
        co_await links.call(node, replicas::kBatchesCall, encode_batches_call(appends),
                            home->ports.clock.now() + kBatchesCallTimeout);
    if (!body) co_return fail_all(body.error());
    auto reply = replicas::decode_body<BatchesReply>(body->view());
    const auto has_time = [](const auto& result) { return is_hybrid_time(result.time); };
    if (!reply || reply->results.size() != appends.size() ||
        !std::ranges::all_of(reply->results, has_time)) {
        co_return fail_all(peers::CallError::kLost);
    }
    std::vector<node::InternalAppended> results;
    for (BatchesReply::BatchResult& result : reply->results) {
        results.push_back({.is_declined = result.is_declined,
                           .error = result.error_code,
                           .message = std::move(result.error_message),
                           .may_be_written = result.may_be_written,
                           .first = Offset(result.first_offset),
                           .epoch = LeaderEpoch(result.leader_epoch),
                           .time = HybridTime(result.time),
                           .log_append_time = Timestamp{result.log_append_time_ms}});
    }
    co_return results;
}

port::Task<std::optional<Buffer>> serve_batches_call(node::Core* core, Buffer request,
                                                     LocalAppend append) {
    auto call = replicas::decode_body<BatchesCall>(request.view());
    auto principal = call ? access::parse_principal(call->principal) : std::nullopt;
    const auto is_valid = [](const auto& one) {
        return one.partition >= 0 && is_hybrid_time(one.above) && !one.batch.empty();
    };
    if (!principal || !std::ranges::all_of(call->batches, is_valid)) co_return std::nullopt;
    if (core->stopping.is_raised()) co_return std::nullopt;
    const access::Caller caller = take_caller(*call, *std::move(principal));
    BatchesReply reply;
    reply.results.resize(call->batches.size());
    std::vector<port::Task<void>> appends;
    for (std::size_t i = 0; i < call->batches.size(); ++i) {
        const BatchesCall::CalledBatch& one = call->batches[i];
        node::InternalAppend wanted{.caller = caller,
                                    .client_id = call->client_id,
                                    .topic = one.topic_id,
                                    .partition = one.partition,
                                    .batch = Buffer::copy_of(one.batch),
                                    .transactional_id = call->transactional_id,
                                    .above = HybridTime(one.above),
                                    .definition = {one.definition_version, one.change_id}};
        appends.push_back(append_called_batch(core, append, std::move(wanted), &reply.results[i]));
    }
    co_await port::run_all(&core->ports.spawn, std::move(appends));
    co_return replicas::encode_body(std::move(reply));
}

}  // namespace dlog::control
