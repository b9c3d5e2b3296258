#include "transfer/requests.h"

#include <cstdint>
#include <numeric>
#include <utility>

#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "protocol/messages/describe_schemas.h"
#include "protocol/messages/metadata.h"

namespace dlog::transfer {

using port::Task;

Task<Result<std::string>> read_cluster_id(client::Cluster& cluster, Instant deadline) {
    protocol::MetadataRequest request;
    request.topics.emplace();
    request.allow_auto_topic_creation = false;
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    co_return answer->cluster_id.value_or("");
}

Task<Result<std::vector<Offset>>> read_high_watermarks(client::Cluster& cluster, std::string topic,
                                                       std::size_t partition_count,
                                                       Instant deadline) {
    std::vector<std::int32_t> partitions(partition_count);
    std::iota(partitions.begin(), partitions.end(), 0);
    DLOG_CO_TRY_ASSIGN(
        const auto listed,
        co_await client::list_offsets(cluster, topic, partitions, client::kLatestOffset, deadline));
    std::vector<Offset> ends;
    for (const client::ListedOffset& one : listed) ends.push_back(one.offset);
    co_return ends;
}

Task<Result<SchemaIds>> read_schema_ids(client::Cluster& cluster, std::string topic,
                                        Instant deadline) {
    protocol::DescribeSchemasRequest request;
    request.topic = topic;
    const auto called = co_await cluster.call_any(std::move(request), deadline);
    SchemaIds ids;
    if (!called && called.error().kind == client::ErrorKind::kUnsupported) co_return ids;
    if (!called) co_return unexpected(called.error());
    const auto& response = *called;
    if (response->error_code != protocol::ErrorCode::kNone) {
        const std::string& reason = response->error_message;
        co_return unexpected(client::broker_error(
            response->error_code,
            "the schemas of " + topic + (reason.empty() ? "" : ": " + reason)));
    }
    for (const auto& one : response->schemas) ids.emplace(one.is_key ? "-key" : "-value", one.id);
    co_return ids;
}

Task<std::expected<std::optional<std::string>, std::string>> MissingSchemas::find(
    client::Cluster& cluster, std::vector<std::string> topics, Instant deadline) {
    constexpr auto kUnknownTopic = protocol::ErrorCode::kUnknownTopicOrPartition;
    const auto failure = [](const std::string& topic, const client::Error& error) {
        return unexpected("cannot tell whether " + topic +
                          " needs the topic _schemas: " + error.text());
    };
    if (!may_have_registry_ && !topics.empty()) {
        protocol::MetadataRequest request;
        request.topics.emplace().push_back({.name = std::string(kSchemasTopicName)});
        request.allow_auto_topic_creation = false;
        const auto response = co_await cluster.call_any(std::move(request), deadline);
        if (!response) co_return failure(topics.front(), response.error());
        const auto& found = (*response)->topics;
        if (!found.empty() && found.front().error_code == kUnknownTopic) co_return std::nullopt;
        may_have_registry_ = true;
    }
    for (const std::string& name : topics) {
        const auto ids = co_await read_schema_ids(cluster, name, deadline);
        if (!ids && ids.error().code != kUnknownTopic) co_return failure(name, ids.error());
        if (!ids || ids->empty()) continue;
        co_return name +
            " needs its schemas in the topic _schemas, which is not copied; select it too, as a "
            "user who may read it";
    }
    co_return std::nullopt;
}

}  // namespace dlog::transfer
