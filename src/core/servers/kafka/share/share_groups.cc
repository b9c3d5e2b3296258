/// The membership and the administration of share groups. Their start offsets are committed
/// offsets, so the last two handlers translate to OffsetCommit and OffsetDelete.
#include <map>
#include <utility>

#include "coordination/group/share_group.h"
#include "coordination/runtime/transaction_calls.h"
#include "kafka/authorization.h"
#include "kafka/group_routing.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/respond.h"
#include "kafka/internal_call.h"
#include "kafka/managed_groups.h"
#include "kafka/share/share_handlers.h"
#include "kafka/share/share_settings.h"
#include "node/core.h"
#include "protocol/messages/alter_share_group_offsets.h"
#include "protocol/messages/delete_share_group_offsets.h"
#include "protocol/messages/describe_share_group_offsets.h"
#include "protocol/messages/list_offsets.h"

namespace dlog::kafka {

using coordination::ShareGroupProgress;
using port::Task;
using protocol::ErrorCode;

namespace {

using DescribedOffsets =
    protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using WantedOffsets =
    protocol::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup;
/// By topic name and partition.
using EndOffsets = std::map<std::pair<std::string, std::int32_t>, std::int64_t>;

constexpr std::int16_t kShareListOffsetsVersion = 7;
constexpr std::int16_t kShareOffsetCommitVersion = 9;

Task<std::expected<ShareGroupProgress, ErrorCode>> read_share_progress(const Request* request,
                                                                       std::string_view group_id) {
    DLOG_CO_TRY_ASSIGN(
        coordination::Reply reply,
        co_await route_group_request(*request, group_id,
                                     coordination::ReadShareProgress{.group_id = group_id}));
    auto& progress = std::get<ShareGroupProgress>(reply.message);
    if (progress.has_other_type) co_return std::unexpected(ErrorCode::kGroupIdNotFound);
    co_return std::move(progress);
}

/// Omits the partitions whose leaders do not respond.
Task<EndOffsets> read_end_offsets(const Request* request, const DescribedOffsets* group) {
    node::Core& core = *request->core;
    std::vector<coordinators::LogPlace> places;
    std::vector<std::string> names;
    for (const auto& topic : group->topics) {
        for (const auto& one : topic.partitions) {
            if (one.start_offset < 0) continue;
            places.push_back({topic.topic_id, PartitionId(one.partition_index)});
            names.push_back(topic.topic_name);
        }
    }
    const auto leaders = co_await coordinators::find_leaders(&core, places);
    std::map<NodeId, protocol::ListOffsetsRequest> lists;
    for (std::size_t i = 0; i < places.size(); ++i) {
        if (!leaders[i]) continue;
        auto& topics = lists[*leaders[i]].topics;
        if (topics.empty() || topics.back().name != names[i]) topics.emplace_back().name = names[i];
        topics.back().partitions.push_back(
            {.partition_index = places[i].partition.value, .timestamp = -1});
    }
    const bool is_committed = share_settings_of(*core.view, group->group_id).isolation ==
                              partition::Isolation::kCommitted;
    EndOffsets ends;
    for (auto& [leader, list] : lists) {
        list.replica_id = -1;
        list.isolation_level = is_committed ? 1 : 0;
        const auto response = co_await call_internally(&core, *request->caller, leader,
                                                       kShareListOffsetsVersion, std::move(list));
        if (!response) continue;
        for (const auto& topic : response->topics) {
            for (const auto& one : topic.partitions) {
                if (one.error_code != ErrorCode::kNone) continue;
                ends[{topic.name, one.partition_index}] = one.offset;
            }
        }
    }
    co_return ends;
}

/// Lists the partitions that the client names, or else all that it may describe.
void list_start_offsets(const Request& request, WantedOffsets wanted, ShareGroupProgress& progress,
                        DescribedOffsets& group) {
    if (!wanted.topics) {
        auto& all = wanted.topics.emplace();
        for (const auto& [name, partitions] : progress.topics) {
            if (!is_topic_listed(request, name)) continue;
            all.emplace_back().topic_name = name;
            for (const auto& [number, any] : partitions) all.back().partitions.push_back(number);
        }
    }
    for (const auto& topic : *wanted.topics) {
        const NamedTopic named = find_topic(request, *request.core->view, topic.topic_name);
        auto& out = group.topics.emplace_back();
        out.topic_name = topic.topic_name;
        if (named.topic != nullptr) out.topic_id = named.topic->topic->id;
        const auto& stored = progress.topics[topic.topic_name];
        for (const std::int32_t number : topic.partitions) {
            const auto found = named.topic == nullptr ? stored.end() : stored.find(number);
            const bool is_denied = named.error == ErrorCode::kTopicAuthorizationFailed;
            out.partitions.push_back(
                {.partition_index = number,
                 .start_offset = found == stored.end() ? -1 : found->second.start_offset,
                 .leader_epoch = -1,
                 .error_code = is_denied ? named.error : ErrorCode::kNone});
        }
    }
}

Task<DescribedOffsets> describe_share_offsets(const Request* request, WantedOffsets wanted) {
    DescribedOffsets group;
    group.group_id = wanted.group_id;
    auto progress = co_await read_share_progress(request, group.group_id);
    if (!progress) {
        group.error_code = progress.error();
        co_return group;
    }
    list_start_offsets(*request, std::move(wanted), *progress, group);
    if (request->version == 0) co_return group;
    const EndOffsets ends = co_await read_end_offsets(request, &group);
    std::map<EndOffsets::key_type, std::int64_t> lags;
    for (const auto& [place, end] : ends) {
        const coordination::ShareProgress& stored = progress->topics[place.first][place.second];
        const auto decoded = delivery::decode_progress(stored.start_offset, stored.share.state);
        if (decoded) lags[place] = decoded->lag(end);
    }
    for (auto& topic : group.topics) {
        for (auto& one : topic.partitions) {
            const auto lag = lags.find({topic.topic_name, one.partition_index});
            if (lag != lags.end()) one.lag = lag->second;
        }
    }
    co_return group;
}

}  // namespace

Task<Response> handle_share_group_heartbeat(Request request) {
    using Message = protocol::ShareGroupHeartbeatResponse;
    const auto body = decode_request<protocol::ShareGroupHeartbeatRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    std::vector<std::string_view> topics;
    if (const auto& names = body->subscribed_topic_names)
        topics.assign(names->begin(), names->end());
    auto rejection = check_managed_heartbeat<Message>(request, body->group_id, topics);
    if (rejection) co_return respond(request, *rejection);
    const std::string host = host_of(request.peer);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::ShareHeartbeat{.caller = {.client_id = request.client_id, .host = host},
                                     .request = *body});
    if (!reply) co_return reject_all<Message>(request, reply.error());
    co_return respond(request, std::get<Message>(reply->message));
}

