/// DescribeGroups, ListGroups, DeleteGroups, OffsetDelete and ConsumerGroupDescribe.
#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

#include "coordination/runtime/groups.h"
#include "kafka/authorization.h"
#include "kafka/group_routing.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "port/spawn.h"
#include "port/time_slice.h"
#include "protocol/messages/consumer_group_describe.h"
#include "protocol/messages/delete_groups.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/list_groups.h"
#include "protocol/messages/offset_delete.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

constexpr std::int16_t kFirstVersionWithGroupIdNotFound = 6;

/// The buffers that several coordinator replies point into.
using Backing = std::vector<std::vector<Buffer>>;

}  // namespace

port::Task<Response> handle_describe_groups(Request request) {
    using Described = protocol::DescribeGroupsResponse::DescribedGroup;
    auto body = decode_request<protocol::DescribeGroupsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->groups, std::identity());
    protocol::DescribeGroupsResponse response;
    Backing backing;
    for (const std::string& group_id : body->groups) {
        co_await share_loop(&request);
        coordinators::GroupResult reply = co_await route_group_request(
            request, group_id, coordination::Describe{.group_id = group_id});
        Described group;
        if (reply) {
            group = std::get<Described>(std::move(reply->message));
            backing.push_back(std::move(reply->backing));
        } else {
            group.group_id = group_id;
            group.error_code = reply.error();
        }
        // Before KIP-1043, a missing group was reported as Dead, without an error.
        if (request.version < kFirstVersionWithGroupIdNotFound) {
            if (group.error_code == ErrorCode::kGroupIdNotFound) {
                group.error_code = ErrorCode::kNone;
            }
            group.error_message.reset();
        }
        if (body->include_authorized_operations && group.error_code == ErrorCode::kNone) {
            group.authorized_operations =
                allowed_operations(request, access::ResourceType::kGroup, group_id);
        }
        response.groups.push_back(std::move(group));
    }
    co_return respond(request, response);
}

namespace {

using DescribedConsumers = protocol::ConsumerGroupDescribeResponse::DescribedGroup;

/// Whether the client may describe all topics in the members' current and target assignments.
bool may_hear_of(const Request& request, const DescribedConsumers& group) {
    const auto is_known = [&](const auto& topic) {
        return may(request, access::Operation::kDescribe, access::ResourceType::kTopic,
                   topic.topic_name);
    };
    return std::ranges::all_of(group.members, [&](const auto& member) {
        return std::ranges::all_of(member.assignment.topic_partitions, is_known) &&
               std::ranges::all_of(member.target_assignment.topic_partitions, is_known);
    });
}

}  // namespace

port::Task<Response> handle_consumer_group_describe(Request request) {
    using Described = DescribedConsumers;
    auto body = decode_request<protocol::ConsumerGroupDescribeRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->group_ids, std::identity());
    protocol::ConsumerGroupDescribeResponse response;
    for (const std::string& group_id : body->group_ids) {
        co_await share_loop(&request);
        coordinators::GroupResult reply = co_await route_group_request(
            request, group_id, coordination::ConsumerDescribe{.group_id = group_id});
        Described group;
        if (reply) {
            group = std::get<Described>(std::move(reply->message));
        } else {
            group.group_id = group_id;
            group.error_code = reply.error();
        }
        if (!may_hear_of(request, group)) {
            group = {.error_code = ErrorCode::kTopicAuthorizationFailed,
                     .error_message =
                         "The group has described topic(s) that the client is not "
                         "authorized to describe.",
                     .group_id = group_id};
        }
        if (body->include_authorized_operations && group.error_code == ErrorCode::kNone) {
            group.authorized_operations =
                allowed_operations(request, access::ResourceType::kGroup, group_id);
        }
        response.groups.push_back(std::move(group));
    }
    co_return respond(request, response);
}

port::Task<Response> handle_list_groups(Request request) {
    node::Core& home = *request.core;
    const auto body = decode_request<protocol::ListGroupsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::ListGroupsResponse response;
    const bool may_see_all = is_cluster_described(request);
    port::TimeSlice slice;
    for (node::Core* const owner : home.shared.cores) {
        co_await port::hop(home.ports.spawn, owner->id());
        auto& groups = owner->part<coordinators::Groups>();
        for (const PartitionId partition : groups.partitions()) {
            co_await slice.yield_if_due(owner->ports);
            const coordinators::GroupResult reply =
                co_await groups.ask(partition, coordination::List{.request = *body});
            if (!reply) {
                response.error_code = reply.error();
                continue;
            }
            const auto& some = std::get<protocol::ListGroupsResponse>(reply->message);
            std::ranges::copy_if(some.groups, std::back_inserter(response.groups),
                                 [&](const auto& group) {
                                     return may_see_all || is_group_listed(request, group.group_id);
                                 });
        }
        co_await port::hop(owner->ports.spawn, home.id());
    }
    co_return respond(request, response);
}

port::Task<Response> handle_delete_groups(Request request) {
    using Result = protocol::DeleteGroupsResponse::DeletableGroupResult;
    const auto body = decode_request<protocol::DeleteGroupsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::DeleteGroupsResponse response;
    for (const std::string& group_id : body->groups_names) {
        co_await share_loop(&request);
        const coordinators::GroupResult reply = co_await route_group_request(
            request, group_id, coordination::Delete{.group_id = group_id});
        if (reply) {
            response.results.push_back(std::get<Result>(reply->message));
        } else {
            response.results.push_back({.group_id = group_id, .error_code = reply.error()});
        }
    }
    co_return respond(request, response);
}

namespace {

/// Removes the topics that the client may not read from `body`, and adds their errors to
/// `response`.
void take_denied_deletions(const Request& request, protocol::OffsetDeleteRequest& body,
                           protocol::OffsetDeleteResponse& response) {
    std::erase_if(body.topics, [&](const auto& topic) {
        if (may_use_topic(request, topic.name)) return false;
        auto& answer = response.topics.emplace_back();
        answer.name = topic.name;
        for (const auto& partition : topic.partitions) {
            answer.partitions.push_back({.partition_index = partition.partition_index,
                                         .error_code = ErrorCode::kTopicAuthorizationFailed});
        }
        return true;
    });
}

}  // namespace

port::Task<Response> handle_offset_delete(Request request) {
    auto body = decode_request<protocol::OffsetDeleteRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::OffsetDeleteResponse response;
    take_denied_deletions(request, *body, response);
    coordinators::GroupResult reply = co_await route_group_request(
        request, body->group_id, coordination::DeleteOffsets{.request = *body});
    if (!reply) co_return reject_all<protocol::OffsetDeleteResponse>(request, reply.error());
    auto& deleted = std::get<protocol::OffsetDeleteResponse>(reply->message);
    std::ranges::move(response.topics, std::back_inserter(deleted.topics));
    co_return respond(request, deleted);
}

}  // namespace dlog::kafka
