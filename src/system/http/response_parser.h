/// Reads answers of other servers, and the URLs of these.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "port/net.h"

namespace dlog::http {

inline constexpr std::size_t kHttpBytesMax = 8 << 20;

struct Answer {
    int status = 0;
    std::string reason;  ///< The rest of the first line.
    std::string body;
};

/// Reads a whole HTTP/1.x response that is not chunked (RFC 9112), or says what is wrong with it.
/// Takes up to kHttpBytesMax.
[[nodiscard]] std::expected<Answer, std::string> parse_answer(std::string response);

/// "http://HOST[:PORT][/PATH]", or the same with https.
struct Url {
    bool is_secure = false;
    port::Endpoint endpoint;
    std::string path;  ///< Begins with "/".
};
[[nodiscard]] std::expected<Url, std::string> parse_url(std::string_view url);

}  // namespace dlog::http
