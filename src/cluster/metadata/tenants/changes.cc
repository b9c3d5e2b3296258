#include "metadata/tenants/changes.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "base/result.h"
#include "metadata/acls.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/features.h"
#include "metadata/nodes.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/state.h"
#include "metadata/tenants/settings.h"

namespace dlog::metadata {

using access::tenant_of;
using protocol::ErrorCode;

namespace {

/// Returns the records that remove the users, roles, ACLs, tokens and groups of the namespace.
std::vector<Record> access_removals(const State& state, std::string_view tenant) {
    std::vector<Record> records;
    for (const access::Rule& rule : state.rules().matching({})) {
        if (access::tenant_of_principal(rule.principal) == tenant ||
            access::tenant_of_resource(rule.resource_type, rule.resource_name) == tenant)
            records.emplace_back(acl_record(rule, true));
    }
    state.rules().roles().visit_all([&](std::string_view role, const access::NameSet& members) {
        if (tenant_of(role) == tenant) {
            records.emplace_back(RoleRecord{.role = std::string(role), .is_removed = true});
            return true;
        }
        return members.visit_all([&](std::string_view member, std::monostate) {
            if (access::tenant_of_principal(member) == tenant)
                records.emplace_back(RoleMemberRecord{
                    .role = std::string(role), .member = std::string(member), .is_removed = true});
            return true;
        });
    });
    state.scram_users().visit_all([&](std::string_view user, const ScramCredentials& credentials) {
        if (tenant_of(user) != tenant) return true;
        for (const auto& [mechanism, credential] : credentials)
            records.emplace_back(
                ScramCredentialRecord{.user = std::string(user),
                                      .mechanism = static_cast<std::int8_t>(mechanism),
                                      .is_removed = true});
        return true;
    });
    state.delegation_tokens().visit_all([&](std::string_view id, const DelegationToken& token) {
        if (access::tenant_of_principal(token.owner) == tenant)
            records.emplace_back(
                DelegationTokenRecord{.token_id = std::string(id), .is_removed = true});
        return true;
    });
    for (const auto& [group, settings] : state.all_group_configs()) {
        if (access::tenant_of_resource(access::ResourceType::kGroup, group) != tenant) continue;
        for (const auto& [name, value] : settings)
            records.emplace_back(
                GroupConfigRecord{.group_id = group, .name = name, .value = std::nullopt});
    }
    return records;
}

std::expected<std::vector<Record>, Rejection> tenant_removal(const State& state,
                                                             const std::string& tenant) {
    std::vector<Record> records = access_removals(state, tenant);
    for (const auto& [name, topic] : state.topics()) {
        if (tenant_of(topic->catalog.current.name) != tenant) continue;
        DLOG_TRY(check_unprotected(*topic));
        records.emplace_back(removal_record(topic->id));
    }
    if (const ClientQuotasPtr& quotas = state.client_quotas()) {
        for (const auto& [entity, values] :
             quotas->matching({.exact = {}, .any = {QuotaEntityType::kUser}})) {
            if (tenant_of(entity.at(QuotaEntityType::kUser).value_or("")) != tenant) continue;
            for (const auto& [key, value] : values)
                records.emplace_back(quota_record(entity, key, std::nullopt));
        }
    }
    records.emplace_back(TenantRecord{.tenant = tenant, .is_removed = true});
    return records;
}

std::expected<void, Rejection> check_new_tenant(const State& state, const std::string& tenant,
                                                bool adopts) {
    if (auto fault = feature_level_error(state, kComplianceLevel, "A tenant"); !fault.empty())
        return reject(ErrorCode::kUnsupportedVersion, std::move(fault));
    if (!access::is_tenant_name(tenant)) {
        return reject(ErrorCode::kInvalidRequest,
                      "A tenant's name has up to 40 lowercase letters and digits, which single '-' "
                      "or '_' may separate. "
                      "It cannot begin with dlog or pg_, or name a built-in database or schema.");
    }
    if (state.topic(tenant + '.') != nullptr)
        return reject(ErrorCode::kDuplicateResource,
                      "The default database has a schema with this name.");
    if (adopts) return {};
    if (state.tenants().contains(tenant))
        return reject(ErrorCode::kDuplicateResource, "The tenant already exists.");
    const auto is_member = [&](const auto& entry) {
        return tenant_of(entry.second->catalog.current.name) == tenant;
    };
    if (std::ranges::none_of(state.topics(), is_member) && access_removals(state, tenant).empty())
        return {};
    return reject(ErrorCode::kDuplicateResource,
                  "Topics, users or ACLs with the prefix '" + access::in_tenant(tenant) +
                      "' exist. Use --adopt to give them to the tenant.");
}

/// As in PostgreSQL, all users may at first connect to the database, LISTEN and NOTIFY.
void add_initial_privileges(const std::string& tenant, std::vector<Record>& records) {
    using enum access::ResourceType;
    const std::string role = access::in_tenant(tenant, access::kAdministratorsRole);
    records.emplace_back(RoleRecord{.role = role});
    for (const access::ResourceType type : {kTopic, kGroup, kTransactionalId}) {
        records.emplace_back(acl_record({.resource_type = type,
                                         .pattern_type = access::PatternType::kPrefixed,
                                         .resource_name = access::in_tenant(tenant),
                                         .principal = "Role:" + role}));
    }
    const auto allow_all_users = [&](access::Operation operation, std::string_view topic) {
        records.emplace_back(acl_record({.resource_name = access::in_tenant(tenant, topic),
                                         .principal = access::every_user_of(tenant),
                                         .operation = operation}));
    };
    allow_all_users(access::Operation::kRead, "");
    allow_all_users(access::Operation::kRead, "__notifications");
    allow_all_users(access::Operation::kWrite, "__notifications");
}

}  // namespace

std::expected<void, Rejection> alter_tenant(const State& state, const AlteredResource& resource,
                                            std::vector<Record>& records) {
    const std::string& tenant = resource.name;
    const auto known = state.tenants().find(tenant);
    ConfigMap settings = known == state.tenants().end() ? ConfigMap() : known->second;
    std::string action;
    for (const auto& [name, operation, value] : resource.changes) {
        if (operation == ConfigOperation::kDelete) {
            settings.erase(name);
        } else if (operation != ConfigOperation::kSet) {
            return reject(ErrorCode::kInvalidConfig,
                          "A tenant's settings can only be set or deleted.");
        } else if (name == kTenantActionSetting) {
            action = *value;
        } else if (auto valid = check_tenant_config(name, *value); !valid) {
            return reject(ErrorCode::kInvalidConfig, std::move(valid.error()));
        } else {
            settings[name] = *value;
        }
    }
    if (action == "create" || action == "adopt") {
        DLOG_TRY(check_new_tenant(state, tenant, action == "adopt"));
        // A restore has already applied the tenant's own privileges.
        if (state.rules().roles().find(access::in_tenant(tenant, access::kAdministratorsRole)) ==
            nullptr)
            add_initial_privileges(tenant, records);
    } else if (known == state.tenants().end()) {
        return reject(ErrorCode::kResourceNotFound,
                      "There is no such tenant. See `dlog tenant list`.");
    } else if (action == "delete") {
        DLOG_TRY_ASSIGN(const auto removal, tenant_removal(state, tenant));
        records.insert(records.end(), removal.begin(), removal.end());
        return {};
    } else if (!action.empty()) {
        return reject(ErrorCode::kInvalidRequest, "A tenant's action is create, adopt or delete.");
    }
    records.emplace_back(tenant_record(tenant, settings));
    return {};
}

TenantRecord tenant_record(std::string tenant, const ConfigMap& settings) {
    TenantRecord record{.tenant = std::move(tenant)};
    for (const auto& [name, value] : settings) record.settings.push_back({name, value});
    return record;
}

}  // namespace dlog::metadata
