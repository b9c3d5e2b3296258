#include "web/routes.h"

#include <utility>

#include "guard/tenants/report.h"
#include "http/response.h"
#include "node/cross_core.h"
#include "node/health.h"
#include "web/authentication.h"

namespace dlog::web {

namespace {

port::Task<http::Response> tell_metrics(port::Task<std::string> text) {
    co_return http::Response{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                             .body = co_await std::move(text)};
}

port::Task<std::string> metrics_for(node::Core* home, Status status, http::Request request,
                                    access::Caller caller) {
    const std::string* const topics = request.head.parameter("topics");
    std::string named = tenants::metrics_text(*home, caller);
    if (topics == nullptr || *topics != "off") named += co_await status.topic_metrics(caller);
    co_return co_await status.metrics() + named;
}

Route metrics_route(node::Core& home, const Status& status) {
    return {.method = "GET",
            .path = "/metrics",
            .is_open = true,
            .answer = [status](const auto&, const auto&) { return tell_metrics(status.metrics()); },
            .answer_user =
                [&home, status](http::Request request, access::Caller caller) {
                    return tell_metrics(
                        metrics_for(&home, status, std::move(request), std::move(caller)));
                }};
}

/// Visits every event loop, so a stuck loop blocks the response.
port::Task<http::Response> tell_health(node::Core* home) {
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [](node::Core& /*core*/) {});
    }
    co_return http::say(200, "ok");
}

port::Task<http::Response> text_response(int status, std::string text) {
    co_return http::say(status, std::move(text));
}

port::Task<http::Response> tell_readiness(node::Core* home, bool is_serving) {
    if (!is_serving) co_return http::say(503, "not ready");
    co_await node::check_disk(home, true);
    const node::Health health = node::health_of(*home);
    if (health == node::Health::kHealthy) co_return http::say(200, "ready");
    const bool is_ready = health == node::Health::kLinkBroken;
    co_return http::say(is_ready ? 200 : 503, std::string(node::health_text(health)));
}

}  // namespace

std::vector<Route> routes(node::Core& home, Status status) {
    return {metrics_route(home, status),
            {.method = "GET",
             .path = "/healthz",
             .is_open = true,
             .answer = [&home](const auto&, const auto&) { return tell_health(&home); }},
            {.method = "GET",
             .path = "/readyz",
             .is_open = true,
             .answer = [&home, is_ready = std::move(status.is_ready)](
                           const auto&, const auto&) { return tell_readiness(&home, is_ready()); }},
            sign_in_route(home.part<guard::CoreGuard>()),
            sign_out_route(home.part<guard::CoreGuard>()),
            {.method = "GET",
             .path = "/v1/whoami",
             .answer = [](const auto&, const access::Caller& caller) {
                 return text_response(200, caller.principal.text());
             }}};
}

}  // namespace dlog::web
