/// Expands the placeholders in configured search filters and distinguished names, such as
/// `(&(objectClass=person)(uid={user}))` and `uid={user},ou=people,dc=example`.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace dlog::ldap {

/// Placeholder values, keyed by the name between the braces: `user` for `{user}`.
using Places = std::map<std::string, std::string, std::less<>>;

/// Encodes a filter (RFC 4515) for a search request. Substituted values are always literals, so
/// they cannot inject filter syntax. The error is a message for the operator.
[[nodiscard]] std::expected<std::string, std::string> encode_filter(std::string_view text,
                                                                    const Places& places);

/// Expands a distinguished name template, and escapes the substituted values (RFC 4514).
[[nodiscard]] std::expected<std::string, std::string> fill_name(std::string_view text,
                                                                const Places& places);

}  // namespace dlog::ldap
