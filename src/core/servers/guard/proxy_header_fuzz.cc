/// Fuzzes PROXY headers. An accepted one never yields a local or anonymous client.
#include <cstddef>
#include <cstdint>

#include "access/principal.h"
#include "base/assert.h"
#include "guard/proxy_header.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::guard;
    if (size < kProxyPrefixBytes) return 0;
    const dlog::ByteView bytes(data, size);
    DLOG_ASSERT(parse_proxy_prefix(bytes.first(kProxyPrefixBytes)).value_or(0) <=
                kProxyHeaderBytesMax - kProxyPrefixBytes);
    if (const auto client = parse_proxy_body(bytes.subspan(kProxyPrefixBytes))) {
        DLOG_ASSERT(!client->peer.starts_with("127."), client->peer);
        DLOG_ASSERT(!client->user.empty() && client->user != dlog::access::kAnonymousName);
    }
    return 0;
}
