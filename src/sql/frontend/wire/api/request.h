/// A request to the HTTP API of Prometheus, Jaeger or Loki, and its response.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"

namespace dlog::api {

struct Request {
    std::string path;
    /// The decoded parameters of a POSTed form, then those of the query string.
    std::vector<std::pair<std::string, std::string>> parameters = {};
    Timestamp now = {};

    /// Returns the first value of the parameter, or an empty string if it is absent.
    [[nodiscard]] std::string_view parameter(std::string_view name) const;
    [[nodiscard]] std::vector<std::string_view> all_parameters(std::string_view name) const;
};

struct Response {
    int status = 200;
    /// JSON. Only Loki's errors are plain text.
    std::string body = {};
};

}  // namespace dlog::api
