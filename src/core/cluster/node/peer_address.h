/// Parsing and normalization of peer IP addresses.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dlog::node {

/// Returns the canonical form of an IPv4 or IPv6 address (RFC 5952); IPv4-mapped addresses become
/// IPv4. Returns nullopt if `text` is not an address.
[[nodiscard]] std::optional<std::string> canonical_address(std::string_view text);

/// Strips the port and canonicalizes the address: "192.0.2.1:40312" -> "192.0.2.1", "[::1]:40312"
/// -> "::1".
[[nodiscard]] std::string address_of_peer(std::string_view peer);

}  // namespace dlog::node
