/// The head of an HTTP/1.x request: its first line and its header fields (RFC 9112 §3, §5).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dlog::http {

/// A status code to refuse a request with (RFC 9110 §15).
using StatusCode = int;

inline constexpr StatusCode kBadRequest = 400;

struct RequestHead {
    std::string method;
    /// Without its query, and with %XX decoded.
    std::string path;
    /// Names and values in their order, decoded; "+" is a blank.
    std::vector<std::pair<std::string, std::string>> query;
    /// Names in lower case.
    std::vector<std::pair<std::string, std::string>> headers;
    /// The client speaks HTTP/1.0: it knows no chunks.
    bool is_old = false;
    /// The client may send another request on this connection.
    bool keeps_alive = true;
    bool expects_continue = false;
    /// The body comes in chunks; otherwise it has `body_bytes`.
    bool is_chunked = false;
    std::uint64_t body_bytes = 0;

    /// The first one of this name in lower case; null if there is none.
    [[nodiscard]] const std::string* header(std::string_view name) const;
    [[nodiscard]] const std::string* parameter(std::string_view name) const;
};

/// Reads everything up to and with the empty line. 400 for what is malformed or ambiguous, 501 for
/// a transfer coding other than chunked, 505 for another version of HTTP.
[[nodiscard]] std::expected<RequestHead, StatusCode> parse_request_head(std::string_view head);

/// Sets the path and the query of `head` from "/path?query".
[[nodiscard]] std::expected<void, StatusCode> parse_target(std::string_view target,
                                                           RequestHead& head);

/// Decodes %XX; nothing if a sequence is broken or stands for a zero byte.
[[nodiscard]] std::optional<std::string> decode_percent(std::string_view text,
                                                        bool plus_is_blank = false);

/// Reads `a=1&b=two+words`, which follows a path or is a form's body: names and values in their
/// order, decoded. Nothing if `decode_percent` refuses one.
[[nodiscard]] std::optional<std::vector<std::pair<std::string, std::string>>> parse_parameters(
    std::string_view text);

}  // namespace dlog::http
