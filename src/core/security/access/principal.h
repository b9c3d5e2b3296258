/// The identity of a client, independent of protocol and authentication mechanism.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::access {

inline constexpr std::string_view kUserType = "User";
inline constexpr std::string_view kAnonymousName = "ANONYMOUS";
/// Among a caller's groups, this empty name means that the user may have others, which are unknown.
inline constexpr std::string_view kUnknownGroups;

/// A principal type and name, as in Kafka's ACLs.
struct Principal {
    std::string type = std::string(kUserType);
    std::string name = std::string(kAnonymousName);

    /// Returns Kafka's notation: `User:ann`.
    [[nodiscard]] std::string text() const { return type + ":" + name; }
    [[nodiscard]] bool is_anonymous() const { return type == kUserType && name == kAnonymousName; }

    bool operator==(const Principal&) const = default;
};

/// Splits `User:ann` at the first colon, so the name may contain colons. Returns nullopt if the
/// type or the name is missing.
[[nodiscard]] std::optional<Principal> parse_principal(std::string_view text);

/// All attributes of a client that affect authorization.
struct Caller {
    Principal principal;
    /// The principal's groups, from its token or from LDAP. A group can be a member of a role.
    std::vector<std::string> groups = {};
    /// The client's address, without the port.
    std::string host = {};
    /// The client connected through the Unix socket in the data directory. It is therefore the
    /// node's owner, a super user.
    bool is_owner = false;
    /// The client authenticated with a delegation token, so it may not request more tokens
    /// (KIP-48).
    bool has_token = false;
    /// The claims of the client's OAuth token, each as a JSON member: `"team":"pay"`. A caller with
    /// fewer claims never has more privileges (condition.h).
    std::vector<std::string> claims = {};
    /// The `metadata::ScramCredentials::user_id` at authentication, or 0 if the cluster has no
    /// password for the user. It is never stored, and sent only to the controller.
    std::int64_t user_id = 0;
    /// Set if a node without a metadata lease has checked the password, which may have been changed
    /// already. The session then lasts only while `metadata::password_id_of` is this. Otherwise 0.
    std::int64_t password_id = 0;

    bool operator==(const Caller&) const = default;
};

}  // namespace dlog::access
