#include "client/admin/admin.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/parse_number.h"
#include "base/result.h"
#include "client/admin/access.h"
#include "client/admin/topic_check.h"
#include "client/offset_requests.h"
#include "client/outcome.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_config_resources.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

std::int32_t timeout_ms(const Cluster& cluster, Instant deadline) {
    return wire_ms(deadline - cluster.ports().clock.now());
}

port::Task<Result<std::vector<TopicOutcome>>> ask_for_topics(Cluster& cluster,
                                                             std::vector<NewTopic> topics,
                                                             bool validate_only, Instant deadline) {
    protocol::CreateTopicsRequest request;
    request.validate_only = validate_only;
    request.timeout_ms = timeout_ms(cluster, deadline);
    for (NewTopic& topic : topics) {
        auto& wanted = request.topics.emplace_back();
        wanted.name = std::move(topic.name);
        wanted.num_partitions = topic.partition_count;
        wanted.replication_factor = topic.replication_factor;
        for (auto& [name, value] : topic.configs) {
            wanted.configs.push_back({.name = std::move(name), .value = std::move(value)});
        }
    }
    // Not retried: after a lost response, a retry would report that the topic already exists.
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.any_connection());
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    std::vector<TopicOutcome> outcomes;
    for (const auto& topic : answer->topics) {
        outcomes.push_back(
            {topic.name, outcome(topic.error_code, topic.error_message, "topic " + topic.name)});
    }
    co_return outcomes;
}

}  // namespace

port::Task<Result<std::vector<TopicOutcome>>> create_topics(Cluster& cluster,
                                                            std::vector<NewTopic> topics,
                                                            Instant deadline) {
    return ask_for_topics(cluster, std::move(topics), false, deadline);
}

port::Task<Result<void>> check_new_topic(Cluster& cluster, NewTopic topic, Instant deadline) {
    std::vector<NewTopic> topics;
    topics.push_back(std::move(topic));
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await ask_for_topics(cluster, std::move(topics), true, deadline));
    if (outcomes.size() == 1) co_return outcomes[0].result;
    co_return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "CreateTopics"});
}

/// Kafka's DeleteTopics request has no dry-run option.
port::Task<Result<void>> check_topic_deletion(Cluster& cluster, std::string name,
                                              Instant deadline) {
    using access::ResourceType;
    DLOG_CO_TRY(co_await cluster.shape_of(name, deadline));
    for (const ResourceType type : {ResourceType::kTopic, ResourceType::kCluster}) {
        const std::string resource(type == ResourceType::kTopic ? name : access::kClusterName);
        DLOG_CO_TRY_ASSIGN(
            const bool may_delete,
            co_await is_allowed(cluster, access::Operation::kDelete, type, resource, deadline));
        if (may_delete) co_return Result<void>();
    }
    co_return unexpected(broker_error(ErrorCode::kTopicAuthorizationFailed, "topic " + name));
}

port::Task<Result<std::vector<TopicOutcome>>> delete_topics(Cluster& cluster,
                                                            std::vector<std::string> names,
                                                            Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.any_connection());
    DLOG_CO_TRY_ASSIGN(const std::int16_t version,
                       connection->version_of<protocol::DeleteTopicsRequest>());
    protocol::DeleteTopicsRequest request;
    request.timeout_ms = timeout_ms(cluster, deadline);
    constexpr std::int16_t kFirstWithIds = 6;
    for (std::string& name : names) {
        cluster.forget_topic(name);
        if (version >= kFirstWithIds) {
            request.topics.emplace_back().name = std::move(name);
        } else {
            request.topic_names.push_back(std::move(name));
        }
    }
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    std::vector<TopicOutcome> outcomes;
    for (const auto& topic : answer->responses) {
        const std::string name = topic.name.value_or("");
        outcomes.push_back({name, outcome(topic.error_code, topic.error_message, "topic " + name)});
    }
    co_return outcomes;
}

