/// Metadata: nodes, topics and leaders. Missing topics are created if auto-creation is enabled.
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/system_topics.h"
#include "control/controller_calls.h"
#include "kafka/authorization.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "metadata/topic_name.h"
#include "node/core.h"
#include "node/topic_access.h"
#include "protocol/messages/metadata.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::MetadataRequest;
using protocol::MetadataResponse;

MetadataResponse::MetadataResponseTopic topic_metadata(const Request& request,
                                                       const PartitionLeaders& leaders,
                                                       const node::TopicView& topic,
                                                       bool with_operations) {
    const metadata::TopicState& state = *topic.topic;
    MetadataResponse::MetadataResponseTopic answer;
    answer.name = state.name;
    answer.topic_id = state.id;
    answer.is_internal = topic_properties(state.name).is_internal;
    if (topic.ranges != nullptr)
        answer.hash_ranges = state.configs.find(kHashRangesSetting)->second;
    answer.topic_authorized_operations =
        with_operations ? allowed_operations(request, access::ResourceType::kTopic, state.name)
                        : kNoOperations;
    for (std::int32_t i = 0; i < topic.partition_count(); ++i) {
        leaders.describe(topic, i, answer.partitions.emplace_back());
    }
    return answer;
}

constexpr std::int16_t kFirstVersionWithNullName = 12;

MetadataResponse::MetadataResponseTopic unknown(const Request& request,
                                                const MetadataRequest::MetadataRequestTopic& asked,
                                                ErrorCode code) {
    MetadataResponse::MetadataResponseTopic answer;
    answer.error_code = code;
    answer.name = asked.name;
    if (!answer.name && request.version < kFirstVersionWithNullName) answer.name = "";
    answer.topic_id = asked.topic_id;
    return answer;
}

MetadataResponse cluster_answer(const Request& request, const node::MetadataSnapshot& view,
                                const PartitionLeaders& leaders, const MetadataRequest& body) {
    const node::Core& core = *request.core;
    MetadataResponse answer;
    for (const auto& [id, node] : view.state().nodes()) {
        if (!leaders.is_listed(id)) continue;
        NodeAddress address = address_for(request, id, node);
        answer.brokers.push_back({.node_id = id.value,
                                  .host = std::move(address.host),
                                  .port = address.port,
                                  .rack = rack_of(node)});
    }
    answer.cluster_id = core.shared.dir.meta.cluster_id;
    // Any node can be named as the controller, because it forwards controller requests.
    const NodeId self = core.config.node_id;
    answer.controller_id = leaders.is_listed(self) ? self.value : -1;
    if (body.include_cluster_authorized_operations) {
        answer.cluster_authorized_operations =
            is_cluster_described(request)
                ? allowed_operations(request, access::ResourceType::kCluster, access::kClusterName)
                : 0;
    }
    return answer;
}

/// The id by which the request names the topic, or else its name.
std::pair<TopicId, std::optional<std::string>> key_of(
    const MetadataRequest::MetadataRequestTopic& asked) {
    if (!asked.topic_id.is_zero()) return {asked.topic_id, std::nullopt};
    return {TopicId(), asked.name};
}

NamedTopic find_asked(const Request& request, const node::MetadataSnapshot& view,
                      const MetadataRequest::MetadataRequestTopic& asked) {
    if (!asked.topic_id.is_zero()) return find_topic(request, view, asked.topic_id);
    return asked.name ? find_topic(request, view, *asked.name)
                      : NamedTopic{.error = ErrorCode::kInvalidRequest};
}

/// Returns one entry per topic of the response, in response order.
std::vector<NamedTopic> topics_of(const Request& request, const node::MetadataSnapshot& view,
                                  const MetadataRequest& body, bool is_for_all) {
    std::vector<NamedTopic> topics;
    if (is_for_all) {
        for (const auto& [name, topic] : view.state().topics()) {
            if (is_topic_listed(request, name)) topics.push_back({.topic = view.find(topic->id)});
        }
        return topics;
    }
    for (const auto& asked : *body.topics) topics.push_back(find_asked(request, view, asked));
    return topics;
}

