/// The cluster's users, roles and rules, as SQL shows them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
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
    std::string owner = {};  ///< of a sequence: the table that it belongs to
};
using Tables = std::map<std::string, Table>;

/// The access rules at one moment, and who looks at them.
struct Access {
    access::Policy policy;
    access::Caller caller;
    access::Rules rules;
    std::set<std::string> users = {};  ///< those with a password
};

/// The number by which PostgreSQL's catalog knows a role. It is the same on every node.
[[nodiscard]] std::int32_t role_oid(std::string_view name);

/// Whether the caller may change the rules.
[[nodiscard]] bool is_administrator(const Access& access, const access::Caller& caller);

/// Returns the principal that a name of a statement stands for, such as `Role:analyst`. A name with
/// a type, as in `User:ann`, needs no user that the cluster knows. The error: 42704, or the name is
/// that of both a role and a user who is not in it.
[[nodiscard]] contract::Result<std::string> principal_named(const Access& access,
                                                          const std::string& name);

/// The caller comes first. Without `may_see_all`, only its roles and the owner of tables follow.
[[nodiscard]] std::vector<contract::Role> list_roles(const Access& access, bool may_see_all);

/// The rights that rules give by name, to the roles of `list_roles` and to everybody. The rules
/// that give administrators many tables at once are left out. The error: there are too many.
[[nodiscard]] contract::Result<std::vector<contract::TableRights>> list_grants(const Access& access,
                                                                           const Tables& tables,
                                                                           bool may_see_all);

/// The rights of a role of `list_roles`, or of "public". Rules for one host, and the roles of a
/// user's groups, do not count.
[[nodiscard]] contract::Result<contract::UserRights> rights_of(const Access& access,
                                                           const Tables& tables,
                                                           const std::string& role,
                                                           bool may_see_all);

}  // namespace dlog::grants
