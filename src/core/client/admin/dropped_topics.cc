#include "client/admin/dropped_topics.h"

#include <utility>

#include "base/json.h"
#include "base/result.h"
#include "protocol/dropped_topics.h"
#include "protocol/messages/list_config_resources.h"

namespace dlog::client {

port::Task<Result<std::vector<DroppedTopic>>> list_dropped_topics(Cluster& cluster,
                                                                  Instant deadline) {
    protocol::ListConfigResourcesRequest request;
    request.resource_types = {protocol::kDroppedTopicResource};
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await cluster.call_any(std::move(request), deadline));
    if (response->error_code != protocol::ErrorCode::kNone) {
        co_return std::unexpected(broker_error(response->error_code, "the list of dropped topics"));
    }
    std::vector<DroppedTopic> topics;
    for (const auto& resource : response->config_resources) {
        topics.push_back({.last_name = resource.last_name,
                          .reserved_name = resource.resource_name,
                          .dropped_at = Timestamp{resource.dropped_ms}});
    }
    co_return topics;
}

std::string dropped_topics_json(const std::vector<DroppedTopic>& topics) {
    std::vector<std::string> values;
    for (const DroppedTopic& topic : topics) {
        values.push_back(json_object({{"name", json_string(topic.last_name)},
                                      {"reserved_name", json_string(topic.reserved_name)},
                                      {"dropped_ms", std::to_string(topic.dropped_at.ms)}}));
    }
    return json_array(values);
}

}  // namespace dlog::client
