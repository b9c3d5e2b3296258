/// The settings that report a client's own identity and privileges: the names that DescribeConfigs
/// returns for kCaller (metadata/alter_configs.h), and their values.
#pragma once

#include <string_view>

namespace dlog::access {

/// The client's principal, such as `User:ann`.
inline constexpr std::string_view kCallerPrincipal = "principal";
/// The authentication mechanism, such as `SCRAM-SHA-256`. Empty for an unauthenticated client.
inline constexpr std::string_view kCallerMechanism = "signed.in.by";
inline constexpr std::string_view kCallerHost = "host";
/// The TLS version, cipher suite, key exchange and the node's key type, or `WireGuard`. Absent for
/// an unencrypted connection.
inline constexpr std::string_view kCallerEncryption = "encryption";
/// The value lists one group, claim or role per line.
inline constexpr std::string_view kCallerGroups = "groups";
inline constexpr std::string_view kCallerClaims = "claims";
inline constexpr std::string_view kCallerRoles = "roles";
/// The setting that reports why the client has its privileges. Its value is one of the four
/// constants below.
inline constexpr std::string_view kCallerPrivileges = "rights";
inline constexpr std::string_view kPrivilegesOfOwner = "owner";
inline constexpr std::string_view kPrivilegesOfSuperUser = "super user";
inline constexpr std::string_view kPrivilegesOfAll = "no rules";
inline constexpr std::string_view kPrivilegesByRules = "rules";

/// Reports whether the client is authorized for the operation that the resource name describes,
/// such as `write topic orders`. It is the only setting returned for such a name.
inline constexpr std::string_view kCallerMay = "may";

}  // namespace dlog::access
