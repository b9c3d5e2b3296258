/// JSON responses, and the `at` parameter that many routes accept.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "http/request_head.h"
#include "http/response.h"

namespace dlog::web {

/// The response is marked as not cacheable, because it is user-specific and soon stale.
[[nodiscard]] http::Response json_response(std::string json, int status = 200);
/// {"error": …, "hint": …}; the hint says what to do, and may be empty.
[[nodiscard]] http::Response json_rejection(int status, std::string_view error,
                                            std::string_view hint = {});
/// Returns 410 for a time before `earliest`, which the response includes. `what` begins the
/// message, as in "Records are available only".
[[nodiscard]] http::Response too_early(std::string_view what, Timestamp earliest,
                                       std::string_view hint);

/// Returns the `at=` parameter as parsed by `parse_time`, or nothing if it is absent.
[[nodiscard]] std::expected<std::optional<Timestamp>, http::Response> time_asked(
    const http::RequestHead& head, Timestamp now);

}  // namespace dlog::web
