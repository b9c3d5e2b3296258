#include "http/response_parser.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "base/result.h"

namespace dlog::http {

std::expected<Answer, std::string> parse_answer(std::string response) {
    if (response.size() > kHttpBytesMax) return unexpected<std::string>("the answer is too long");
    const std::size_t head = response.find("\r\n\r\n");
    if (!response.starts_with("HTTP/1.") || head == std::string::npos) {
        return unexpected<std::string>("what answers there does not speak HTTP");
    }
    const std::string line = response.substr(0, response.find("\r\n"));
    const std::size_t blank = std::min(line.find(' '), line.size());
    Answer answer;
    const char* const end = line.data() + line.size();
    const auto [stop, error] =
        std::from_chars(std::min(line.data() + blank + 1, end), end, answer.status);
    if (error != std::errc()) return unexpected<std::string>("the answer has no status");
    answer.reason = std::string(stop, end);
    answer.body = response.substr(head + 4);
    return answer;
}

std::expected<Url, std::string> parse_url(std::string_view url) {
    constexpr std::string_view kPlain = "http://";
    constexpr std::string_view kSecure = "https://";
    Url parsed{.is_secure = url.starts_with(kSecure)};
    if (!parsed.is_secure && !url.starts_with(kPlain)) {
        return unexpected(std::string(url) + " begins with neither http:// nor https://");
    }
    std::string_view rest = url.substr(parsed.is_secure ? kSecure.size() : kPlain.size());
    const std::size_t slash = std::min(rest.find('/'), rest.size());
    parsed.path = slash == rest.size() ? "/" : std::string(rest.substr(slash));
    const std::string_view place = rest.substr(0, slash);
    if (!port::parse_endpoint(place, parsed.endpoint)) {
        parsed.endpoint = {.host = std::string(place),
                           .port = parsed.is_secure ? std::uint16_t{443} : std::uint16_t{80}};
    }
    if (place.empty()) return unexpected(std::string(url) + " names no host");
    return parsed;
}

}  // namespace dlog::http
