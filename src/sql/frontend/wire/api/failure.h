/// Error responses in the formats of Prometheus, Jaeger and Loki.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "contract/error.h"
#include "wire/api/request.h"

namespace dlog::api {

enum class Product : std::uint8_t { kPrometheus, kJaeger, kLoki };

[[nodiscard]] Product product_of(std::string_view path);

/// Returns the error for an invalid request. `failure` maps it to HTTP 400.
[[nodiscard]] contract::Error bad_request(std::string message);
/// Returns the error for a request that exceeds a limit. `failure` maps it to HTTP 422 for
/// Prometheus, and to 400 for Jaeger and Loki.
[[nodiscard]] contract::Error over_limit(std::string message);

/// Returns an error response in the format of the API that `path` belongs to.
[[nodiscard]] Response rejection(std::string_view path, int status, std::string_view message);
/// Like `rejection`, but derives the HTTP status from the error and appends the error's hint.
[[nodiscard]] Response failure(std::string_view path, const contract::Error& error);

}  // namespace dlog::api
