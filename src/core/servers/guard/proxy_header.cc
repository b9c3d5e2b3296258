#include "guard/proxy_header.h"

#include <algorithm>
#include <cstdint>

#include "access/principal.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog::guard {

namespace {

constexpr std::string_view kProxySignature("\r\n\r\n\0\r\nQUIT\n", 12);
/// Version 2 with the command PROXY, and TCP over IPv4.
constexpr std::uint16_t kProxyCommandAndFamily = 0x2111;
/// The source and destination addresses, followed by their ports.
constexpr std::size_t kProxyAddressBytes = 12;
constexpr std::size_t kSourcePortAt = 8;
constexpr std::size_t kTlvHeadBytes = 3;
/// The first type of the range for applications.
constexpr std::uint8_t kUserTlv = 0xE0;

bool is_proxied_user(std::string_view name) {
    const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
    return !name.empty() && name.size() <= UINT8_MAX && is_utf8(name) &&
           std::ranges::none_of(name, is_control) && name != access::kAnonymousName;
}

ProxyResult<std::string_view> find_proxied_user(ByteView tlvs) {
    std::string_view user;
    while (!tlvs.empty()) {
        if (tlvs.size() < kTlvHeadBytes) return std::unexpected("a TLV is truncated");
        const std::size_t size = load_big_endian<std::uint16_t>(tlvs.data() + 1);
        if (size > tlvs.size() - kTlvHeadBytes) return std::unexpected("a TLV is truncated");
        if (tlvs.front() == kUserTlv) {
            if (!user.empty()) return std::unexpected("the header names two users");
            user = as_text(tlvs.subspan(kTlvHeadBytes, size));
            if (!is_proxied_user(user)) return std::unexpected("the user name is invalid");
        }
        tlvs = tlvs.subspan(kTlvHeadBytes + size);
    }
    if (user.empty()) return std::unexpected("the header names no user");
    return user;
}

}  // namespace

ProxyResult<std::size_t> parse_proxy_prefix(ByteView prefix) {
    DLOG_ASSERT(prefix.size() == kProxyPrefixBytes, prefix.size());
    if (!as_text(prefix).starts_with(kProxySignature))
        return std::unexpected("the connection does not start with a PROXY header of version 2");
    const std::uint8_t* const fields = prefix.data() + kProxySignature.size();
    if (load_big_endian<std::uint16_t>(fields) != kProxyCommandAndFamily)
        return std::unexpected("the header is not for TCP over IPv4");
    const std::size_t size = load_big_endian<std::uint16_t>(fields + 2);
    if (size < kProxyAddressBytes || size > kProxyHeaderBytesMax - kProxyPrefixBytes)
        return std::unexpected("the header's length is invalid");
    return size;
}

ProxyResult<ProxiedClient> parse_proxy_body(ByteView body) {
    if (body.size() < kProxyAddressBytes) return std::unexpected("the addresses are truncated");
    // Local clients have privileges that a tunnelled one must not get.
    if (body[0] == 127 || body[0] == 0) return std::unexpected("the source address is local");
    DLOG_TRY_ASSIGN(const std::string_view user,
                    find_proxied_user(body.subspan(kProxyAddressBytes)));
    std::string peer;
    for (const std::uint8_t octet : body.first(4)) peer += std::to_string(octet) + '.';
    peer.back() = ':';
    peer += std::to_string(load_big_endian<std::uint16_t>(body.data() + kSourcePortAt));
    return ProxiedClient{.peer = std::move(peer), .user = std::string(user)};
}

}  // namespace dlog::guard
