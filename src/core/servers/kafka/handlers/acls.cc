/// DescribeAcls, CreateAcls and DeleteAcls.
#include "metadata/acls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "access/tenant.h"
#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/compute_pool.h"
#include "kafka/handlers/access_handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

constexpr ErrorCode kNoRight = ErrorCode::kClusterAuthorizationFailed;
constexpr std::string_view kFirstRule =
    "These are the first ACLs: from now on, operations that no ACL allows are denied.";
constexpr std::string_view kLastRule =
    "These were the last ACLs: from now on, all operations are allowed for everyone.";

/// Whether all operations are allowed because there are no ACLs.
bool is_open(const node::Core& core) {
    return core.config.access.is_open_without_rules && core.view->state().rules().size() == 0;
}

std::optional<std::string> message_of(metadata::Rejection rejection) {
    if (rejection.code == ErrorCode::kNone) return std::nullopt;
    return std::move(rejection.message);
}

template <class Number>
std::int8_t number(Number value) {
    return static_cast<std::int8_t>(value);
}

/// DescribeAcls and DeleteAcls use the same field names for a filter.
template <class Filter>
metadata::DeleteAcls::Filter filter_in(Filter& asked) {
    return {.names = {.resource_name = std::move(asked.resource_name_filter),
                      .principal = std::move(asked.principal_filter),
                      .host = std::move(asked.host_filter)},
            .numbers = {.resource_type = asked.resource_type_filter,
                        .pattern_type = asked.pattern_type_filter,
                        .operation = asked.operation,
                        .permission = asked.permission_type}};
}

void list_rules(std::vector<access::Rule> rules, protocol::DescribeAclsResponse& response) {
    std::map<std::tuple<access::ResourceType, access::PatternType, std::string>, std::size_t>
        places;
    for (access::Rule& rule : rules) {
        const auto [place, is_new] =
            places.emplace(std::tuple(rule.resource_type, rule.pattern_type, rule.resource_name),
                           response.resources.size());
        if (is_new) {
            response.resources.push_back({.resource_type = number(rule.resource_type),
                                          .resource_name = std::move(rule.resource_name),
                                          .pattern_type = number(rule.pattern_type),
                                          .acls = {}});
        }
        response.resources[place->second].acls.push_back(
            {.principal = std::move(rule.principal),
             .host = std::move(rule.host),
             .operation = number(rule.operation),
             .permission_type = number(rule.permission)});
    }
}

}  // namespace

port::Task<Response> handle_describe_acls(Request request) {
    const node::Core& core = *request.core;
    auto body = decode_request<protocol::DescribeAclsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const std::string_view tenant = administered_tenant(request);
    if (!may_administer(request, tenant)) {
        co_return reject_all<protocol::DescribeAclsResponse>(request, kNoRight);
    }
    protocol::DescribeAclsResponse response;
    metadata::DeleteAcls::Filter asked = filter_in(*body);
    asked.names.tenant = tenant;
    auto filter = access::make_filter(std::move(asked.names), asked.numbers);
    if (!filter) {
        response.error_code = ErrorCode::kInvalidRequest;
        response.error_message = std::move(filter.error());
        co_return respond(request, response);
    }
    constexpr std::size_t kOnLoopRulesMax = 4096;
    const node::MetadataPtr view = core.view;
    const access::Rules& rules = view->state().rules();
    complete_response(request, response);
    Response encoded;
    const auto describe = [&] {
        list_rules(rules.matching(*filter), response);
        encoded = encode_response(request, std::exchange(response, {}));
    };
    if (rules.size() <= kOnLoopRulesMax) {
        describe();
    } else {
        co_await offload_for(*request.core, *request.caller)(describe);
    }
    co_return encoded;
}

port::Task<Response> handle_create_acls(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::CreateAclsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::CreateAclsResponse response;
    const std::string_view tenant = administered_tenant(request);
    const bool is_within_tenant = std::ranges::all_of(body->creations, [&](const auto& one) {
        return access::tenant_of_rule(
                   {.resource_type = static_cast<access::ResourceType>(one.resource_type),
                    .resource_name = one.resource_name,
                    .principal = one.principal}) == tenant;
    });
    if (!may_administer(request, is_within_tenant ? tenant : "")) {
        response.results.resize(body->creations.size(), {.error_code = kNoRight});
        if (!tenant.empty()) {
            response.results.front().error_message =
                "The names of an ACL's principal and resource must begin with '" +
                access::in_tenant(tenant) + "'.";
        }
        co_return respond(request, response);
    }
    metadata::CreateAcls wanted{.creations = {},
                                .is_from_operator = access::tenant_of(*request.caller).empty()};
    for (auto& asked : body->creations) {
        wanted.creations.push_back({.names = {.resource_name = std::move(asked.resource_name),
                                              .principal = std::move(asked.principal),
                                              .host = std::move(asked.host)},
                                    .numbers = {.resource_type = asked.resource_type,
                                                .pattern_type = asked.resource_pattern_type,
                                                .operation = asked.operation,
                                                .permission = asked.permission_type}});
    }
    for (const auto& [names, numbers] : wanted.creations) {
        co_await share_loop(&request);
        const auto rule = access::make_rule(names, numbers);
        if (rule && access::check_rule(*rule)) note_rule(request, *rule);
    }
    const bool was_open = is_open(core);
    auto reply = co_await control::change(core, std::move(wanted));
    for (metadata::Rejection& rejection : reply) {
        auto& result = response.results.emplace_back();
        result.error_code = rejection.code;
        result.error_message = message_of(std::move(rejection));
    }
    // Clients other than DLog's ignore the error message of a successful result.
    if (was_open && !is_open(core) && !response.results.front().error_message) {
        response.results.front().error_message = kFirstRule;
    }
    co_return respond(request, response);
}

port::Task<Response> handle_delete_acls(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<protocol::DeleteAclsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::DeleteAclsResponse response;
    const std::string_view tenant = administered_tenant(request);
    if (!may_administer(request, tenant)) {
        response.filter_results.resize(body->filters.size(), {.error_code = kNoRight});
        co_return respond(request, response);
    }
    metadata::DeleteAcls wanted;
    for (auto& asked : body->filters)
        wanted.filters.emplace_back(filter_in(asked)).names.tenant = tenant;
    const bool was_open = is_open(core);
    auto reply = co_await control::change(core, std::move(wanted));
    const bool is_last = !was_open && is_open(core);
    for (metadata::DeletedAcls& deleted : reply) {
        auto& result = response.filter_results.emplace_back();
        result.error_code = deleted.rejection.code;
        result.error_message = message_of(std::move(deleted.rejection));
        if (result.error_code != ErrorCode::kNone) continue;
        if (is_last) result.error_message = kLastRule;
        for (access::Rule& rule : deleted.rules) {
            co_await share_loop(&request);
            note_rule(request, rule);
            result.matching_acls.push_back({.error_message = std::nullopt,
                                            .resource_type = number(rule.resource_type),
                                            .resource_name = std::move(rule.resource_name),
                                            .pattern_type = number(rule.pattern_type),
                                            .principal = std::move(rule.principal),
                                            .host = std::move(rule.host),
                                            .operation = number(rule.operation),
                                            .permission_type = number(rule.permission)});
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
