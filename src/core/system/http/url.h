/// Parses the URLs of HTTP servers.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "port/net.h"

namespace dlog::http {

/// "http://HOST[:PORT][/PATH]", or the same with https.
struct Url {
    bool is_secure = false;
    port::Endpoint endpoint;
    std::string path;  ///< Begins with "/".
};
[[nodiscard]] std::expected<Url, std::string> parse_url(std::string_view url);

}  // namespace dlog::http
