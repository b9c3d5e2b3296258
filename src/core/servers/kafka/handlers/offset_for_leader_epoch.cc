/// OffsetForLeaderEpoch: the end offset of a leader epoch (KIP-320).
#include <string_view>
#include <vector>

#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/leader_epoch_check.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "node/errors.h"
#include "protocol/messages/offset_for_leader_epoch.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::OffsetForLeaderEpochRequest;
using protocol::OffsetForLeaderEpochResponse;
using EpochPart = RequestedPartition<OffsetForLeaderEpochRequest::OffsetForLeaderPartition,
                                     OffsetForLeaderEpochResponse::EpochEndOffset>;

/// As in Kafka, a client with the ClusterAction privilege may query every topic.
NamedTopic find_for(const Request& request, std::string_view name) {
    const node::MetadataSnapshot& view = *request.core->view;
    const bool is_replica = may(request, access::Operation::kClusterAction,
                                access::ResourceType::kCluster, access::kClusterName);
    if (!is_replica) return find_topic(request, view, name);
    const node::TopicView* const topic = view.find(addressed_name(request, view, name));
    if (topic == nullptr) return {.error = ErrorCode::kUnknownTopicOrPartition};
    return {.topic = topic};
}

/// Runs on the partition's core.
port::Task<void> find_end(node::Core* owner, EpochPart* part) {
    const auto& asked = *part->asked;
    auto& answer = *part->answer;
    const auto partition = owner->shard.find(part->topic_id, PartitionId(asked.partition));
    if (partition == nullptr) {
        answer.error_code = owner->missing_error(part->topic_id);
        co_return;
    }
    if (!partition->leadership().is_here) {
        answer.error_code = ErrorCode::kNotLeaderOrFollower;
        co_return;
    }
    answer.error_code = check_known_epoch(asked.current_leader_epoch, partition->leader_epoch());
    if (answer.error_code != ErrorCode::kNone) co_return;
    const auto end = partition->end_of_epoch(LeaderEpoch(asked.leader_epoch));
    if (!end) {
        answer.error_code = node::error_code_of(end.error());
        co_return;
    }
    answer.leader_epoch = end->epoch.value;
    answer.end_offset = end->end_offset.value;
}

}  // namespace

port::Task<Response> handle_offset_for_leader_epoch(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<OffsetForLeaderEpochRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    OffsetForLeaderEpochResponse response;
    std::vector<EpochPart> parts = resolve_partitions<EpochPart>(
        *body, response, [&](std::string_view name) { return find_for(request, name); },
        [](const node::TopicView&, const auto&) { return ErrorCode::kNone; });
    co_await visit_owners(&core, &parts, &find_end);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
