/// ForgetKeys: destroys the keys by which the values of record keys are encrypted.
#include "protocol/messages/forget_keys.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sorted.h"
#include "control/remote_append.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/authorization.h"
#include "keyrings/keyrings.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "protocol/forget_limits.h"
#include "record/builder.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ForgetKeysRequest;
using protocol::ForgetKeysResponse;

/// The reason in words why the request cannot be done; empty if it can.
std::string fault_of(const node::TopicView& topic, const ForgetKeysRequest& asked) {
    if (!topic.config.encrypts_values) {
        return "The topic's values are not encrypted: that takes encryption=per-key when it is "
               "made.";
    }
    // The source would go on to encrypt with a key that is destroyed here.
    if (topic.config.is_copy) {
        return "The topic is a copy: forget the keys at its source, and the mirror forgets them "
               "here.";
    }
    std::size_t size = 0;
    for (const auto& one : asked.keys) size += one.key.size();
    // The deletions of all keys of a request are one batch.
    const std::size_t count = asked.keys.size();
    if (count == 0 || count > protocol::kForgetKeysMost || size > protocol::kForgetBytesMost) {
        return "A request names 1 to " + std::to_string(protocol::kForgetKeysMost) + " keys, of " +
               std::to_string(protocol::kForgetBytesMost) + " bytes together at most.";
    }
    return {};
}

/// A record without a value for each key, so that readers who keep the newest value of each hear of
/// it, and compaction removes what nobody can read any more.
port::Task<ErrorCode> write_deletions(node::Core* core, const node::TopicView* topic,
                                      std::vector<std::string> keys, Instant deadline) {
    record::BatchBuilder builder({});
    const Timestamp now = core->ports.clock.wall_now();
    for (const std::string& key : keys) builder.append(now, as_bytes(key), std::nullopt);
    const auto batch = builder.build();
    if (!batch) co_return ErrorCode::kUnknownServerError;
    // A client may have chosen any partition for a key.
    for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
        const ErrorCode code = co_await control::append_anywhere(
            core, topic->topic->id, PartitionId(i), Buffer::copy_of(batch->view()), deadline);
        if (code != ErrorCode::kNone) co_return code;
    }
    co_return ErrorCode::kNone;
}

port::Task<ForgetKeysResponse> forget(node::Core* core, const node::TopicView* topic,
                                      std::vector<std::string> keys, Instant deadline) {
    keyrings::ForgetReply reply =
        co_await node::on(core, &core->other(node::kControllerCore), [&](node::Core& home) {
            return home.part<keyrings::Keyrings>().store().forget(topic->topic->id, keys, deadline);
        });
    ForgetKeysResponse response;
    response.error_code = reply.code;
    if (!reply.message.empty()) response.error_message = std::move(reply.message);
    for (const NodeId node : reply.pending) response.pending_nodes.push_back(node.value);
    if (reply.code != ErrorCode::kNone || !topic->config.cleanup_compact) co_return response;
    response.error_code = co_await write_deletions(core, topic, std::move(keys), deadline);
    if (response.error_code != ErrorCode::kNone) {
        response.error_message =
            "The values are forgotten, but not every partition took the record that deletes the "
            "key.";
    }
    co_return response;
}

}  // namespace

port::Task<Response> handle_forget_keys(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ForgetKeysRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const node::ViewPtr view = core.view;
    ForgetKeysResponse response;
    const NamedTopic named = find_topic(request, *view, body->topic);
    response.error_code = named.error;
    if (named.topic == nullptr) co_return respond(request, response);
    if (std::string fault = fault_of(*named.topic, *body); !fault.empty()) {
        response.error_code = ErrorCode::kInvalidRequest;
        response.error_message = std::move(fault);
        co_return respond(request, response);
    }
    std::vector<std::string> keys;
    for (const auto& one : body->keys) keys.emplace_back(as_text(one.key));
    // To forget a key twice costs memory for nothing.
    sort_without_repeats(keys);
    const Duration patience =
        std::min(milliseconds(std::max(body->timeout_ms, 0)), kRequestTimeoutMax);
    response =
        co_await forget(&core, named.topic, std::move(keys), core.ports.clock.now() + patience);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