bool wants_all(const Request& request, const MetadataRequest& body) {
    return !body.topics || (request.version == 0 && body.topics->empty());
}

/// Auto-creates the named topics. Returns the errors by topic name.
port::Task<std::map<std::string, ErrorCode>> create_missing(node::Core& core,
                                                            std::vector<std::string> names) {
    metadata::CreateTopics creation;
    for (std::string& name : names) creation.topics.push_back({.name = std::move(name)});
    std::map<std::string, ErrorCode> rejections;
    const auto reply = co_await control::make_topics(core, std::move(creation));
    for (const auto& [name, outcome] : reply) {
        if (outcome || outcome.error().code == ErrorCode::kTopicAlreadyExists) continue;
        rejections.emplace(name, outcome.error().code);
    }
    co_return rejections;
}

bool may_create(const Request& request, const std::string& name) {
    using access::Operation;
    using access::ResourceType;
    return (node::is_covered_by_cluster(name) &&
            may(request, Operation::kCreate, ResourceType::kCluster, access::kClusterName)) ||
           may(request, Operation::kCreate, ResourceType::kTopic, name);
}

/// Returns the topics to auto-create. Topics that the client may not create go into `rejections`.
std::vector<std::string> missing_names(const Request& request, const MetadataRequest& body,
                                       std::map<std::string, ErrorCode>& rejections) {
    const node::Core& core = *request.core;
    std::set<std::string> names;
    if (!core.config.auto_create_topics || !body.allow_auto_topic_creation) return {};
    for (const auto& asked : *body.topics) {
        // Denials are audited later, when the response is built.
        const bool is_missing = asked.topic_id.is_zero() && asked.name &&
                                is_topic_listed(request, *asked.name) &&
                                core.view->find(*asked.name) == nullptr;
        if (!is_missing || is_written_by_nodes(*asked.name)) continue;
        if (may_create(request, *asked.name)) {
            names.insert(*asked.name);
        } else {
            rejections.emplace(*asked.name, ErrorCode::kTopicAuthorizationFailed);
        }
    }
    return {names.begin(), names.end()};
}

}  // namespace

port::Task<Response> handle_metadata(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<MetadataRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const bool with_operations = body->include_topic_authorized_operations;
    const bool is_for_all = wants_all(request, *body);
    if (!is_for_all) keep_distinct(*body->topics, &key_of);
    std::map<std::string, ErrorCode> rejections;
    if (!is_for_all) {
        std::vector<std::string> missing = missing_names(request, *body, rejections);
        if (!missing.empty()) {
            // Metadata has no error code for this quota, so the client is throttled afterwards
            // (KIP-599).
            const auto partitions = static_cast<std::size_t>(core.config.num_partitions);
            (void)admit_mutations(request, missing.size() * partitions, false);
            rejections.merge(co_await create_missing(core, std::move(missing)));
        }
    }
    co_await share_loop(&request);
    const node::MetadataPtr view = core.view;
    const std::vector<NamedTopic> topics = topics_of(request, *view, *body, is_for_all);
    const PartitionLeaders leaders = co_await get_leaders(core, view, found_among(topics));
    MetadataResponse answer = cluster_answer(request, *view, leaders, *body);
    for (std::size_t i = 0; i < topics.size(); ++i) {
        co_await share_loop(&request);
        if (topics[i].topic != nullptr) {
            answer.topics.push_back(
                topic_metadata(request, leaders, *topics[i].topic, with_operations));
            // A topic that is addressed by its reserved name is returned under that name.
            if (!is_for_all && (*body->topics)[i].topic_id.is_zero()) {
                answer.topics.back().name = (*body->topics)[i].name;
            }
            continue;
        }
        const auto& asked = (*body->topics)[i];
        ErrorCode code = topics[i].error;
        if (code == ErrorCode::kUnknownTopicOrPartition) {
            const auto rejection = rejections.find(*asked.name);
            if (rejection != rejections.end()) {
                code = rejection->second;
            } else if (!metadata::check_topic_name(*asked.name)) {
                code = ErrorCode::kInvalidTopicException;
            }
        }
        answer.topics.push_back(unknown(request, asked, code));
    }
    co_return respond(request, answer);
}

}  // namespace dlog::kafka
