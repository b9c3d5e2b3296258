/// Parses the header of the PROXY protocol, version 2 (HAProxy's proxy-protocol.txt, §2.2), in
/// which the WireGuard gateway names its client. docs/formats/tunnel.md has the accepted subset.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace dlog::guard {

inline constexpr std::size_t kProxyPrefixBytes = 16;
inline constexpr std::size_t kProxyHeaderBytesMax = 1024;

struct ProxiedClient {
    std::string peer;  ///< "10.77.1.2:40312"; never a loopback address
    std::string user;  ///< 1 to 255 bytes of UTF-8 without control characters; never anonymous
};

/// The error is a reason for the log.
template <class T>
using ProxyResult = std::expected<T, std::string_view>;

/// Checks the first kProxyPrefixBytes of a header, and returns the number of bytes that follow.
[[nodiscard]] ProxyResult<std::size_t> parse_proxy_prefix(ByteView prefix);
/// Parses the addresses and TLVs that follow the prefix. Unknown TLVs are ignored.
[[nodiscard]] ProxyResult<ProxiedClient> parse_proxy_body(ByteView body);

}  // namespace dlog::guard
