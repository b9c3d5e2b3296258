#include "console/access_edit_route.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/json.h"
#include "base/result.h"
#include "client/admin/access.h"
#include "console/access_edit.h"
#include "console/change_request.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

/// Returns the name of the Kafka request that makes the edit.
std::string_view request_name_of(const AccessEdit& edit) {
    if (!edit.user.empty()) return "AlterUserScramCredentials";
    if (!edit.role.empty()) return "IncrementalAlterConfigs";
    return edit.action == AccessEdit::Action::kAddRules ? "CreateAcls" : "DeleteAcls";
}

Task<client::Result<void>> delete_exact_rules(const Request* request, const AccessEdit* edit) {
    std::vector<access::RuleFilter> filters;
    for (const access::Rule& rule : edit->rules) {
        filters.push_back({rule.resource_type, rule.pattern_type, rule.resource_name,
                           rule.principal, rule.host, rule.operation, rule.permission});
    }
    DLOG_CO_TRY_ASSIGN(
        const client::DeletedRules deleted,
        co_await client::delete_rules(request->cluster, std::move(filters), request->deadline));
    if (!deleted.rules.empty()) co_return client::Result<void>();
    co_return client::refused("no matching ACL");
}

Task<client::Result<void>> delete_named_user(const Request* request, std::string name) {
    DLOG_CO_TRY_ASSIGN(const std::vector<client::User> users,
                       co_await client::describe_users(request->cluster, request->deadline));
    const auto user = std::ranges::find(users, name, &client::User::name);
    if (user == users.end()) co_return client::Result<void>();
    co_return co_await client::delete_user(request->cluster, *user, request->deadline);
}

Task<client::Result<void>> apply_edit(const Request* request, const AccessEdit* edit) {
    using enum AccessEdit::Action;
    client::Cluster& cluster = request->cluster;
    const auto alter_role = [&](client::RoleChange change) {
        return client::alter_role(cluster, change, edit->role, edit->member, request->deadline);
    };
    switch (edit->action) {
        case kAddRules: {
            DLOG_CO_TRY(co_await client::create_rules(cluster, edit->rules, request->deadline));
            co_return client::Result<void>();
        }
        case kDeleteRules:
            co_return co_await delete_exact_rules(request, edit);
        case kCreateUser:
        case kSetPassword:
            co_return co_await client::set_password(cluster, edit->user, edit->password,
                                                    request->deadline);
        case kDeleteUser:
            co_return co_await delete_named_user(request, edit->user);
        case kCreateRole:
            co_return co_await alter_role(client::RoleChange::kCreate);
        case kDeleteRole:
            co_return co_await alter_role(client::RoleChange::kDelete);
        case kGrantRole:
            co_return co_await alter_role(client::RoleChange::kGrant);
        case kRevokeRole:
            co_return co_await alter_role(client::RoleChange::kRevoke);
    }
    DLOG_UNREACHABLE();
}

Task<RouteResult<Response>> check_and_edit(const Request* request) {
    DLOG_CO_TRY_ASSIGN(const Change change, requested_change(*request, "force"));
    const auto edit = parse_access_edit(change.body);
    if (!edit) co_return web::json_rejection(400, edit.error());
    node::Core& core = request->core();
    // The prediction reveals which users and ACLs exist, so the privilege is checked first.
    const auto allowed = authorize(*request, access::Operation::kAlter,
                                   access::ResourceType::kCluster, access::kClusterName);
    if (!allowed) {
        co_await web::audit_change(&core, request->caller, request_name_of(*edit),
                                   "cluster:" + std::string(access::kClusterName), allowed.error());
        co_return web::json_rejection(
            403, "Changing users, roles and ACLs requires the Alter privilege on the cluster.",
            "dlog acl add --allow NAME --operation alter --cluster");
    }
    const auto effect =
        effect_of(*edit, Access(core.view->state()), core.config.access, request->caller);
    if (!effect) co_return web::json_rejection(409, effect.error());
    if (!change.is_dry_run) {
        const std::string* const force = request->message.head.parameter("force");
        if (effect->locks_out && (force == nullptr || *force != "true")) {
            co_return web::json_rejection(409, effect->warnings.front(),
                                          "Nothing was changed. To confirm, add force=true.");
        }
        DLOG_CO_TRY(as_route_result(co_await apply_edit(request, &*edit)));
    }
    co_return web::json_response(
        json_object({{"is_dry_run", json_bool(change.is_dry_run)},
                     {"locks_out", json_bool(effect->locks_out)},
                     {"warnings", json_array(effect->warnings, json_string)}}));
}

}  // namespace

Task<Response> edit_access(const Request* request) {
    return either(check_and_edit(request));
}

}  // namespace dlog::console
