/// DescribeTopicPartitions: lists topics sorted by name, with pagination (KIP-966).
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/system_topics.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "metadata/topic_name.h"
#include "node/core.h"
#include "protocol/messages/describe_topic_partitions.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeTopicPartitionsRequest;
using protocol::DescribeTopicPartitionsResponse;
using protocol::ErrorCode;
using TopicResponse = DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic;

/// Kafka's max.request.partition.size.limit.
constexpr std::int32_t kPartitionsMax = 2000;

/// Adds the topic's partitions from `first` on, at most `limit`; returns the first one left out.
std::int32_t add_partition_page(TopicResponse& answer, const PartitionLeaders& leaders,
                                const node::TopicView& topic, std::int32_t first,
                                std::int32_t limit) {
    const std::int32_t end = std::min(topic.partition_count(), first + limit);
    for (std::int32_t i = first; i < end; ++i) {
        auto& out = answer.partitions.emplace_back();
        leaders.describe(topic, i, out);
        out.eligible_leader_replicas.emplace();
        out.last_known_elr.emplace();
    }
    return end;
}

std::set<std::string, std::less<>> names_from(const Request& request,
                                              const node::MetadataSnapshot& view,
                                              const DescribeTopicPartitionsRequest& body) {
    std::set<std::string, std::less<>> names;
    for (const auto& topic : body.topics) names.insert(topic.name);
    if (body.topics.empty()) {
        for (const auto& [name, topic] : view.state().topics()) {
            if (is_topic_listed(request, name)) names.insert(name);
        }
    }
    if (body.cursor) names.erase(names.begin(), names.lower_bound(body.cursor->topic_name));
    return names;
}

}  // namespace

port::Task<Response> handle_describe_topic_partitions(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<DescribeTopicPartitionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    DescribeTopicPartitionsResponse response;
    const node::MetadataPtr view = core.view;
    const std::set<std::string, std::less<>> names = names_from(request, *view, *body);
    std::vector<NamedTopic> topics;
    for (const std::string& name : names) topics.push_back(find_topic(request, *view, name));
    const PartitionLeaders leaders = co_await get_leaders(core, view, found_among(topics));
    auto next = topics.begin();
    std::int32_t left = std::clamp(body->response_partition_limit, 1, kPartitionsMax);
    for (const std::string& name : names) {
        if (left == 0) {
            response.next_cursor.emplace();
            response.next_cursor->topic_name = name;
            break;
        }
        TopicResponse& answer = response.topics.emplace_back();
        answer.name = name;
        const NamedTopic& named = *next++;
        const node::TopicView* const topic = named.topic;
        if (topic == nullptr) {
            const bool is_invalid = named.error == ErrorCode::kUnknownTopicOrPartition &&
                                    !metadata::check_topic_name(name);
            answer.error_code = is_invalid ? ErrorCode::kInvalidTopicException : named.error;
            continue;
        }
        answer.topic_id = topic->topic->id;
        answer.is_internal = topic_properties(name).is_internal;
        answer.topic_authorized_operations =
            allowed_operations(request, access::ResourceType::kTopic, name);
        const bool is_continued = body->cursor && body->cursor->topic_name == name;
        const std::int32_t first =
            is_continued ? std::clamp(body->cursor->partition_index, 0, topic->partition_count())
                         : 0;
        const std::int32_t end = add_partition_page(answer, leaders, *topic, first, left);
        left -= end - first;
        if (end < topic->partition_count()) {
            response.next_cursor.emplace();
            response.next_cursor->topic_name = name;
            response.next_cursor->partition_index = end;
            break;
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
