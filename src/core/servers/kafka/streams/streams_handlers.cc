#include "kafka/streams/streams_handlers.h"

#include <set>
#include <utility>
#include <vector>

#include "coordination/topology/topology.h"
#include "kafka/internal_call.h"
#include "kafka/managed_groups.h"
#include "protocol/messages/create_topics.h"

namespace dlog::kafka {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::int16_t kStreamsCreateTopicsVersion = 7;
/// Slows the heartbeats of a member whose topics cannot be created, because each tries again.
constexpr std::int32_t kFailedCreationIntervalMs = 5000;

/// Creates the topics with the member's privileges and quotas. Returns the first error message.
Task<std::optional<std::string>> create_internal_topics(const Request* request,
                                                        std::vector<topology::TopicInfo> topics) {
    protocol::CreateTopicsRequest creation;
    creation.timeout_ms = static_cast<std::int32_t>(kInternalCallTimeout.ms());
    for (topology::TopicInfo& topic : topics) {
        auto& out = creation.topics.emplace_back();
        out.name = std::move(topic.name);
        out.num_partitions = topic.partitions;
        out.replication_factor = topic.replication_factor == 0 ? -1 : topic.replication_factor;
        for (auto& config : topic.topic_configs) {
            out.configs.push_back(
                {.name = std::move(config.key), .value = std::move(config.value)});
        }
    }
    node::Core* const core = request->core;
    const auto response =
        co_await call_internally(core, *request->caller, core->config.node_id,
                                 kStreamsCreateTopicsVersion, std::move(creation));
    if (!response) co_return std::string(protocol::error_code_text(response.error()));
    for (const auto& topic : response->topics) {
        const ErrorCode error = topic.error_code;
        if (error == ErrorCode::kNone || error == ErrorCode::kTopicAlreadyExists) continue;
        co_return "Cannot create " + topic.name + ": " +
            topic.error_message.value_or(std::string(protocol::error_code_text(error)));
    }
    co_return std::nullopt;
}

}  // namespace

Task<Response> handle_streams_group_heartbeat(Request request) {
    using Message = protocol::StreamsGroupHeartbeatResponse;
    const auto body = decode_request<protocol::StreamsGroupHeartbeatRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    std::set<std::string_view> topics;
    if (body->topology) topics = topology::topics_of(*body->topology);
    auto rejection = check_managed_heartbeat<Message>(request, body->group_id, topics);
    if (rejection) co_return respond(request, *rejection);
    for (const std::string_view name : topics) {
        const node::TopicView* const topic = request.core->view->find(name);
        if (topic == nullptr || topic->ranges == nullptr) continue;
        Message response;
        response.error_code = ErrorCode::kStreamsInvalidTopology;
        response.error_message = "Topic '" + std::string(name) +
                                 "' has partitioning=range, but the state of a task belongs to one "
                                 "partition, and cannot follow a split or merge.";
        co_return respond(request, response);
    }
    const std::string host = host_of(request.peer);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::StreamsHeartbeat{.caller = {.client_id = request.client_id, .host = host},
                                       .request = *body});
    if (!reply) co_return reject_all<Message>(request, reply.error());
    auto& [response, missing] = std::get<coordination::StreamsHeartbeatReply>(reply->message);
    if (!missing.empty()) {
        if (const auto error = co_await create_internal_topics(&request, std::move(missing))) {
            response.status->front().status_detail += " " + *error;
            response.heartbeat_interval_ms = kFailedCreationIntervalMs;
        }
    }
    co_return respond(request, response);
}

Task<Response> handle_streams_group_describe(Request request) {
    return describe_managed_groups<protocol::StreamsGroupDescribeRequest,
                                   coordination::StreamsDescribe>(
        std::move(request), [](const auto& group) {
            std::vector<std::string_view> topics;
            if (!group.topology) return topics;
            for (const auto& one : *group.topology->subtopologies) {
                topics.insert(topics.end(), one.source_topics.begin(), one.source_topics.end());
                for (const auto& topic : one.repartition_source_topics)
                    topics.push_back(topic.name);
                for (const auto& topic : one.state_changelog_topics) topics.push_back(topic.name);
            }
            return topics;
        });
}

}  // namespace dlog::kafka