port::Task<Result<void>> create_partitions(Cluster& cluster, std::string topic, std::int32_t count,
                                           Instant deadline, std::vector<std::int32_t> parents) {
    protocol::CreatePartitionsRequest request;
    request.timeout_ms = timeout_ms(cluster, deadline);
    request.topics.push_back({.name = topic,
                              .count = count,
                              .assignments = std::nullopt,
                              .parents = std::move(parents)});
    // Not retried: after a lost response, a retry would report that the partitions already exist.
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.any_connection());
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    cluster.forget_topic(topic);
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message, "topic " + topic));
    }
    co_return Result<void>();
}

std::string ConfigTarget::text() const {
    if (kind == Kind::kTopic) return "topic " + name;
    if (kind == Kind::kGroup) return "group " + name;
    if (kind == Kind::kTenant) return "tenant " + name;
    if (kind == Kind::kClientMetrics) return "subscription " + name;
    return name.empty() ? "every node" : "node " + name;
}

namespace {

using DescribedConfigs = Result<RawResponse<protocol::DescribeConfigsResponse>>;

/// Only a node knows its own settings. Any node can describe the other targets.
std::optional<NodeId> node_of(const ConfigTarget& target) {
    std::int32_t node = -1;
    const bool is_node =
        target.kind == ConfigTarget::Kind::kBroker && parse_into(target.name, node);
    return is_node ? std::optional(NodeId(node)) : std::nullopt;
}

port::Task<DescribedConfigs> ask_node(Cluster* cluster, NodeId node,
                                      protocol::DescribeConfigsRequest request, Instant deadline) {
    const std::vector<NodeId> known = cluster->known_brokers();
    if (std::ranges::find(known, node) == known.end()) {
        DLOG_CO_TRY(co_await cluster->all_topics(deadline));
    }
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster->connection_to(node));
    co_return co_await connection->call(std::move(request), {.deadline = deadline});
}

}  // namespace

port::Task<Result<std::vector<Setting>>> describe_settings(Cluster& cluster, ConfigTarget target,
                                                           Instant deadline) {
    protocol::DescribeConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(target.kind);
    resource.resource_name = target.name;
    resource.configuration_keys.reset();
    const std::optional<NodeId> node = node_of(target);
    DescribedConfigs described =
        node ? co_await ask_node(&cluster, *node, std::move(request), deadline)
             : co_await cluster.call_any(std::move(request), deadline);
    DLOG_CO_TRY_ASSIGN(const auto answer, std::move(described));
    std::vector<Setting> settings;
    for (const auto& result : answer->results) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message, target.text()));
        for (const auto& config : result.configs) {
            settings.push_back({config.name, config.value,
                                static_cast<ConfigOrigin>(config.config_source), config.read_only});
        }
    }
    co_return settings;
}

port::Task<Result<std::vector<std::string>>> list_config_resources(Cluster& cluster,
                                                                   ConfigTarget::Kind kind,
                                                                   Instant deadline) {
    protocol::ListConfigResourcesRequest request;
    request.resource_types = {std::to_underlying(kind)};
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await cluster.call_any(std::move(request), deadline));
    DLOG_CO_TRY(outcome(response->error_code, std::nullopt));
    std::vector<std::string> names;
    for (const auto& one : response->config_resources) names.push_back(one.resource_name);
    co_return names;
}

port::Task<Result<void>> alter_settings(Cluster& cluster, ConfigTarget target,
                                        std::vector<SettingChange> changes, bool validate_only,
                                        Instant deadline) {
    constexpr std::int8_t kSet = 0;
    constexpr std::int8_t kDelete = 1;
    protocol::IncrementalAlterConfigsRequest request;
    request.validate_only = validate_only;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(target.kind);
    resource.resource_name = target.name;
    for (SettingChange& change : changes) {
        const std::int8_t operation = change.value ? kSet : kDelete;
        resource.configs.push_back({.name = std::move(change.name),
                                    .config_operation = operation,
                                    .value = std::move(change.value)});
    }
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    for (const auto& result : answer->responses) {
        DLOG_CO_TRY(outcome(result.error_code, result.error_message, target.text()));
    }
    co_return Result<void>();
}

