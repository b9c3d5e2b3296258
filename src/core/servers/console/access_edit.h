/// A change of users, roles or ACLs, and a prediction of its effect. Performs no I/O.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "access/principal.h"
#include "access/rule.h"
#include "access/rules.h"
#include "console/access_history.h"
#include "sasl/json.h"

namespace dlog::console {

/// Each edit is one Kafka request, so it is audited as the command line's is.
struct AccessEdit {
    enum class Action : std::uint8_t {
        kAddRules,
        kDeleteRules,
        kCreateUser,
        kSetPassword,
        kDeleteUser,
        kCreateRole,
        kDeleteRole,
        kGrantRole,
        kRevokeRole,
    };

    Action action = Action::kAddRules;
    std::vector<access::Rule> rules = {};
    std::string user = {};
    std::string password = {};
    std::string role = {};
    std::string member = {};
};

[[nodiscard]] std::expected<AccessEdit, std::string> parse_access_edit(const sasl::Json& body);

struct EditEffect {
    /// The caller could not undo the edit.
    bool locks_out = false;
    /// Complete sentences.
    std::vector<std::string> warnings = {};
};

/// Returns an error message if the edit refers to something that does not exist, or creates a user
/// or role that does.
[[nodiscard]] std::expected<EditEffect, std::string> effect_of(const AccessEdit& edit,
                                                               const Access& before,
                                                               const access::Policy& policy,
                                                               const access::Caller& caller);

}  // namespace dlog::console
