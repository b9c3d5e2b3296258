/// ListConfigResources: lists the resources that DescribeConfigs accepts (KIP-1142).
#include "protocol/messages/list_config_resources.h"

#include <algorithm>
#include <string>
#include <vector>

#include "access/tenant.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/alter_configs.h"
#include "node/core.h"
#include "node/topic_access.h"
#include "protocol/dropped_topics.h"

namespace dlog::kafka {

namespace {

// Kafka's ConfigResource types.
constexpr std::int8_t kTopics = 2;
constexpr std::int8_t kBrokers = 4;
constexpr std::int8_t kBrokerLoggers = 8;
constexpr std::int8_t kClientMetrics = 16;
constexpr std::int8_t kGroups = 32;
/// A DLog extension. Kafka clients do not know this type, so it is listed only on explicit request.
constexpr auto kRoles = static_cast<std::int8_t>(metadata::ConfigResource::kRole);
constexpr auto kTenants = static_cast<std::int8_t>(metadata::ConfigResource::kTenant);
constexpr std::int8_t kKnownTypes[] = {kTopics, kBrokers, kBrokerLoggers, kClientMetrics,
                                       kGroups, kRoles,   kTenants};
/// The first version with resource types. Version 0 lists only client metrics resources.
constexpr std::int16_t kFirstTypedVersion = 1;

/// Needs no privilege on the cluster, so that owners can find their tables.
protocol::ListConfigResourcesResponse dropped_topics_response(const Request& request) {
    const node::Core& core = *request.core;
    protocol::ListConfigResourcesResponse response;
    for (const metadata::TopicPtr& topic :
         node::list_dropped_topics(core.view->state(), core.config.access, *request.caller)) {
        const metadata::Definition& dropped = topic->catalog.current;
        response.config_resources.push_back(
            {.resource_name = topic->name,
             .resource_type = protocol::kDroppedTopicResource,
             .last_name = dropped.name,
             .dropped_ms = dropped.time.value / milliseconds(1).ns});
    }
    return response;
}

}  // namespace

port::Task<Response> handle_list_config_resources(Request request) {
    const node::Core& core = *request.core;
    const auto body = decode_request<protocol::ListConfigResourcesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (body->resource_types == std::vector{protocol::kDroppedTopicResource}) {
        auto dropped = dropped_topics_response(request);
        co_return respond(request, dropped);
    }
    const bool is_for_tenant = body->resource_types == std::vector{kRoles} ||
                               body->resource_types == std::vector{kTenants};
    const std::string_view tenant = is_for_tenant ? administered_tenant(request) : "";
    if (!may_administer(request, tenant)) {
        co_return reject_all<protocol::ListConfigResourcesResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    const std::vector<std::int8_t>& types = body->resource_types;
    protocol::ListConfigResourcesResponse response;
    const bool are_known = std::ranges::all_of(types, [](std::int8_t type) {
        return std::ranges::find(kKnownTypes, type) != std::end(kKnownTypes);
    });
    if (!are_known) {
        response.error_code = protocol::ErrorCode::kUnsupportedVersion;
        co_return respond(request, response);
    }
    const auto is_asked = [&](std::int8_t type) {
        return request.version >= kFirstTypedVersion &&
               (types.empty() || std::ranges::find(types, type) != types.end());
    };
    const auto add = [&](std::string name, std::int8_t type) {
        response.config_resources.push_back(
            {.resource_name = std::move(name), .resource_type = type});
    };
    const metadata::State& state = core.view->state();
    if (!types.empty() && is_asked(kRoles)) {
        state.rules().roles().visit_all([&](std::string_view role, const access::NameSet&) {
            if (tenant.empty() || access::tenant_of(role) == tenant) add(std::string(role), kRoles);
            return true;
        });
    }
    if (!types.empty() && is_asked(kTenants)) {
        for (const auto& [name, settings] : state.tenants())
            if (tenant.empty() || name == tenant) add(name, kTenants);
    }
    if (request.version < kFirstTypedVersion || is_asked(kClientMetrics)) {
        for (const auto& [name, configs] : state.client_metrics()) add(name, kClientMetrics);
    }
    if (is_asked(kGroups)) {
        for (const auto& [group, configs] : state.all_group_configs()) add(group, kGroups);
    }
    if (is_asked(kBrokers)) {
        for (const auto& [id, node] : state.nodes()) add(std::to_string(id.value), kBrokers);
    }
    if (is_asked(kTopics)) {
        for (const auto& [name, topic] : state.topics()) {
            if (!topic->catalog.is_hidden()) add(std::string(name), kTopics);
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
