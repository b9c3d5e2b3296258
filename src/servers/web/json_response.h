/// Answers in JSON, and the parameter `at` that many routes take.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "http/request_head.h"
#include "http/response.h"

namespace dlog::web {

/// No cache keeps it: it is for one user, and soon out of date.
[[nodiscard]] http::Response json_answer(std::string json, int status = 200);
/// {"error": …, "hint": …}; the hint says what to do, and may be empty.
[[nodiscard]] http::Response json_refusal(int status, std::string_view error,
                                          std::string_view hint = {});
/// 410. `what` begins the sentence: "The rules are known". The answer has that time as its member
/// `earliest`.
[[nodiscard]] http::Response too_early(std::string_view what, Timestamp earliest,
                                       std::string_view hint);

/// Returns the time of `at=`, as `parse_time` reads it, or nothing if the request is about now.
[[nodiscard]] std::expected<std::optional<Timestamp>, http::Response> time_asked(
    const http::RequestHead& head, Timestamp now);

}  // namespace dlog::web
