/// One question over HTTP, and its answer.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "base/time.h"
#include "http/response_parser.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::server {

using http::kHttpBytesMax;

using HttpAnswer = http::Answer;

struct HttpQuestion {
    std::string method = "GET";
    port::Endpoint endpoint;
    std::string path;
    std::string body = {};
};

/// Takes no longer than `timeout`, and no more than kHttpBytesMax. The error says in words why
/// there is no answer. `owner` is as for `http_get`.
[[nodiscard]] port::Task<std::expected<HttpAnswer, std::string>> http_ask(
    const port::Ports* ports, HttpQuestion question, Duration timeout,
    std::shared_ptr<const void> owner = nullptr);

/// The body of a 200 answer, or in words why there is none. Takes no longer than `timeout`, and no
/// more than kHttpBytesMax. `owner` has the ports, if they are to be gone once nobody needs them: a
/// question that was given up ends later.
[[nodiscard]] port::Task<std::expected<std::string, std::string>> http_get(
    const port::Ports* ports, port::Endpoint endpoint, std::string path, Duration timeout,
    std::shared_ptr<const void> owner = nullptr);

/// The body of a whole response if its status is 200.
[[nodiscard]] std::expected<std::string, std::string> http_body(std::string response);

}  // namespace dlog::server
