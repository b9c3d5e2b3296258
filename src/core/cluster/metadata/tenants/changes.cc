#include "metadata/tenants/changes.h"

#include <algorithm>
#include <utility>

#include "access/caller_text.h"
#include "access/tenant.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "metadata/acls.h"
#include "metadata/catalog/changes.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/state.h"
#include "metadata/tenants/settings.h"

namespace dlog::metadata {

using access::tenant_of;
using protocol::ErrorCode;

namespace {

/// This empty role marks the name of a deleted tenant, whose groups and copies may still exist.
constexpr std::string_view kTombstoneRole = "deleted-tenant";

bool has_tenant_role(const State& state, std::string_view tenant, std::string_view role) {
    return state.rules().roles().find(access::in_tenant(tenant, role)) != nullptr;
}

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
    records.emplace_back(RoleRecord{.role = access::in_tenant(tenant, kTombstoneRole)});
    return records;
}

std::expected<void, Rejection> check_new_tenant(const State& state, const std::string& tenant,
                                                std::string_view action) {
    if (!access::is_tenant_name(tenant)) {
        return reject(ErrorCode::kInvalidRequest,
                      "A tenant's name has up to 40 lowercase letters and digits, which single '-' "
                      "or '_' may separate. "
                      "It cannot begin with dlog or pg_, or name a built-in database or schema.");
    }
    if (state.topic(tenant + '.') != nullptr)
        return reject(ErrorCode::kPolicyViolation,
                      "The default database has a schema with this name.");
    const bool exists = state.tenants().contains(tenant);
    const bool is_copy = action == "copy";
    if (action == "adopt" || (is_copy && exists)) return {};
    if (exists) return reject(ErrorCode::kPolicyViolation, "The tenant already exists.");
    if (!is_copy && has_tenant_role(state, tenant, kTombstoneRole))
        return reject(
            ErrorCode::kPolicyViolation,
            "A deleted tenant had this name. A new one would get its consumer groups and its data "
            "in backups and mirrors. Choose another name, or use --adopt for the same owner.");
    const auto is_foreign = [&](const auto& entry) {
        return tenant_of(entry.second->catalog.current.name) == tenant &&
               (!is_copy || mirror_source_of(entry.second->configs).empty());
    };
    if (std::ranges::none_of(state.topics(), is_foreign) &&
        (is_copy || access_removals(state, tenant).empty()))
        return {};
    return reject(ErrorCode::kPolicyViolation,
                  "Topics, users or ACLs with the prefix '" + access::in_tenant(tenant) +
                      "' exist. `dlog tenant create --adopt` gives them to the tenant.");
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
    allow_all_users(access::Operation::kRead, kNotificationsTopicName);
    allow_all_users(access::Operation::kWrite, kNotificationsTopicName);
}

/// Without a quota, one producer could saturate the disks.
void add_initial_quotas(const State& state, const std::string& tenant,
                        std::vector<Record>& records) {
    constexpr std::pair<std::string_view, double> kQuotas[] = {
        {kProducerByteRate, 10e6}, {kConsumerByteRate, 100e6}, {kRequestPercentage, 50}};
    const std::string user = access::in_tenant(tenant, access::kWildcard);
    for (const auto& [key, value] : kQuotas) {
        if (state.client_quotas() == nullptr || !state.client_quotas()->find(key, user, ""))
            records.emplace_back(
                quota_record({{QuotaEntityType::kUser, user}}, std::string(key), value));
    }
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
    if (action == "create" || action == "adopt" || action == "copy") {
        DLOG_TRY(check_new_tenant(state, tenant, action));
        if (has_tenant_role(state, tenant, kTombstoneRole))
            records.emplace_back(
                RoleRecord{.role = access::in_tenant(tenant, kTombstoneRole), .is_removed = true});
        // A restore has already applied the tenant's own privileges.
        if (!has_tenant_role(state, tenant, access::kAdministratorsRole)) {
            add_initial_privileges(tenant, records);
            add_initial_quotas(state, tenant, records);
        }
    } else if (known == state.tenants().end()) {
        return reject(ErrorCode::kResourceNotFound,
                      "There is no such tenant. See `dlog tenant list`.");
    } else if (action == "delete") {
        DLOG_TRY_ASSIGN(const auto removal, tenant_removal(state, tenant));
        records.insert(records.end(), removal.begin(), removal.end());
        return {};
    } else if (!action.empty()) {
        return reject(ErrorCode::kInvalidRequest,
                      "A tenant's action is create, adopt, copy or delete.");
    }
    records.emplace_back(tenant_record(tenant, settings));
    return {};
}

std::expected<void, Rejection> check_may_change_copy(const Author& author, const ConfigMap& present,
                                                     const ConfigMap& next) {
    const auto caller = access::parse_caller(author.user);
    if (!caller || tenant_of(*caller).empty() ||
        (mirror_source_of(present).empty() && mirror_source_of(next).empty()))
        return {};
    return reject(ErrorCode::kPolicyViolation,
                  "Only an operator can mirror, restore or repartition the topics of a tenant.");
}

TenantRecord tenant_record(std::string tenant, const ConfigMap& settings) {
    TenantRecord record{.tenant = std::move(tenant)};
    for (const auto& [name, value] : settings) record.settings.push_back({name, value});
    return record;
}

}  // namespace dlog::metadata
