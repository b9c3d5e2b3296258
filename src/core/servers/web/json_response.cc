#include "web/json_response.h"

#include <algorithm>
#include <utility>

#include "base/json.h"
#include "base/time_text.h"

namespace dlog::web {

http::Response json_response(std::string json, int status) {
    return {.status = status,
            .content_type = "application/json",
            .headers = {{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}},
            .body = std::move(json) + '\n'};
}

http::Response json_rejection(int status, std::string_view error, std::string_view hint) {
    if (hint.empty()) return json_response(json_object({{"error", json_string(error)}}), status);
    return json_response(json_object({{"error", json_string(error)}, {"hint", json_string(hint)}}),
                         status);
}

http::Response too_early(std::string_view what, Timestamp earliest, std::string_view hint) {
    const std::string time = utc_text(earliest);
    return json_response(
        json_object({{"error", json_string(std::string(what) + " from " + time + " onward.")},
                     {"hint", json_string(hint)},
                     {"earliest", json_string(time)}}),
        410);
}

std::expected<std::optional<Timestamp>, http::Response> time_asked(const http::RequestHead& head,
                                                                   Timestamp now) {
    const std::string* const text = head.parameter("at");
    if (text == nullptr) return std::nullopt;
    const auto time = parse_time(*text, now);
    if (!time)
        return std::unexpected(
            json_rejection(400, "at: " + time.error() + '.', "In a URL, write + as %2B."));
    // Negative timestamps have special meanings in the Kafka protocol.
    return std::max(*time, Timestamp{0});
}

}  // namespace dlog::web
