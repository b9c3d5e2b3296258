/// Turns statements about roles and privileges into changes of the cluster's users and rules.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "access/rule.h"
#include "contract/error.h"
#include "grants/roles.h"
#include "grants/statement.h"

namespace dlog::grants {

/// One request to the cluster.
struct Step {
    enum class Kind : std::uint8_t {
        kAddRules,
        kRemoveRules,
        kCreateRole,
        kDeleteRole,
        kAddMember,
        kRemoveMember,
        kSetPassword,
        kDeleteUser,
    };
    Kind kind = Kind::kAddRules;
    std::vector<access::Rule> rules = {};
    std::string name = {};      ///< of the role or the user
    std::string member = {};    ///< a principal
    std::string password = {};  ///< If it is empty, the user gets one that nobody knows.
};

struct Plan {
    std::vector<Step> steps = {};  ///< to be made in this order
    std::vector<contract::Error> warnings = {};
};

/// The tables that a statement can name.
struct Scope {
    const Tables& tables;  ///< all that the cluster has
    /// As `contract::AccessChange::seen_tables`. ALL TABLES means no others, and a name among these
    /// that the cluster lacks is passed over.
    const std::optional<std::set<std::string>>& seen;
};

/// Plans a statement, and changes `access` as its steps will. An error changes nothing. The caller
/// has checked that `access.caller` may change the rules.
[[nodiscard]] contract::Result<Plan> plan_statement(const Statement& statement, const Scope& scope,
                                                  Access& access);

}  // namespace dlog::grants
