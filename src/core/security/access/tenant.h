/// The naming rule of tenants (docs/guides/cluster/tenants.md). The topics, groups, transactional
/// ids, users and roles of the tenant `acme` have names that begin with `acme..`.
///
/// A user is confined by its name alone, so no order of changes, restores or deletions frees it.
#pragma once

#include <string>
#include <string_view>

#include "access/principal.h"
#include "access/rule.h"

namespace dlog::access {

class Rules;

/// True for 1 to 40 lowercase letters and digits, which single `-` or `_` may separate. Names that
/// begin with `dlog` or `pg_`, and those of built-in databases and schemas, are reserved.
[[nodiscard]] bool is_tenant_name(std::string_view name);

// These return a part of their argument, or an empty string outside of any tenant's namespace.
[[nodiscard]] std::string_view tenant_of(std::string_view name);
[[nodiscard]] std::string_view tenant_of(const Caller& caller);
/// `principal` is in Kafka's notation, such as `Role:acme..analysts`. A group has no tenant.
[[nodiscard]] std::string_view tenant_of_principal(std::string_view principal);
[[nodiscard]] std::string_view tenant_of_resource(ResourceType type, std::string_view name);
/// An ACL belongs to a tenant only if both its principal and its resource do.
[[nodiscard]] std::string_view tenant_of_rule(const Rule& rule);

/// False if the topic `dependent` is in a namespace, and `object` is outside it. A tenant can name
/// anything in its topics' settings, which must neither block a change of it nor follow one.
[[nodiscard]] bool may_depend_on(std::string_view dependent, std::string_view object);

/// Returns `acme..name`, or `name` if `tenant` is empty.
[[nodiscard]] std::string in_tenant(std::string_view tenant, std::string_view name = {});
/// Returns the principal that matches all users of the tenant, or `User:*` if it is empty.
[[nodiscard]] std::string every_user_of(std::string_view tenant);

/// Returns the user name to which quotas and per-user limits are charged. All users of a tenant
/// share `acme..*`, so that a tenant gains nothing by adding users.
[[nodiscard]] std::string charged_user(std::string_view user);
[[nodiscard]] std::string charged_principal(const Caller& caller);

/// The members of this role of a tenant manage its users, roles and ACLs.
inline constexpr std::string_view kAdministratorsRole = "administrators";
[[nodiscard]] bool is_tenant_administrator(const Rules& rules, const Caller& caller);

}  // namespace dlog::access
