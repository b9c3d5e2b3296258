#include "http/url.h"

#include <algorithm>
#include <cstdint>

#include "base/result.h"

namespace dlog::http {

std::expected<Url, std::string> parse_url(std::string_view url) {
    constexpr std::string_view kPlain = "http://";
    constexpr std::string_view kSecure = "https://";
    // The host and the path are copied into the request head.
    if (url.find_first_of("\r\n") != std::string_view::npos) {
        return unexpected<std::string>("the URL contains a line break");
    }
    Url parsed{.is_secure = url.starts_with(kSecure)};
    if (!parsed.is_secure && !url.starts_with(kPlain)) {
        return unexpected(std::string(url) + " must begin with http:// or https://");
    }
    std::string_view rest = url.substr(parsed.is_secure ? kSecure.size() : kPlain.size());
    const std::size_t slash = std::min(rest.find('/'), rest.size());
    parsed.path = slash == rest.size() ? "/" : std::string(rest.substr(slash));
    const std::string_view place = rest.substr(0, slash);
    if (!port::parse_endpoint(place, parsed.endpoint)) {
        parsed.endpoint = {.host = std::string(place),
                           .port = parsed.is_secure ? std::uint16_t{443} : std::uint16_t{80}};
    }
    if (place.empty()) return unexpected(std::string(url) + " has no host");
    return parsed;
}

}  // namespace dlog::http
