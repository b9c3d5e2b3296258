/// Translates role and privilege statements into changes to the cluster's users and ACLs.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "access/rule.h"
#include "contract/error.h"
#include "statements/grants/roles.h"
#include "statements/grants/statement.h"

namespace dlog::grants {

/// One change of the users, roles or ACLs.
struct Step {
    enum class Kind : std::uint8_t {
        kAddRules,
        kRemoveRules,
        kCreateRole,
        kDeleteRole,
        kAddMember,
        kRemoveMember,
        kSetPassword,  ///< to that of the statement, or to an unknown one
        kDeleteUser,
    };
    Kind kind = Kind::kAddRules;
    std::vector<access::Rule> rules = {};
    std::string name = {};    ///< the name of the role or user
    std::string member = {};  ///< the principal that joins or leaves the role
};

struct Plan {
    std::vector<Step> steps = {};  ///< applied in this order
    std::vector<contract::Error> warnings = {};
};

/// The tables that a statement can name.
struct Scope {
    const Tables& tables;  ///< all tables in the cluster
    /// See `contract::AccessChange::seen_tables`. If set, it limits ALL TABLES, and names in it
    /// that the cluster does not have are skipped.
    const std::optional<std::set<std::string>>& seen;
};

/// Plans a statement and applies its effects to `access`, which is unchanged on error. The caller
/// must have checked that `access.caller` may change ACLs.
[[nodiscard]] contract::Result<Plan> plan_statement(const Statement& statement, const Scope& scope,
                                                    Access& access);

/// True if the statement only sets the caller's own password.
[[nodiscard]] bool sets_own_password(const Statement& statement, const access::Caller& caller);

}  // namespace dlog::grants
