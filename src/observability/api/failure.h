/// Errors in the words of the product whose API was asked.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/request.h"
#include "contract/error.h"

namespace dlog::api {

enum class Product : std::uint8_t { kPrometheus, kJaeger, kLoki };

[[nodiscard]] Product product_of(std::string_view path);

/// The error of a request that is wrong. `failure` answers it with 400.
[[nodiscard]] contract::Error bad_request(std::string message);
/// The error of a request that needs more than it may have. `failure` answers it with 422 for
/// Prometheus, and with 400 for the others.
[[nodiscard]] contract::Error over_limit(std::string message);

/// A response with this status, in the shape that errors have at this path.
[[nodiscard]] Response refusal(std::string_view path, int status, std::string_view message);
/// Like `refusal`, with the status that fits the error, and with its hint.
[[nodiscard]] Response failure(std::string_view path, const contract::Error& error);

}  // namespace dlog::api
