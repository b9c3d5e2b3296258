/// Normalizes client addresses for comparison with the hosts of ACLs.
#pragma once

#include <string>
#include <string_view>

namespace dlog::access {

/// Returns an address in Java's notation, which Kafka's ACLs use: IPv6 as `fe80:0:0:0:0:0:0:1`, and
/// IPv4-mapped IPv6 as IPv4. Any other string is returned unchanged.
[[nodiscard]] std::string normal_host(std::string_view host);

/// Returns true for an IPv4 or IPv6 address in the notation of `normal_host`.
[[nodiscard]] bool is_normal_address(std::string_view text);

}  // namespace dlog::access
