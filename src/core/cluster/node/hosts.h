/// Classifies host addresses.
#pragma once

#include <string_view>

namespace dlog::node {

/// True for a wildcard address, which can be listened on but not connected to.
[[nodiscard]] inline bool is_wildcard_address(std::string_view host) {
    return host == "0.0.0.0" || host == "::" || host.empty();
}

/// True for an address that is reachable only from the local machine.
[[nodiscard]] inline bool is_loopback(std::string_view host) {
    // A host name such as 127.example.com can resolve to any address.
    const bool is_ipv4 = host.find_first_not_of("0123456789.") == std::string_view::npos;
    return (is_ipv4 && host.starts_with("127.")) || host == "::1" || host == "localhost";
}

}  // namespace dlog::node