namespace {

/// Builds one request per leader, for its unresolved partitions.
Result<OffsetRequests> requests_by_leader(const TopicInfo& topic,
                                          const std::vector<std::int32_t>& open, Timestamp time,
                                          std::int32_t wait_ms) {
    OffsetRequests requests;
    for (const std::int32_t partition : open) {
        if (static_cast<std::size_t>(partition) >= topic.partitions.size()) {
            return unexpected(broker_error(
                ErrorCode::kUnknownTopicOrPartition,
                "topic " + topic.name + " has no partition " + std::to_string(partition)));
        }
        add_offset_request(requests, topic, partition,
                           time);  // Without a leader, it stays unresolved.
    }
    for (auto& [leader, request] : requests) request.timeout_ms = wait_ms;
    return requests;
}

using OffsetResponse = protocol::ListOffsetsResponse::ListOffsetsPartitionResponse;

/// The unresolved partitions of an offset lookup, and the offsets found so far.
struct OffsetRound {
    Isolation isolation;
    std::vector<std::int32_t> open;
    std::vector<ListedOffset> found;

    Result<void> take(const std::string& topic, const OffsetResponse& answer) {
        if (answer.error_code != ErrorCode::kNone) {
            return unexpected(
                broker_error(answer.error_code, partition_text(topic, answer.partition_index)));
        }
        found.push_back(
            {answer.partition_index, Offset{answer.offset}, Timestamp{answer.timestamp}});
        return {};
    }

    /// Stops at the first error.
    Result<void> take_all(const std::string& topic, const protocol::ListOffsetsResponse& response) {
        Result<void> taken;
        std::set<std::int32_t> done;
        for (const auto& answered : response.topics) {
            for (const OffsetResponse& one : answered.partitions) {
                if (taken) taken = take(topic, one);
                if (taken) done.insert(one.partition_index);
            }
        }
        std::erase_if(open, [&](std::int32_t partition) { return done.contains(partition); });
        return taken;
    }
};

/// Sends one request to each leader. Returns the first error.
port::Task<Result<void>> ask_leaders(Cluster& cluster, OffsetRound& round, TopicInfoPtr topic,
                                     Timestamp time, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(auto requests,
                       requests_by_leader(*topic, round.open, time, timeout_ms(cluster, deadline)));
    for (auto& [leader, request] : requests) {
        request.isolation_level = static_cast<std::int8_t>(round.isolation);
        DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.connection_to(leader));
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(request, {.deadline = deadline}));
        DLOG_CO_TRY(round.take_all(topic->name, answer.message));
    }
    co_return Result<void>();
}

}  // namespace

port::Task<Result<std::vector<ListedOffset>>> list_offsets(Cluster& cluster, std::string topic,
                                                           std::vector<std::int32_t> partitions,
                                                           Timestamp time, Instant deadline,
                                                           Isolation isolation) {
    OffsetRound round{.isolation = isolation, .open = std::move(partitions), .found = {}};
    Backoff backoff;
    for (int tries = 1; !round.open.empty(); ++tries) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr info, co_await cluster.topic(topic, false, deadline));
        const auto asked = co_await ask_leaders(cluster, round, info, time, deadline);
        if (asked && round.open.empty()) break;
        // A partition that was just added may be unknown for a moment.
        const auto count = static_cast<std::int32_t>(info->partitions.size());
        const bool is_absent = std::ranges::max(round.open) >= count;
        const bool may_pass = !is_absent || tries < cluster.config().unknown_topic_tries;
        if (!asked && !(asked.error().is_retriable() && may_pass)) {
            co_return unexpected(asked.error());
        }
        cluster.forget_topic(topic);
        const bool is_in_time = co_await cluster.pause(backoff, deadline);
        if (!is_in_time) {
            const std::string what = partition_text(topic, round.open.front()) + " has no leader";
            co_return unexpected(asked ? broker_error(ErrorCode::kLeaderNotAvailable, what)
                                       : asked.error());
        }
    }
    std::sort(
        round.found.begin(), round.found.end(),
        [](const ListedOffset& a, const ListedOffset& b) { return a.partition < b.partition; });
    co_return std::move(round.found);
}

}  // namespace dlog::client
