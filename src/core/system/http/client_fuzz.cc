// Fuzzes responses and URLs. Each must be parsed, or rejected with a reason.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "http/client.h"
#include "http/url.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    dlog::http::ReplyReader reader(false, 1'000);
    const auto fed = reader.feed(text);
    if (!fed && fed.error().empty()) std::abort();
    if (fed && reader.is_done() && reader.take().body.size() > 1'000) std::abort();
    const auto url = dlog::http::parse_url(text);
    if (url && (!url->path.starts_with('/') || url->endpoint.host.empty())) std::abort();
    return 0;
}
