/// Conventions and checks for ACLs that a user enters, in `dlog acl` or in the console.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "access/rule.h"

namespace dlog::access {

/// Turns `ann` into `User:ann`. A name with a type prefix, such as `Role:analyst`, is unchanged.
[[nodiscard]] std::string principal_text(std::string_view name);

/// Kafka's protocol accepts ACLs that can never match. This returns an error message for one.
[[nodiscard]] std::expected<void, std::string> check_effective(const Rule& rule);
/// Returns an error message if the ACL has a condition, and that is invalid.
[[nodiscard]] std::expected<void, std::string> check_condition(const Rule& rule);
[[nodiscard]] std::expected<void, std::string> check_operation(ResourceType type,
                                                               Operation operation);

}  // namespace dlog::access
