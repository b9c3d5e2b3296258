/// AlterConfigs and IncrementalAlterConfigs, which the controller executes.
#include <utility>

#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace dlog::kafka {

namespace {

using protocol::AlterConfigsRequest;
using protocol::IncrementalAlterConfigsRequest;

metadata::ConfigOperation operation_of(const AlterConfigsRequest::AlterableConfig&) {
    return metadata::ConfigOperation::kSet;
}

metadata::ConfigOperation operation_of(
    const IncrementalAlterConfigsRequest::AlterableConfig& config) {
    return static_cast<metadata::ConfigOperation>(config.config_operation);
}

/// The two requests differ only in the operation field, and their responses have the same shape.
template <class Body>
port::Task<Response> handle(Request request, bool replaces_all) {
    node::Core& core = *request.core;
    auto body = decode_request<Body>(request);
    if (!body) co_return undecodable(request, body.error());
    metadata::AlterConfigs alteration{.replaces_all = replaces_all,
                                      .validate_only = body->validate_only,
                                      .author = author_of(request)};
    note_dry_run(request, body->validate_only);
    typename Body::Response response;
    std::erase_if(body->resources, [&](const auto& asked) {
        const auto type = static_cast<metadata::ConfigResource>(asked.resource_type);
        const auto denied = check_config_access(request, type, asked.resource_name);
        if (denied == protocol::ErrorCode::kNone) return false;
        response.responses.push_back({.error_code = denied,
                                      .error_message = "Authorization failed.",
                                      .resource_type = asked.resource_type,
                                      .resource_name = asked.resource_name});
        return true;
    });
    for (auto& asked : body->resources) {
        metadata::AlteredResource& resource = alteration.resources.emplace_back();
        resource.type = static_cast<metadata::ConfigResource>(asked.resource_type);
        resource.name = asked.resource_name;
        if (resource.type == metadata::ConfigResource::kRole) note_role(request, resource.name);
        for (auto& config : asked.configs) {
            resource.changes.push_back({.name = std::move(config.name),
                                        .operation = operation_of(config),
                                        .value = std::move(config.value)});
        }
    }
    auto reply = co_await control::change(core, std::move(alteration));
    for (std::size_t i = 0; i < reply.size(); ++i) {
        auto& answer = response.responses.emplace_back();
        answer.resource_type = body->resources[i].resource_type;
        answer.resource_name = std::move(body->resources[i].resource_name);
        answer.error_code = reply[i].code;
        answer.error_message = std::nullopt;
        if (reply[i].code != protocol::ErrorCode::kNone) {
            answer.error_message = std::move(reply[i].message);
        }
    }
    co_return respond(request, response);
}

}  // namespace

port::Task<Response> handle_alter_configs(Request request) {
    return handle<AlterConfigsRequest>(std::move(request), true);
}

port::Task<Response> handle_incremental_alter_configs(Request request) {
    return handle<IncrementalAlterConfigsRequest>(std::move(request), false);
}

}  // namespace dlog::kafka
