/// Roles: named sets of ACLs that are granted to and revoked from users and groups. Kafka has no
/// roles, so clients alter them as settings (IncrementalAlterConfigs), which any node forwards to
/// the controller.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "access/rules.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// A role's only setting, with one member per line. Setting it to an empty value creates the role,
/// and deleting it drops the role. Members are added with append and removed with subtract.
inline constexpr std::string_view kMembersSetting = "members";

/// The values match the ConfigOperation that requests each change.
enum class RoleChange : std::int8_t {
    kCreate = 0,
    kDelete = 1,  ///< The role's ACLs are deleted too.
    kGrant = 2,
    kRevoke = 3,
};

/// Replies: kNone, also if the member already has the role; kInvalidRequest for an invalid name;
/// kDuplicateResource if the role exists; kResourceNotFound for a missing role or member;
/// kUnsupportedVersion.
struct AlterRole {
    RoleChange change = RoleChange::kCreate;  ///< Not yet validated.
    std::string role;
    /// The grantee: `User:ann`, or `Group:ops` for all users whose token or directory entry lists
    /// that group.
    std::string member = {};
};
[[nodiscard]] Decision<Rejection> decide(const State& state, const AlterRole& request);
/// Disregards pending changes of the catalog.
[[nodiscard]] Decision<Rejection> decide(const access::Rules& rules, const AlterRole& request);

}  // namespace dlog::metadata