Task<Response> handle_share_group_describe(Request request) {
    return describe_managed_groups<protocol::ShareGroupDescribeRequest,
                                   coordination::ShareDescribe>(
        std::move(request), [](const auto& group) {
            std::vector<std::string_view> topics;
            for (const auto& member : group.members) {
                const auto& names = member.subscribed_topic_names;
                topics.insert(topics.end(), names.begin(), names.end());
            }
            return topics;
        });
}

Task<Response> handle_describe_share_group_offsets(Request request) {
    auto body = decode_request<protocol::DescribeShareGroupOffsetsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->groups, &WantedOffsets::group_id);
    protocol::DescribeShareGroupOffsetsResponse response;
    for (WantedOffsets& wanted : body->groups) {
        co_await share_loop(&request);
        response.groups.push_back(co_await describe_share_offsets(&request, std::move(wanted)));
    }
    co_return respond(request, response);
}

Task<Response> handle_alter_share_group_offsets(Request request) {
    using Message = protocol::AlterShareGroupOffsetsResponse;
    const auto body = decode_request<protocol::AlterShareGroupOffsetsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (body->group_id.empty()) co_return reject_all<Message>(request, ErrorCode::kInvalidGroupId);
    const auto progress = co_await read_share_progress(&request, body->group_id);
    if (!progress) co_return reject_all<Message>(request, progress.error());
    Message response;
    protocol::OffsetCommitRequest commit;
    commit.group_id = body->group_id;
    commit.generation_id_or_member_epoch = coordination::kShareResetEpoch;
    for (const auto& topic : body->topics) {
        const NamedTopic named = find_topic(request, *request.core->view, topic.topic_name);
        auto& out = response.responses.emplace_back();
        out.topic_name = topic.topic_name;
        if (named.topic != nullptr) {
            out.topic_id = named.topic->topic->id;
            commit.topics.push_back({.name = out.topic_name, .topic_id = out.topic_id});
        }
        for (const auto& one : topic.partitions) {
            ErrorCode error = named.error_of(one.partition_index);
            if (error == ErrorCode::kNone && one.start_offset < 0)
                error = ErrorCode::kInvalidRequest;
            out.partitions.push_back({.partition_index = one.partition_index, .error_code = error});
            if (error != ErrorCode::kNone) continue;
            commit.topics.back().partitions.push_back(
                {.partition_index = one.partition_index, .committed_offset = one.start_offset});
        }
    }
    const coordinators::GroupResult reply = co_await route_group_request(
        request, body->group_id,
        coordination::Commit{.request = commit, .version = kShareOffsetCommitVersion});
    ErrorCode error = reply
                          ? first_error_of(std::get<protocol::OffsetCommitResponse>(reply->message))
                          : reply.error();
    if (error == ErrorCode::kUnknownMemberId) error = ErrorCode::kNonEmptyGroup;
    if (error != ErrorCode::kNone) co_return reject_all<Message>(request, error);
    co_return respond(request, response);
}

Task<Response> handle_delete_share_group_offsets(Request request) {
    using Message = protocol::DeleteShareGroupOffsetsResponse;
    auto body = decode_request<protocol::DeleteShareGroupOffsetsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->topics,
                  [](const auto& topic) -> const std::string& { return topic.topic_name; });
    auto progress = co_await read_share_progress(&request, body->group_id);
    if (!progress) co_return reject_all<Message>(request, progress.error());
    if (progress->has_members) co_return reject_all<Message>(request, ErrorCode::kNonEmptyGroup);
    Message response;
    protocol::OffsetDeleteRequest deletion;
    deletion.group_id = body->group_id;
    for (const auto& topic : body->topics) {
        const NamedTopic named = find_topic(request, *request.core->view, topic.topic_name);
        response.responses.push_back({.topic_name = topic.topic_name, .error_code = named.error});
        if (named.topic == nullptr) continue;
        response.responses.back().topic_id = named.topic->topic->id;
        deletion.topics.push_back({.name = topic.topic_name});
        for (const auto& [number, any] : progress->topics[topic.topic_name]) {
            deletion.topics.back().partitions.push_back({.partition_index = number});
        }
    }
    const coordinators::GroupResult reply = co_await route_group_request(
        request, body->group_id, coordination::DeleteOffsets{.request = deletion});
    ErrorCode error = reply
                          ? first_error_of(std::get<protocol::OffsetDeleteResponse>(reply->message))
                          : reply.error();
    if (error == ErrorCode::kGroupSubscribedToTopic) error = ErrorCode::kNonEmptyGroup;
    if (error != ErrorCode::kNone) co_return reject_all<Message>(request, error);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
