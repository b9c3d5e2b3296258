/// Presents the cluster's users, roles and ACLs as SQL roles and grants.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "access/rules.h"
#include "contract/error.h"
#include "contract/node.h"

namespace dlog::grants {

struct Table {
    bool is_keyed = false;
    bool is_sequence = false;
    std::string owner = {};   ///< for a sequence: the table that owns it
    std::string object = {};  ///< the kind of a topic with `sql.object`
};
using Tables = std::map<std::string, Table>;

/// A snapshot of the access control state, and the user who is querying it.
struct Access {
    access::Policy policy;
    access::Caller caller;
    access::Rules rules;
    std::set<std::string> users = {};  ///< users that have a password
};

/// Whether the caller may change ACLs.
[[nodiscard]] bool is_administrator(const Access& access, const access::Caller& caller);

/// Resolves a name in a statement to a principal, such as `Role:analyst`. A typed name such as
/// `User:ann` need not be a known user. Fails with 42704 for an unknown name. Also fails if the
/// name matches both a role and a user who is not its member.
[[nodiscard]] contract::Result<std::string> principal_named(const Access& access,
                                                            const std::string& name);

/// The inverse of `principal_named`: the name under which pg_roles lists a principal.
[[nodiscard]] std::string shown_name(std::string_view principal);

/// Lists the caller first. Without `may_see_all`, adds only its roles and the table owner role.
[[nodiscard]] std::vector<contract::Role> list_roles(const Access& access, bool may_see_all);

/// Lists the privileges that ACLs grant by name to the roles of `list_roles` and to PUBLIC, except
/// wildcard and prefix ACLs of administrators. Fails if there are too many.
[[nodiscard]] contract::Result<std::vector<contract::TablePrivileges>> list_grants(
    const Access& access, const Tables& tables, bool may_see_all);

/// Returns the privileges of a role from `list_roles`, or of "public". Ignores host-specific ACLs
/// and roles inherited through a user's groups.
[[nodiscard]] contract::Result<contract::UserPrivileges> privileges_of(const Access& access,
                                                                       const Tables& tables,
                                                                       const std::string& role,
                                                                       bool may_see_all);

/// True for `User:*`, and for the principal that matches all users of a tenant.
[[nodiscard]] bool is_public(std::string_view principal);

/// Adds the prefix of the caller's tenant to a user or role name that lacks it. So a tenant cannot
/// name another's roles, and its PUBLIC means its own users.
[[nodiscard]] std::string qualified_name(const Access& access, const std::string& name);

/// If the caller belongs to a tenant, removes the users, roles and ACLs that do not concern it.
void confine_to_tenant(Access& access);

}  // namespace dlog::grants
