#include "kafka/handlers/configs/alter_tenant.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/system_topics.h"
#include "control/controller.h"
#include "kafka/audit_events.h"
#include "metadata/tenants/changes.h"
#include "node/core.h"
#include "node/subjects/schema_source.h"

namespace dlog::kafka {

namespace {

/// Lets the audit event list the users, roles and ACLs that come or go with the tenant.
void note_tenant_access(const Request& request, const std::string& tenant) {
    const metadata::State& state = request.core->view->state();
    access::Entries touched{.rules = state.rules().matching({.tenant = tenant})};
    const auto collect_into = [&](std::vector<std::string>& names) {
        return [&](std::string_view name, const auto&) {
            if (access::tenant_of(name) == tenant) names.emplace_back(name);
            return true;
        };
    };
    state.scram_users().visit_all(collect_into(touched.users));
    state.rules().roles().visit_all(collect_into(touched.roles));
    // A role implies its ACLs.
    std::erase_if(touched.rules,
                  [](const auto& rule) { return rule.principal.starts_with(access::kRoleType); });
    if (request.trail != nullptr) request.trail->touched = std::move(touched);
}

port::Task<metadata::Rejection> delete_tenant_subjects(node::Core* core, std::string tenant) {
    if (core->view->find(kSchemasTopicName) == nullptr) co_return {};
    const auto deleted =
        co_await core->part<subjects::SchemaSource>().delete_subjects(std::move(tenant));
    if (deleted) co_return {};
    co_return metadata::Rejection{
        protocol::ErrorCode::kPolicyViolation,
        "The tenant's schemas cannot be deleted: " + deleted.error().message};
}

}  // namespace

port::Task<metadata::Rejection> alter_tenant(const Request* request,
                                             metadata::AlterConfigs alteration) {
    using protocol::ErrorCode;
    node::Core& core = *request->core;
    const std::string tenant = alteration.resources.at(0).name;
    const bool deletes = !alteration.validate_only &&
                         std::ranges::any_of(alteration.resources[0].changes, [](const auto& one) {
                             return one.name == metadata::kTenantActionSetting &&
                                    one.value == "delete" &&
                                    one.operation == metadata::ConfigOperation::kSet;
                         });
    if (deletes) {
        // The subjects go first, because only a tenant that still exists can be deleted again.
        metadata::AlterConfigs trial = alteration;
        trial.validate_only = true;
        metadata::Rejection obstacle = (co_await control::change(core, std::move(trial))).at(0);
        if (obstacle.code == ErrorCode::kNone)
            obstacle = co_await delete_tenant_subjects(&core, tenant);
        if (obstacle.code != ErrorCode::kNone) co_return obstacle;
        note_tenant_access(*request, tenant);
    }
    const metadata::Rejection outcome =
        (co_await control::change(core, std::move(alteration))).at(0);
    if (outcome.code != ErrorCode::kNone) co_return outcome;
    // The tenant's clients may have registered schemas meanwhile.
    if (deletes) co_return co_await delete_tenant_subjects(&core, tenant);
    note_tenant_access(*request, tenant);
    co_return outcome;
}

metadata::Rejection check_tenant_role(const Request& request,
                                      const metadata::AlteredResource& resource) {
    const std::string_view tenant = access::tenant_of(*request.caller);
    if (tenant.empty() || resource.type != metadata::ConfigResource::kRole) return {};
    constexpr auto kDenied = protocol::ErrorCode::kClusterAuthorizationFailed;
    for (const auto& [name, operation, member] : resource.changes) {
        if (operation == metadata::ConfigOperation::kAppend &&
            access::tenant_of_principal(member.value_or("")) != tenant)
            return {kDenied, "A member must be a user whose name begins with '" +
                                 access::in_tenant(tenant) + "'."};
        if (operation == metadata::ConfigOperation::kDelete &&
            resource.name == access::in_tenant(tenant, access::kAdministratorsRole))
            return {kDenied, "A tenant cannot delete the role of its administrators."};
    }
    return {};
}

}  // namespace dlog::kafka
