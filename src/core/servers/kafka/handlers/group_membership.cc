/// JoinGroup, SyncGroup, Heartbeat, LeaveGroup and ConsumerGroupHeartbeat (KIP-848). Each is routed
/// to its group's coordinator.
#include <utility>

#include "coordination/runtime/groups.h"
#include "kafka/authorization.h"
#include "kafka/group_routing.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/topic_privileges.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/heartbeat.h"
#include "protocol/messages/join_group.h"
#include "protocol/messages/leave_group.h"
#include "protocol/messages/sync_group.h"

namespace dlog::kafka {

namespace {

/// Encodes the coordinator's reply, or a response that contains only the error code.
template <class Message>
Response coordinator_response(const Request& request, coordinators::GroupResult& answer) {
    if (answer) return respond(request, std::get<Message>(answer->message));
    Message rejection;
    rejection.error_code = answer.error();
    return respond(request, rejection);
}

constexpr std::int16_t kFirstLeaveOfMany = 3;

}  // namespace

port::Task<Response> handle_join_group(Request request) {
    const auto body = decode_request<protocol::JoinGroupRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const std::string host = host_of(request.peer);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::Join{.caller = {.client_id = request.client_id, .host = host},
                           .version = request.version,
                           .request = *body});
    if (reply) co_return coordinator_response<protocol::JoinGroupResponse>(request, reply);
    protocol::JoinGroupResponse rejection;
    rejection.error_code = reply.error();
    rejection.protocol_name = "";
    rejection.member_id = body->member_id;
    co_return respond(request, rejection);
}

port::Task<Response> handle_sync_group(Request request) {
    const auto body = decode_request<protocol::SyncGroupRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const RequestPrivileges privileges(request);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::Sync{.request = *body, .caller = {.privileges = &privileges}});
    co_return coordinator_response<protocol::SyncGroupResponse>(request, reply);
}

port::Task<Response> handle_heartbeat(Request request) {
    const auto body = decode_request<protocol::HeartbeatRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const RequestPrivileges privileges(request);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::Heartbeat{.request = *body, .caller = {.privileges = &privileges}});
    co_return coordinator_response<protocol::HeartbeatResponse>(request, reply);
}

port::Task<Response> handle_leave_group(Request request) {
    auto body = decode_request<protocol::LeaveGroupRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const bool is_of_one = request.version < kFirstLeaveOfMany;
    if (is_of_one) body->members.push_back({.member_id = std::move(body->member_id)});
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id, coordination::Leave{.request = *body});
    if (reply && is_of_one) {
        auto& message = std::get<protocol::LeaveGroupResponse>(reply->message);
        if (message.error_code == protocol::ErrorCode::kNone && !message.members.empty()) {
            message.error_code = message.members.front().error_code;
        }
        message.members.clear();
    }
    co_return coordinator_response<protocol::LeaveGroupResponse>(request, reply);
}

port::Task<Response> handle_consumer_group_heartbeat(Request request) {
    const auto body = decode_request<protocol::ConsumerGroupHeartbeatRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    // As in Kafka, a group authorization error, returned below, takes precedence over topic errors.
    if (body->subscribed_topic_names && is_group_listed(request, body->group_id)) {
        for (const std::string& name : *body->subscribed_topic_names) {
            if (may_use_topic(request, name)) continue;
            co_return reject_all<protocol::ConsumerGroupHeartbeatResponse>(
                request, protocol::ErrorCode::kTopicAuthorizationFailed);
        }
    }
    const std::string host = host_of(request.peer);
    const RequestPrivileges privileges(request);
    coordinators::GroupResult reply = co_await route_member_request(
        request, body->group_id,
        coordination::ConsumerHeartbeat{
            .caller = {.client_id = request.client_id, .host = host, .privileges = &privileges},
            .request = *body});
    co_return coordinator_response<protocol::ConsumerGroupHeartbeatResponse>(request, reply);
}

}  // namespace dlog::kafka
