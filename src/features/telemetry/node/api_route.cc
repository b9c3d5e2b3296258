#include "telemetry/node/api_route.h"

#include <algorithm>
#include <cstddef>
#include <expected>
#include <iterator>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "http/request_head.h"
#include "port/clock.h"
#include "sqlnode/response_stream.h"
#include "supervisor/erasure_restart.h"
#include "web/json_response.h"
#include "wire/api/failure.h"
#include "wire/api/times.h"
#include "wire/frames.h"

namespace dlog::telemetry {

namespace {

constexpr std::size_t kFormBytesMax = 1 << 20;
/// The default of Prometheus' --query.timeout.
constexpr Duration kTimeLimit = seconds(120);
constexpr int kApiAttemptsMax = 3;

/// Runs the request until its response starts. If the engine produces none, the error is the
/// response to send.
port::Task<std::expected<std::unique_ptr<sqlnode::ResponseStream>, api::Response>> run_request(
    supervisor::Service* service, port::Spawn* home, access::Caller caller, api::Request request,
    std::shared_ptr<port::StopSignal> gone) {
    const std::string path = request.path;
    const auto asked = api::parse_duration_or_seconds(request.parameter("timeout"));
    const Duration limit = asked && asked->ns > 0 ? std::min(*asked, kTimeLimit) : kTimeLimit;
    const wire::ApiRequest kind{.request = std::move(request), .time_limit = limit};
    for (int attempt = 1;; ++attempt) {
        auto session = co_await service->connect(*home, caller, kind);
        if (!session) co_return std::unexpected(api::failure(path, session.error()));
        auto stream = std::make_unique<sqlnode::ResponseStream>(*home, *std::move(session), gone,
                                                                std::nullopt);
        const auto begun = co_await stream->begin();
        if (begun) co_return stream;
        // The APIs only read, so a request can run again. After a crash it does not, because it
        // may be the cause.
        if (!supervisor::is_erasure_restart(begun.error()) || attempt == kApiAttemptsMax)
            co_return std::unexpected(api::failure(path, begun.error()));
    }
}

http::Response response_of(std::string_view path, api::Response made) {
    const bool is_text = made.status >= 400 && api::product_of(path) == api::Product::kLoki;
    if (is_text) return {.status = made.status, .body = std::move(made.body)};
    return web::json_response(std::move(made.body), made.status);
}

port::Task<http::Response> handle_api(supervisor::Service* service, node::Core* home,
                                      http::Request request, access::Caller caller) {
    const std::string& path = request.head.path;
    api::Request asked{.path = path, .now = home->shard.wall_now()};
    const std::string* const type = request.head.header("content-type");
    if (type != nullptr && type->starts_with("application/x-www-form-urlencoded")) {
        auto form = http::parse_parameters(request.body);
        if (!form)
            co_return response_of(
                path, api::rejection(path, 400, "the form data in the request body is malformed"));
        asked.parameters = *std::move(form);
    }
    std::ranges::move(request.head.query, std::back_inserter(asked.parameters));
    auto stream = co_await run_request(service, &home->ports.spawn, std::move(caller),
                                       std::move(asked), std::move(request.gone));
    if (!stream) co_return response_of(path, std::move(stream).error());
    http::Response response = response_of(path, {.status = (*stream)->http_status()});
    if ((*stream)->has_more_pieces()) {
        response.stream = *std::move(stream);
    } else if (const std::optional<Buffer> body = co_await (*stream)->next()) {
        response.body = as_text(body->view());
    }
    co_return response;
}

}  // namespace

web::Route api_route(supervisor::Service& service, node::Core& home, std::string method,
                     std::string path) {
    const std::size_t body_bytes_max = method == "POST" ? kFormBytesMax : 0;
    return {.method = std::move(method),
            .path = std::move(path),
            .body_bytes_max = body_bytes_max,
            .answer = [&service, &home](http::Request request, access::Caller caller) {
                return handle_api(&service, &home, std::move(request), std::move(caller));
            }};
}

port::Task<api::Response> ask_api(supervisor::Service* service, port::Spawn* home,
                                  access::Caller caller, api::Request request,
                                  std::shared_ptr<port::StopSignal> gone) {
    const std::string path = request.path;
    if (gone == nullptr) gone = std::make_shared<port::StopSignal>();
    auto stream =
        co_await run_request(service, home, std::move(caller), std::move(request), std::move(gone));
    if (!stream) co_return std::move(stream).error();
    api::Response response{.status = (*stream)->http_status()};
    while (const std::optional<Buffer> piece = co_await (*stream)->next()) {
        if (piece->empty())
            co_return api::rejection(path, 503,
                                     "the SQL engine stopped before the response was complete");
        response.body += as_text(piece->view());
    }
    co_return response;
}

}  // namespace dlog::telemetry
