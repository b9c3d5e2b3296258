#include "coordination/runtime/share_progress_calls.h"

#include <utility>

#include "base/bytes.h"
#include "base/system_topics.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/messages/share_calls.h"
#include "coordination/runtime/partition_of.h"
#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::coordinators {

using coordination::ShareProgressReply;
using port::Task;
using protocol::ErrorCode;

namespace {

/// A call to a node that has just died waits this long, and delays the write to its successor.
constexpr Duration kShareProgressTimeout = seconds(2);

Task<ShareProgressReply> write_share_progress_here(node::Core* home, ShareWrite write) {
    GroupResult reply = co_await call_group(
        *home, write.group_id,
        coordination::WriteShareProgress{.group_id = write.group_id,
                                         .topic = write.topic,
                                         .partition = write.partition,
                                         .start_offset = write.progress.start_offset,
                                         .share = write.progress.share});
    if (!reply) co_return ShareProgressReply{.error = reply.error()};
    co_return std::get<ShareProgressReply>(std::move(reply->message));
}

}  // namespace

Task<ShareProgressReply> write_share_progress(node::Core* home, ShareWrite write) {
    const ShareProgressReply unavailable{.error = ErrorCode::kCoordinatorNotAvailable};
    const node::TopicView* const offsets = home->view->find(kOffsetsTopicName);
    if (offsets == nullptr) co_return unavailable;
    const LogPlace place{offsets->topic->id,
                         PartitionId(partition_of(write.group_id, offsets->partition_count()))};
    const auto leaders = co_await find_leaders(home, std::vector(1, place));
    const std::optional<NodeId> coordinator = leaders.front();
    if (!coordinator) co_return unavailable;
    if (coordinator == home->config.node_id) {
        co_return co_await write_share_progress_here(home, std::move(write));
    }
    const coordination::ShareFields& share = write.progress.share;
    Buffer call = replicas::encode_body(
        runtime::ShareProgressCall{.group_id = write.group_id,
                                   .topic_id = write.topic,
                                   .partition = write.partition,
                                   .start_offset = write.progress.start_offset,
                                   .token = share.token,
                                   .sequence = share.sequence,
                                   .state = as_bytes(share.state)});
    const auto body = co_await home->shared.cluster->at(home->id())
                          .links()
                          .call(*coordinator, replicas::kShareProgressCall, std::move(call),
                                home->ports.clock.now() + kShareProgressTimeout);
    if (!body) co_return unavailable;
    const auto result = replicas::decode_body<runtime::ShareProgressResult>(body->view());
    if (!result) co_return unavailable;
    co_return ShareProgressReply{
        .error = result->error_code,
        .progress = {
            .start_offset = result->start_offset,
            .share = {.token = result->token, .state = std::string(as_text(result->state))}}};
}

Task<std::optional<Buffer>> serve_share_progress_call(node::Core& core, Buffer request) {
    auto call = replicas::decode_body<runtime::ShareProgressCall>(request.view());
    if (!call || core.view == nullptr) co_return std::nullopt;
    ShareWrite write{.group_id = std::move(call->group_id),
                     .topic = call->topic_id,
                     .partition = call->partition,
                     .progress = {.start_offset = call->start_offset,
                                  .share = {.token = call->token,
                                            .sequence = call->sequence,
                                            .state = std::string(as_text(call->state))}}};
    const ShareProgressReply reply = co_await write_share_progress_here(&core, std::move(write));
    co_return replicas::encode_body(
        runtime::ShareProgressResult{.error_code = reply.error,
                                     .start_offset = reply.progress.start_offset,
                                     .token = reply.progress.share.token,
                                     .state = as_bytes(reply.progress.share.state)});
}

}  // namespace dlog::coordinators
