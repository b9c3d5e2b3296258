// Answers of other servers, and URLs, in any bytes: each is read, or refused with a reason.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "http/response_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const auto answer = dlog::http::parse_answer(std::string(text));
    if (answer && !text.ends_with(answer->body)) std::abort();
    if (!answer && answer.error().empty()) std::abort();
    const auto url = dlog::http::parse_url(text);
    if (url && (!url->path.starts_with('/') || url->endpoint.host.empty())) std::abort();
    return 0;
}
