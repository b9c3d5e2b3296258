/// Parses the head of an HTTP/1.x request: the request line and header fields (RFC 9112 §3, §5).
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

/// The status code with which a request is rejected (RFC 9110 §15).
using StatusCode = int;

inline constexpr StatusCode kBadRequest = 400;

struct RequestHead {
    std::string method;
    /// The percent-decoded path, without the query string.
    std::string path;
    /// The path as it was sent, for routes whose segments may contain an encoded slash.
    std::string encoded_path = {};
    /// Decoded query parameters, in order. "+" decodes to a space.
    std::vector<std::pair<std::string, std::string>> query;
    /// Header names are lowercase.
    std::vector<std::pair<std::string, std::string>> headers;
    /// The client uses HTTP/1.0, which has no chunked encoding.
    bool is_old = false;
    /// The client may send another request on this connection.
    bool keeps_alive = true;
    bool expects_continue = false;
    /// If true, the body is chunked. Otherwise its length is `body_bytes`.
    bool is_chunked = false;
    std::uint64_t body_bytes = 0;

    /// Return the first value with this name, or null. A header `name` must be lowercase.
    [[nodiscard]] const std::string* header(std::string_view name) const;
    [[nodiscard]] const std::string* parameter(std::string_view name) const;
    /// True for every cross-origin request of a web page, and for few other clients.
    [[nodiscard]] bool is_from_browser() const;
};

/// `head` includes the terminating empty line. Fails with 400 if it is malformed or ambiguous, 501
/// for a transfer coding other than chunked, and 505 for another HTTP version.
[[nodiscard]] std::expected<RequestHead, StatusCode> parse_request_head(std::string_view head);

/// Sets the path and the query of `head` from "/path?query".
[[nodiscard]] std::expected<void, StatusCode> parse_target(std::string_view target,
                                                           RequestHead& head);

/// Decodes %XX escapes. Returns nullopt if one is malformed or encodes a zero byte.
[[nodiscard]] std::optional<std::string> decode_percent(std::string_view text,
                                                        bool plus_is_space = false);

/// Parses a query string or form body such as `a=1&b=two+words` into decoded pairs, in order.
/// Returns nullopt if `decode_percent` rejects a name or value.
[[nodiscard]] std::optional<std::vector<std::pair<std::string, std::string>>> parse_parameters(
    std::string_view text);

}  // namespace dlog::http
