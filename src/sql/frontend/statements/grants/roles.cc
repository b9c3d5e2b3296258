#include "statements/grants/roles.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "access/tenant.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/role_oid.h"

namespace dlog::grants {

using access::Operation;
using access::ResourceType;
using contract::Error;
using contract::Result;

namespace {

constexpr std::size_t kGrantsMax = 200'000;

Error no_such_role(const std::string& name) {
    return {
        .sqlstate = sqlstate::kUndefinedObject,
        .message = "role \"" + name + "\" does not exist",
        .hint =
            "For a directory, token or certificate user, add the principal type: \"User:ann\"."};
}

/// Its other attributes are unknown, so a conditional ACL counts only if it holds for all of them.
/// Otherwise pg_dump would write it as an unconditional GRANT.
access::Caller caller_of(std::string_view principal) {
    return {.principal = access::parse_principal(principal).value_or(access::Principal()),
            .groups = {std::string(access::kUnknownGroups)}};
}

access::Caller grantee_of(const access::Rule& rule) {
    access::Caller grantee = caller_of(rule.principal);
    if (rule.host != access::kWildcard && !rule.is_conditional()) grantee.host = rule.host;
    return grantee;
}

bool is_known_user(const Access& access, const std::string& name) {
    const access::Caller user{.principal = {.name = name}};
    if (is_public(user.principal.text())) return false;
    return access.users.contains(name) || user.principal == access.caller.principal ||
           std::ranges::count(access.policy.super_users, user.principal) > 0 ||
           !access.rules.roles_of(user).empty() ||
           !access.rules
                .matching(
                    {.principal = user.principal.text(), .permission = access::Permission::kAllow})
                .empty();
}

/// The caller, and its roles.
std::set<std::string> own_principals(const Access& access) {
    std::set<std::string> principals = {access.caller.principal.text()};
    for (const std::string& role : access.rules.roles_of(access.caller))
        principals.insert("Role:" + role);
    return principals;
}

std::set<std::string> all_principals(const Access& access) {
    std::set<std::string> principals = own_principals(access);
    for (const std::string& user : access.users) principals.insert("User:" + user);
    for (const access::Principal& user : access.policy.super_users) principals.insert(user.text());
    access.rules.roles().visit_all([&](std::string_view role, const access::NameSet& members) {
        principals.insert("Role:" + std::string(role));
        return members.visit_all([&](std::string_view member, std::monostate) {
            principals.emplace(member);
            return true;
        });
    });
    for (access::Rule& rule : access.rules.matching({.permission = access::Permission::kAllow})) {
        if (!is_public(rule.principal)) principals.insert(std::move(rule.principal));
    }
    return principals;
}

/// Adds the privileges that an allow ACL grants on one table, unless another ACL denies them.
void add_grant(const Access& access, const access::Rule& rule, const Table& table,
               contract::TablePrivileges& to) {
    const access::Caller grantee = grantee_of(rule);
    const auto gives = [&](Operation operation) {
        return (rule.operation == operation || rule.operation == Operation::kAll) &&
               access.rules.may(access.policy, grantee, operation, ResourceType::kTopic, to.table);
    };
    to.may_read = to.may_read || gives(Operation::kRead);
    to.may_write = to.may_write || gives(Operation::kWrite);
    to.may_empty = to.may_empty || gives(table.is_keyed ? Operation::kWrite : Operation::kDelete);
}

/// Keyed by table and grantee.
using Grants = std::map<std::pair<std::string, std::string>, contract::TablePrivileges>;

/// Adds the grants of one principal. `count` is the number of pairs of ACL and table seen so far.
Result<void> add_grants(const Access& access, const Tables& tables, const std::string& principal,
                        Grants& found, std::size_t& count) {
    const std::string grantee = shown_name(is_public(principal) ? access::kEveryUser : principal);
    // Like a superuser's, these privileges are not grants that a dump should repeat.
    const std::string_view tenant = access::tenant_of_principal(principal);
    if (!tenant.empty() &&
        principal == "Role:" + access::in_tenant(tenant, access::kAdministratorsRole))
        return {};
    for (const access::Rule& rule :
         access.rules.matching({.resource_type = ResourceType::kTopic,
                                .principal = principal,
                                .permission = access::Permission::kAllow})) {
        const bool is_prefix = rule.pattern_type == access::PatternType::kPrefixed;
        const bool is_every = !is_prefix && rule.resource_name == access::kWildcard;
        if ((is_every || is_prefix) && is_administrator(access, grantee_of(rule))) continue;
        const std::string start = is_every ? std::string() : rule.resource_name;
        for (auto at = tables.lower_bound(start); at != tables.end(); ++at) {
            if (is_every || is_prefix ? !at->first.starts_with(start) : at->first != start) break;
            if (++count > kGrantsMax) {
                return contract::fail(sqlstate::kProgramLimitExceeded,
                                      "there are too many grants to list",
                                      "Use `dlog acl list` to see the ACLs.");
            }
            contract::TablePrivileges& privileges = found[{at->first, grantee}];
            privileges.table = at->first;
            privileges.grantee = grantee;
            add_grant(access, rule, at->second, privileges);
        }
    }
    return {};
}

}  // namespace

std::string shown_name(std::string_view principal) {
    if (principal == access::kEveryUser) return "PUBLIC";
    const access::Principal parts = caller_of(principal).principal;
    const bool is_bare = parts.type == access::kUserType || parts.type == access::kRoleType;
    return is_bare ? parts.name : std::string(principal);
}

bool is_administrator(const Access& access, const access::Caller& caller) {
    return access.rules.may(access.policy, caller, Operation::kAlter, ResourceType::kCluster,
                            access::kClusterName);
}

bool is_public(std::string_view principal) {
    return principal == access::every_user_of(access::tenant_of_principal(principal));
}

std::string qualified_name(const Access& access, const std::string& name) {
    const std::string_view tenant = access::tenant_of(access.caller);
    const std::size_t start =
        name.starts_with("User:") || name.starts_with("Role:") ? name.find(':') + 1 : 0;
    const std::string bare = name.substr(start);
    return access::tenant_of(bare) == tenant
               ? name
               : name.substr(0, start) + access::in_tenant(tenant, bare);
}

void confine_to_tenant(Access& access) {
    const std::string tenant(access::tenant_of(access.caller));
    if (tenant.empty()) return;
    const access::Rules all = std::exchange(access.rules, {});
    access.policy = {};
    std::erase_if(access.users,
                  [&](const auto& user) { return access::tenant_of(user) != tenant; });
    for (const access::Rule& rule : all.matching({.tenant = tenant})) access.rules.add(rule);
    for (const access::Rule& rule : all.matching({.principal = std::string(access::kEveryUser)}))
        access.rules.add(rule);
    all.roles().visit_all([&](std::string_view role, const access::NameSet& members) {
        if (access::tenant_of(role) != tenant) return true;
        access.rules.add_role(role);
        return members.visit_all([&](std::string_view member, std::monostate) {
            access.rules.add_member(role, member);
            return true;
        });
    });
}

Result<std::string> principal_named(const Access& access, const std::string& written) {
    if (written.empty()) return access.caller.principal.text();
    const std::string name = qualified_name(access, written);
    const auto typed = access::parse_principal(name);
    if (typed && (typed->type == access::kUserType || typed->type == access::kGroupType))
        return name;
    const bool is_typed_role = typed && typed->type == access::kRoleType;
    const std::string& bare = is_typed_role ? typed->name : name;
    const access::NameSet* const members = access.rules.roles().find(bare);
    const bool is_user = !is_typed_role && is_known_user(access, name);
    if (members == nullptr) {
        if (is_user) return "User:" + name;
        return std::unexpected(no_such_role(name));
    }
    if (is_user && members->find("User:" + name) == nullptr) {
        return contract::fail(sqlstate::kAmbiguousAlias,
                              "\"" + name + "\" is both a user and a role",
                              "Write \"User:" + name + "\" or \"Role:" + name + "\".");
    }
    return "Role:" + bare;
}

std::vector<contract::Role> list_roles(const Access& access, bool may_see_all) {
    std::vector<contract::Role> roles;
    std::map<std::string, std::size_t> places;
    const auto role_named = [&](const std::string& name) -> contract::Role& {
        const auto [place, is_new] = places.emplace(name, roles.size());
        if (is_new) roles.push_back({.name = name, .oid = contract::role_oid(name)});
        return roles[place->second];
    };
    const std::string own = access.caller.principal.text();
    role_named(shown_name(own));
    for (const std::string& principal :
         may_see_all ? all_principals(access) : own_principals(access)) {
        const access::Caller caller = principal == own ? access.caller : caller_of(principal);
        contract::Role& role = role_named(shown_name(principal));
        role.is_super = role.is_super || is_administrator(access, caller);
        role.can_login =
            role.can_login || principal == own ||
            (caller.principal.type == access::kUserType && access.users.contains(role.name));
        for (const std::string& name : access.rules.roles_of(caller)) {
            if (name != role.name) role.member_of.push_back(contract::role_oid(name));
        }
    }
    if (const std::string owner(contract::kOwnerName); !places.contains(owner))
        role_named(owner).is_super = true;
    return roles;
}

Result<std::vector<contract::TablePrivileges>> list_grants(const Access& access,
                                                           const Tables& tables, bool may_see_all) {
    std::set<std::string> principals =
        may_see_all ? all_principals(access) : own_principals(access);
    principals.emplace(access::kEveryUser);
    principals.insert(access::every_user_of(access::tenant_of(access.caller)));
    Grants found;
    std::size_t count = 0;
    for (const std::string& principal : principals) {
        DLOG_TRY(add_grants(access, tables, principal, found, count));
    }
    std::vector<contract::TablePrivileges> grants;
    for (auto& [key, privileges] : found) grants.push_back(std::move(privileges));
    return grants;
}

Result<contract::UserPrivileges> privileges_of(const Access& access, const Tables& tables,
                                               const std::string& role, bool may_see_all) {
    access::Caller caller = caller_of(access::every_user_of(access::tenant_of(access.caller)));
    const std::string full_name = qualified_name(access, role);
    if (role == contract::kOwnerName && !(may_see_all && principal_named(access, role))) {
        caller.is_owner = true;
    } else if (role != "public") {
        // Do not reveal to unprivileged callers which users exist.
        if (!may_see_all && !own_principals(access).contains("Role:" + full_name)) {
            return std::unexpected(no_such_role(role));
        }
        DLOG_TRY_ASSIGN(const std::string principal,
                        principal_named(access, may_see_all ? role : "Role:" + role));
        caller = caller_of(principal);
        // A role with LOGIN is also a user, which may have further roles.
        if (may_see_all && access.users.contains(full_name))
            caller = caller_of("User:" + full_name);
    }
    const auto may = [&](Operation operation, const std::string& table) {
        return access.rules.may(access.policy, caller, operation, ResourceType::kTopic, table);
    };
    contract::UserPrivileges privileges{
        .may_create =
            access.rules.may_any(access.policy, caller, Operation::kCreate, ResourceType::kTopic) ||
            access.rules.may(access.policy, caller, Operation::kCreate, ResourceType::kCluster,
                             access::kClusterName)};
    for (const auto& [name, table] : tables) {
        if (!table.object.empty() && may(Operation::kCreate, name))
            privileges.creatable.push_back(name);
        privileges.tables.push_back(
            {.table = name,
             .may_read = may(Operation::kRead, name),
             .may_write = may(Operation::kWrite, name),
             .may_empty = may(table.is_keyed ? Operation::kWrite : Operation::kDelete, name)});
    }
    return privileges;
}

}  // namespace dlog::grants
