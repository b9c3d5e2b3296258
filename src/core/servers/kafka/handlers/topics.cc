/// CreateTopics, DeleteTopics and CreatePartitions, which the controller executes.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/system_topics.h"
#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/handlers/configs/new_definition.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/internal_topics.h"
#include "kafka/live_topics.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "node/topic_access.h"
#include "node/topic_authors.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/delete_topics.h"

namespace dlog::kafka {

namespace {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ErrorCode;

// The first versions that support THROTTLING_QUOTA_EXCEEDED (KIP-599).
constexpr std::int16_t kFirstThrottledCreateTopics = 6;
constexpr std::int16_t kFirstThrottledDeleteTopics = 5;
constexpr std::int16_t kFirstThrottledCreatePartitions = 3;

metadata::Rejection over_quota() {
    return {ErrorCode::kThrottlingQuotaExceeded, "The throttling quota has been exceeded."};
}

/// Whether the client's mutation quota allows it to create this topic.
bool admit(const Request& request, const metadata::NewTopic& topic) {
    const node::Core& core = *request.core;
    if (core.view->find(topic.name) != nullptr) return true;  // no topic will be created
    std::int64_t partitions = topic.partition_count;
    if (!topic.assignments.empty()) partitions = std::ssize(topic.assignments);
    if (partitions < 0) partitions = core.config.num_partitions;
    return admit_mutations(request, static_cast<std::size_t>(partitions),
                           request.version >= kFirstThrottledCreateTopics);
}

metadata::Rejection not_allowed() {
    return {ErrorCode::kTopicAuthorizationFailed, "Authorization failed."};
}

metadata::Rejection creation_denied(const access::Caller& caller, std::string_view name) {
    metadata::Rejection rejection = not_allowed();
    if (const std::string prefix = access::in_tenant(access::tenant_of(caller));
        !name.starts_with(prefix))
        rejection.message += " The names of your tenant's topics begin with '" + prefix + "'.";
    return rejection;
}

/// The error for a denied deletion. A client that may describe the topic learns if it does not
/// exist.
metadata::Rejection not_deletable(const Request& request, const std::string& name) {
    const bool is_seen =
        may(request, access::Operation::kDescribe, access::ResourceType::kTopic, name);
    if (!is_seen || request.core->view->find(name) != nullptr) return not_allowed();
    return {ErrorCode::kUnknownTopicOrPartition, "There is no topic with this name."};
}

/// Whether the client may create or delete, depending on the request, a topic with this name.
bool may_change_topic(const Request& request, std::string_view name) {
    return may_use_topic(request, name) ||
           (node::is_covered_by_cluster(name) && is_cluster_described(request));
}

/// Deleting an internal topic would lose the groups' committed offsets. Adding partitions would
/// lose most of them, because the groups would hash to other partitions.
metadata::Rejection internal_topic() {
    return {ErrorCode::kInvalidTopicException, std::string(kInternalTopicText)};
}

/// Checks a deletion before it goes to the controller. Returns kNone if it may proceed.
metadata::Rejection check_topic_change(const Request& request,
                                       const metadata::TopicReference& topic) {
    if (!topic.name.empty() && !may_change_topic(request, topic.name)) {
        return not_deletable(request, topic.name);
    }
    if (!request.core->config.delete_topic_enable) {
        return {
            request.version < 3 ? ErrorCode::kInvalidRequest : ErrorCode::kTopicDeletionDisabled,
            "delete.topic.enable is false on this node."};
    }
    const node::MetadataSnapshot& view = *request.core->view;
    const node::TopicView* const found =
        topic.name.empty() ? view.find(topic.id) : view.find(topic.name);
    if (found == nullptr) return {};
    if (!may_change_topic(request, found->topic->name)) return not_allowed();
    if (is_protected(*found, may_change_internal_topics(request))) return internal_topic();
    const bool is_admitted =
        admit_mutations(request, static_cast<std::size_t>(found->partition_count()),
                        request.version >= kFirstThrottledDeleteTopics);
    return is_admitted ? metadata::Rejection{} : over_quota();
}

/// Checks a partition increase before it goes to the controller. Returns kNone if it may proceed.
metadata::Rejection check_topic_change(const Request& request, const metadata::MorePartitions& more,
                                       bool validate_only) {
    if (!may_use_topic(request, more.name)) return not_allowed();
    const node::TopicView* const found = request.core->view->find(more.name);
    if (found == nullptr || more.count <= found->partition_count()) return {};
    if (is_protected(*found, may_change_internal_topics(request))) return internal_topic();
    if (is_live(*found)) return {ErrorCode::kInvalidTopicException, std::string(kLiveTopicText)};
    const auto added = static_cast<std::size_t>(more.count - found->partition_count());
    const bool is_admitted =
        validate_only ||
        admit_mutations(request, added, request.version >= kFirstThrottledCreatePartitions);
    return is_admitted ? metadata::Rejection{} : over_quota();
}

std::vector<NodeId> node_ids(const std::vector<std::int32_t>& numbers) {
    std::vector<NodeId> ids;
    for (const std::int32_t number : numbers) ids.emplace_back(number);
    return ids;
}

metadata::NewTopic new_topic(CreateTopicsRequest::CreatableTopic& asked) {
    metadata::NewTopic topic;
    topic.name = std::move(asked.name);
    topic.partition_count = asked.num_partitions;
    topic.replication_factor = asked.replication_factor;
    for (const auto& one : asked.assignments) {
        topic.assignments.emplace_back(one.partition_index, node_ids(one.broker_ids));
    }
    for (auto& config : asked.configs) {
        topic.configs.emplace_back(std::move(config.name), std::move(config.value));
    }
    return topic;
}

std::vector<CreateTopicsResponse::CreatableTopicConfigs> config_descriptions(
    metadata::TopicSpec topic, const metadata::BrokerConfigs& broker) {
    std::vector<CreateTopicsResponse::CreatableTopicConfigs> result;
    for (const metadata::TopicConfigDefinition& entry : metadata::topic_config_table()) {
        if (entry.is_hidden) continue;
        auto config = metadata::describe_topic_config(entry, topic, broker);
        result.push_back({.name = std::string(entry.definition.name),
                          .value = std::move(config.value),
                          .config_source = static_cast<std::int8_t>(config.source)});
    }
    return result;
}

CreateTopicsResponse::CreatableTopicResult creation_answer(
    const Request& request, std::string name,
    std::expected<metadata::CreatedTopic, metadata::Rejection> outcome) {
    CreateTopicsResponse::CreatableTopicResult answer;
    answer.name = std::move(name);
    if (!outcome) {
        answer.error_code = outcome.error().code;
        answer.error_message = std::move(outcome.error().message);
        return answer;
    }
    answer.error_message = std::nullopt;
    answer.topic_id = outcome->id;
    if (!may(request, access::Operation::kDescribeConfigs, access::ResourceType::kTopic,
             answer.name)) {
        answer.topic_config_error_code = ErrorCode::kTopicAuthorizationFailed;
        answer.configs.reset();
        return answer;
    }
    answer.num_partitions = outcome->partition_count;
    answer.replication_factor = outcome->replication_factor;
    answer.configs =
        config_descriptions({outcome->configs, *outcome->descriptor}, request.core->view->broker());
    return answer;
}

}  // namespace

port::Task<Response> handle_create_topics(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<CreateTopicsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    note_dry_run(request, body->validate_only);
    metadata::CreateTopics creation{.validate_only = body->validate_only,
                                    .author = author_of(request)};
    metadata::CreateTopicsReply refused;
    // A node forwards the creation of its internal topics to the controller as the owner.
    const bool is_from_node = request.listener == nullptr && request.caller->is_owner;
    for (auto& asked : body->topics) {
        co_await share_loop(&request);
        metadata::NewTopic topic = new_topic(asked);
        if (!may_change_topic(request, topic.name) ||
            !node::authorize_settings(core, *request.caller, topic)) {
            refused.emplace_back(topic.name,
                                 std::unexpected(creation_denied(*request.caller, topic.name)));
        } else if (topic.name == kTiersTopicName && !is_from_node) {
            // Its creator would choose the durability of all remote segment lists, for good.
            refused.emplace_back(std::move(topic.name), std::unexpected(internal_topic()));
        } else if (!body->validate_only && !admit(request, topic)) {
            refused.emplace_back(std::move(topic.name), std::unexpected(over_quota()));
        } else {
            // SQL's own CREATE TABLE sends a dry run.
            metadata::Rejection fault;
            if (!body->validate_only && !(is_from_node && has_system_prefix(topic.name)))
                fault = co_await check_new_definition(&request, &topic);
            if (fault.code == ErrorCode::kNone)
                creation.topics.push_back(std::move(topic));
            else
                refused.emplace_back(std::move(topic.name), std::unexpected(std::move(fault)));
        }
    }
    auto reply = co_await control::change(core, std::move(creation));
    std::ranges::move(refused, std::back_inserter(reply));
    CreateTopicsResponse response;
    for (auto& [name, outcome] : reply) {
        co_await share_loop(&request);
        response.topics.push_back(creation_answer(request, std::move(name), std::move(outcome)));
    }
    co_return co_await respond_with_settings(&request, std::move(response), body->topics.size());
}

port::Task<Response> handle_delete_topics(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::DeleteTopicsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    std::vector<metadata::TopicReference> asked;
    for (auto& name : body->topic_names) asked.push_back({.name = std::move(name)});
    for (auto& topic : body->topics) {
        co_await share_loop(&request);
        asked.push_back({.name = std::move(topic.name).value_or(""), .id = topic.topic_id});
    }
    metadata::DeleteTopics deletion;
    metadata::DeleteTopicsReply refused;
    for (metadata::TopicReference& topic : asked) {
        co_await share_loop(&request);
        metadata::Rejection rejection = check_topic_change(request, topic);
        if (rejection.code == ErrorCode::kNone) {
            deletion.topics.push_back(std::move(topic));
        } else {
            refused.push_back(
                {.name = std::move(topic.name), .id = topic.id, .rejection = std::move(rejection)});
        }
    }
    metadata::DeleteTopicsReply reply;
    if (!deletion.topics.empty()) reply = co_await control::change(core, std::move(deletion));
    std::ranges::move(refused, std::back_inserter(reply));
    protocol::DeleteTopicsResponse response;
    for (metadata::DeletedTopic& deleted : reply) {
        co_await share_loop(&request);
        auto& answer = response.responses.emplace_back();
        // A missing name is null in the versions that allow null.
        if (!deleted.name.empty() || request.version < 6) answer.name = std::move(deleted.name);
        answer.topic_id = deleted.id;
        answer.error_code = deleted.rejection.code;
        if (deleted.rejection.code != ErrorCode::kNone) {
            answer.error_message = std::move(deleted.rejection.message);
        }
    }
    co_return respond(request, response);
}

port::Task<Response> handle_create_partitions(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::CreatePartitionsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    note_dry_run(request, body->validate_only);
    metadata::CreatePartitions creation{.validate_only = body->validate_only};
    metadata::CreatePartitionsReply refused;
    for (auto& asked : body->topics) {
        co_await share_loop(&request);
        metadata::MorePartitions more{.name = std::move(asked.name), .count = asked.count};
        more.parents = std::move(asked.parents);
        if (asked.assignments) {
            auto& assignments = more.assignments.emplace();
            for (const auto& one : *asked.assignments) {
                assignments.push_back(node_ids(one.broker_ids));
            }
        }
        metadata::Rejection rejection = check_topic_change(request, more, body->validate_only);
        if (rejection.code == ErrorCode::kNone) {
            creation.topics.push_back(std::move(more));
        } else {
            refused.emplace_back(std::move(more.name), std::move(rejection));
        }
    }
    auto reply = co_await control::change(core, std::move(creation));
    std::ranges::move(refused, std::back_inserter(reply));
    protocol::CreatePartitionsResponse response;
    for (auto& [name, rejection] : reply) {
        co_await share_loop(&request);
        auto& answer = response.results.emplace_back();
        answer.name = std::move(name);
        answer.error_code = rejection.code;
        if (rejection.code != ErrorCode::kNone) answer.error_message = std::move(rejection.message);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
