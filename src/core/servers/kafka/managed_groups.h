/// The steps that the handlers of share groups and streams groups have in common.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/group_routing.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"

namespace dlog::kafka {

/// Returns the response if the client may not send this heartbeat, which names `topics`.
template <class Message, class Names>
[[nodiscard]] std::optional<Message> check_managed_heartbeat(const Request& request,
                                                             std::string_view group_id,
                                                             const Names& topics) {
    Message rejection;
    const auto is_allowed = [&](std::string_view name) { return may_use_topic(request, name); };
    if (!may_use_group(request, group_id)) {
        rejection.error_code = protocol::ErrorCode::kGroupAuthorizationFailed;
    } else if (!std::ranges::all_of(topics, is_allowed)) {
        rejection.error_code = protocol::ErrorCode::kTopicAuthorizationFailed;
    } else {
        return std::nullopt;
    }
    return rejection;
}

/// Handles a describe request. A group is described only to a client that may describe all topics
/// that `topics_of(described)` returns.
template <class Body, class Input, class TopicsOf>
[[nodiscard]] port::Task<Response> describe_managed_groups(Request request, TopicsOf topics_of) {
    using Described = typename Body::Response::DescribedGroup;
    auto body = decode_request<Body>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->group_ids, std::identity());
    typename Body::Response response;
    const auto is_listed = [&](std::string_view name) {
        return may(request, access::Operation::kDescribe, access::ResourceType::kTopic, name);
    };
    for (const std::string& group_id : body->group_ids) {
        co_await share_loop(&request);
        coordinators::GroupResult reply =
            co_await route_group_request(request, group_id, Input{.group_id = group_id});
        Described& group = response.groups.emplace_back();
        if (!reply) {
            group.error_code = reply.error();
        } else if (auto& found = std::get<Described>(reply->message);
                   std::ranges::all_of(topics_of(found), is_listed)) {
            group = std::move(found);
        } else {
            group.error_code = protocol::ErrorCode::kTopicAuthorizationFailed;
            group.error_message = "The group uses topics that the client may not describe.";
        }
        group.group_id = group_id;
        if (body->include_authorized_operations && group.error_code == protocol::ErrorCode::kNone) {
            group.authorized_operations =
                allowed_operations(request, access::ResourceType::kGroup, group_id);
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
