/// The mark of a caller that may be in any group, such as the owner of a delegation token.
#pragma once

#include <algorithm>
#include <string_view>

#include "access/principal.h"

namespace dlog::access {

/// Among a caller's groups, this name makes the DENY ACLs of all groups' roles apply, but none of
/// their ALLOW ACLs. It is a group, so that every copy of the caller keeps it. No role can have it
/// as a member.
inline constexpr std::string_view kAnyGroup = "*";

[[nodiscard]] inline bool may_be_in_any_group(const Caller& caller) {
    return std::ranges::count(caller.groups, kAnyGroup) > 0;
}

}  // namespace dlog::access
