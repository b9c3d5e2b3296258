/// AppendLeaves: adds Merkle leaf hashes to a mirrored or restored partition with
/// `verification=true`. They stand in for records that the source had already deleted.
#include "protocol/messages/append_leaves.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "kafka/authorization.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "proofs/node/handlers.h"
#include "proofs/node/ledger/ledgers.h"

namespace dlog::kafka {

namespace {

using protocol::AppendLeavesRequest;
using protocol::AppendLeavesResponse;
using protocol::ErrorCode;

AppendLeavesResponse rejection(ErrorCode code, std::string message) {
    AppendLeavesResponse response;
    response.error_code = code;
    if (!message.empty()) response.error_message = std::move(message);
    return response;
}

/// Requires the same privileges as AppendCopy.
ErrorCode check_leaves_request(const Request& request, const NamedTopic& named,
                               const AppendLeavesRequest& asked) {
    if (const ErrorCode code = named.error_of(asked.partition); code != ErrorCode::kNone)
        return code;
    if (!may(request, access::Operation::kAlter, access::ResourceType::kTopic,
             named.topic->topic->name)) {
        return ErrorCode::kTopicAuthorizationFailed;
    }
    if (named.topic->is_internal) return ErrorCode::kInvalidTopicException;
    const std::string_view source = metadata::mirror_source_of(named.topic->topic->configs);
    return source.empty() || source != asked.source ? ErrorCode::kPolicyViolation
                                                    : ErrorCode::kNone;
}

/// Runs on the partition's core. The response points into `head`.
port::Task<AppendLeavesResponse> append_to_ledger(node::Core& owner, TopicId topic,
                                                  const AppendLeavesRequest* asked,
                                                  merkle::TreeHead* head) {
    const PartitionId partition(asked->partition);
    const Instant deadline =
        owner.ports.clock.now() +
        std::min(milliseconds(std::max(asked->timeout_ms, 0)), kRequestTimeoutMax);
    const auto log = co_await find_latest(owner, topic, partition);
    if (!log) co_return rejection(log.error(), "");
    const ledger::LedgerPtr ledger = owner.part<ledger::Ledgers>().find(topic, partition);
    if (ledger == nullptr) co_return rejection(ErrorCode::kNotLeaderOrFollower, "");
    if (asked->leaves.size() > leaves::DeletedLeaves::kBytesMax) {
        co_return rejection(ErrorCode::kMessageTooLarge,
                            "The Merkle leaves in the request exceed 4 MiB.");
    }
    auto offered = leaves::DeletedLeaves::parse(Buffer::copy_of(asked->leaves));
    if (!offered) {
        co_return rejection(ErrorCode::kInvalidRequest,
                            "The Merkle leaves are corrupt: " + offered.error() + ".");
    }
    ledger->offer(*std::move(offered));
    const Offset end = (*log)->high_watermark();
    auto done = co_await ledger->reach_or_await(end, deadline);
    *head = ledger->head();
    if (done && asked->waits_for_replicas && std::cmp_greater_equal(head->size, end.value)) {
        done = co_await ledger->keep_on_majority(*head, deadline);
    }
    if (!done) co_return rejection(ErrorCode::kRequestTimedOut, done.error());
    AppendLeavesResponse response;
    response.end = end.value;
    response.size = static_cast<std::int64_t>(head->size);
    response.root = ByteView(head->root);
    co_return response;
}

}  // namespace

port::Task<Response> handle_append_leaves(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<AppendLeavesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const NamedTopic named = find_topic(request, *core.view, body->topic);
    AppendLeavesResponse response = rejection(check_leaves_request(request, named, *body), "");
    if (response.error_code != ErrorCode::kNone) co_return respond(request, response);
    if (!named.topic->config.verification) {
        response = rejection(ErrorCode::kInvalidRequest,
                             "The topic was not created with verification=true.");
        co_return respond(request, response);
    }
    const TopicId topic = named.topic->topic->id;
    merkle::TreeHead head;
    response = co_await node::on(
        &core, &core.other(named.topic->owner(body->partition)),
        [&](node::Core& there) { return append_to_ledger(there, topic, &*body, &head); });
    co_return respond(request, response);
}

}  // namespace dlog::kafka
