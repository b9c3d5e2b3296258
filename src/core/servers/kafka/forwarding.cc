#include "kafka/forwarding.h"

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/assert.h"
#include "control/caller_fields.h"
#include "control/controller_calls.h"
#include "control/metadata_leases.h"
#include "kafka/api_table.h"
#include "kafka/audit_events.h"
#include "kafka/capabilities.h"
#include "kafka/handlers/respond.h"
#include "metadata/alter_configs.h"
#include "metadata/scram_users.h"
#include "node/core.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace dlog::kafka {

namespace {

control::ClientCall call_of(const Request& request) {
    DLOG_ASSERT(capability_of(request) == nullptr, request.api->name);
    control::ClientCall call;
    call.api_key = request.api->key;
    call.api_version = request.version;
    call.correlation_id = request.correlation_id;
    call.client_id = request.client_id;
    call.peer = request.peer;
    call.body = request.body;
    control::put_caller(call, *request.caller);
    call.has_token = request.caller->has_token;
    call.user_id = request.caller->user_id;
    call.password_id = request.caller->password_id;
    return call;
}

Response forwarded_response(Buffer frame) {
    Response response;
    response.parts.emplace_back(std::move(frame));
    return response;
}

/// True if a node that lacks the setting could delete records that it protects.
bool may_protect_records(std::string_view setting) {
    return setting == "legal.hold" || setting.starts_with("retention.");
}

template <class Message>
bool alters_protection(const Request& request) {
    constexpr bool kResetsOthers = std::is_same_v<Message, protocol::AlterConfigsRequest>;
    const auto body = decode_request<Message>(request);
    return body && std::ranges::any_of(body->resources, [](const auto& resource) {
               using enum metadata::ConfigResource;
               const auto type = static_cast<metadata::ConfigResource>(resource.resource_type);
               const auto protects = [](const auto& one) { return may_protect_records(one.name); };
               return type == kRole || type == kTenant || type == kCaller ||
                      (type == kTopic &&
                       (kResetsOthers || std::ranges::any_of(resource.configs, protects)));
           });
}

bool revokes(const Request& request) {
    switch (static_cast<protocol::ApiKey>(request.api->key)) {
        case protocol::ApiKey::kAlterConfigs:
            return alters_protection<protocol::AlterConfigsRequest>(request);
        case protocol::ApiKey::kIncrementalAlterConfigs:
            return alters_protection<protocol::IncrementalAlterConfigsRequest>(request);
        default:
            return request.api->revokes;
    }
}

template <class Message>
bool is_validation(const Request& request) {
    const auto body = decode_request<Message>(request);
    return body && body->validate_only;
}

/// SQL's DDL is checked with these requests.
bool only_validates(const Request& request) {
    switch (static_cast<protocol::ApiKey>(request.api->key)) {
        case protocol::ApiKey::kCreateTopics:
            return is_validation<protocol::CreateTopicsRequest>(request);
        case protocol::ApiKey::kIncrementalAlterConfigs:
            return is_validation<protocol::IncrementalAlterConfigsRequest>(request);
        default:
            return false;
    }
}

}  // namespace

port::Task<Response> handle_on_controller(Request request) {
    node::Core& core = *request.core;
    // The controller would not see the caveats. The local handler denies the request.
    if (core.shared.cluster == nullptr || capability_of(request) != nullptr)
        co_return co_await handle_audited(std::move(request));
    bool is_learned = true;
    const bool changes_nothing = only_validates(request);
    std::optional<Buffer> frame =
        co_await control::forward_request(core, call_of(request), &is_learned, changes_nothing);
    // Do not report success before this node has applied the change: the client would expect, for
    // example, a new ACL to be in effect here.
    if (!is_learned)
        co_return broken_request("this node has not yet applied the change that it forwarded");
    const bool is_revocation = !changes_nothing && revokes(request);
    const node::MetadataPtr before = core.view;
    const bool is_forwarded = frame.has_value();
    Response response;
    if (is_forwarded) {
        response = forwarded_response(*std::move(frame));
    } else if (metadata::is_deleted(core.view->state(), *request.caller)) {
        co_return broken_request("the user has been deleted, or its password changed");
    } else {
        // No other node is the controller. The local handler responds, possibly with a
        // no-controller error.
        response = co_await handle_audited(std::move(request));
    }
    if (!is_revocation) co_return response;
    const bool is_decided =
        is_forwarded || core.view != before || co_await control::is_controller(core);
    if (is_decided && !co_await control::enforce_metadata(&core))
        co_return broken_request("this node cannot confirm that all nodes have the change");
    co_return response;
}

port::Task<std::optional<Response>> forward_to_controller(Request* request) {
    node::Core& core = *request->core;
    if (core.shared.cluster == nullptr || capability_of(*request) != nullptr)
        co_return std::nullopt;
    std::optional<Buffer> frame = co_await control::forward_request(core, call_of(*request));
    if (!frame) co_return std::nullopt;
    co_return forwarded_response(*std::move(frame));
}

}  // namespace dlog::kafka
