/// DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554).
#include "metadata/scram_users.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "access/tenant.h"
#include "base/bytes.h"
#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/handlers/access_handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/describe_user_scram_credentials.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeUserScramCredentialsResponse;
using protocol::ErrorCode;

DescribeUserScramCredentialsResponse::DescribeUserScramCredentialsResult credentials_description(
    std::string_view user, const metadata::ScramCredentials& credentials) {
    DescribeUserScramCredentialsResponse::DescribeUserScramCredentialsResult result;
    result.user = user;
    result.error_message.reset();
    for (const auto& [mechanism, credential] : credentials) {
        result.credential_infos.push_back(
            {.mechanism = static_cast<std::int8_t>(mechanism),
             .iterations = static_cast<std::int32_t>(credential.iterations)});
    }
    return result;
}

DescribeUserScramCredentialsResponse::DescribeUserScramCredentialsResult credentials_rejection(
    std::string_view user, ErrorCode code, std::string_view message) {
    auto result = credentials_description(user, {});
    result.error_code = code;
    result.error_message = std::string(message) + std::string(user);
    return result;
}

/// Returns one authorization error for each distinct user in the request.
metadata::AlterUserScramCredentialsReply credentials_rejection(
    const metadata::AlterUserScramCredentials& wanted, std::string_view tenant) {
    std::string message = "Authorization failed.";
    if (!tenant.empty())
        message += " A user's name must begin with '" + access::in_tenant(tenant) + "'.";
    std::set<std::string> users;
    for (const auto& deletion : wanted.deletions) users.insert(deletion.user);
    for (const auto& upsertion : wanted.upsertions) users.insert(upsertion.user);
    metadata::AlterUserScramCredentialsReply reply;
    for (const std::string& user : users) {
        reply.emplace_back(user,
                           metadata::Rejection{ErrorCode::kClusterAuthorizationFailed, message});
    }
    return reply;
}

bool may_alter_users(const Request& request, const metadata::AlterUserScramCredentials& wanted) {
    const auto is_own = [&](const auto& one) { return one.user == request.caller->principal.name; };
    if (wanted.deletions.empty() && !wanted.upsertions.empty() &&
        std::ranges::all_of(wanted.upsertions, is_own) &&
        metadata::may_change_own_password(request.core->view->state(), *request.caller))
        return true;
    const std::string_view tenant = administered_tenant(request);
    const auto is_member = [&](const auto& one) { return access::tenant_of(one.user) == tenant; };
    const bool are_members = std::ranges::all_of(wanted.deletions, is_member) &&
                             std::ranges::all_of(wanted.upsertions, is_member);
    return may_administer(request, are_members ? tenant : "");
}

}  // namespace

port::Task<Response> handle_describe_user_scram_credentials(Request request) {
    const node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeUserScramCredentialsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const std::string_view tenant = administered_tenant(request);
    const auto is_visible = [&](std::string_view user) {
        return tenant.empty() || access::tenant_of(user) == tenant;
    };
    if (!may_administer(request, tenant)) {
        co_return reject_all<DescribeUserScramCredentialsResponse>(
            request, ErrorCode::kClusterAuthorizationFailed);
    }
    DescribeUserScramCredentialsResponse response;
    response.error_message.reset();
    const metadata::ScramUsers& users = core.view->state().scram_users();
    if (!body->users || body->users->empty()) {
        users.visit_all([&](std::string_view user, const metadata::ScramCredentials& credentials) {
            if (is_visible(user))
                response.results.push_back(credentials_description(user, credentials));
            return true;
        });
        co_return respond(request, response);
    }
    std::map<std::string_view, int> times_named;
    for (const auto& user : *body->users) ++times_named[user.name];
    for (const auto& [user, times] : times_named) {
        const metadata::ScramCredentials* const found =
            is_visible(user) ? users.find(user) : nullptr;
        if (times > 1) {
            response.results.push_back(credentials_rejection(
                user, ErrorCode::kDuplicateResource,
                "Cannot describe SCRAM credentials for the same user twice in a single "
                "request: "));
        } else if (found == nullptr) {
            response.results.push_back(credentials_rejection(
                user, ErrorCode::kResourceNotFound,
                "Attempt to describe a user credential that does not exist: "));
        } else {
            response.results.push_back(credentials_description(user, *found));
        }
    }
    co_return respond(request, response);
}

port::Task<Response> handle_alter_user_scram_credentials(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::AlterUserScramCredentialsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    metadata::AlterUserScramCredentials wanted;
    for (auto& deletion : body->deletions) {
        wanted.deletions.push_back(
            {.user = std::move(deletion.name), .mechanism = deletion.mechanism});
    }
    for (auto& upsertion : body->upsertions) {
        wanted.upsertions.push_back(
            {.user = std::move(upsertion.name),
             .mechanism = upsertion.mechanism,
             .iterations = upsertion.iterations,
             .salt = std::string(as_text(upsertion.salt)),
             .salted_password = std::string(as_text(upsertion.salted_password))});
    }
    for (const auto& deletion : wanted.deletions) note_user(request, deletion.user);
    for (const auto& upsertion : wanted.upsertions) note_user(request, upsertion.user);
    if (!request.caller->is_owner && request.caller->user_id != 0)
        wanted.requester = request.caller->principal.name;
    metadata::AlterUserScramCredentialsReply reply =
        may_alter_users(request, wanted)
            ? co_await control::change(core, std::move(wanted))
            : credentials_rejection(wanted, administered_tenant(request));
    protocol::AlterUserScramCredentialsResponse response;
    for (auto& [user, rejection] : reply) {
        auto& result = response.results.emplace_back();
        result.user = std::move(user);
        result.error_code = rejection.code;
        result.error_message.reset();
        if (rejection.code != ErrorCode::kNone) result.error_message = std::move(rejection.message);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
