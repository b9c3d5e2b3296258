#include "web/connection_handler.h"

#include <algorithm>
#include <utility>

#include "crypto/digest/hash.h"
#include "node/core.h"
#include "node/health.h"
#include "port/clock.h"
#include "web/authentication.h"
#include "web/authorization.h"
#include "web/cookie.h"
#include "web/gateway.h"

namespace dlog::web {

using http::Response;
using http::retry_later;
using http::say;

namespace {

/// How long a verified password or token is cached.
constexpr Duration kKnownFor = seconds(60);
/// How long a request waits for a starting node, and the polling interval.
constexpr Duration kStartMax = seconds(2);
constexpr Duration kStartLook = milliseconds(10);
/// Larger bodies must reserve memory from the core's budget.
constexpr std::uint64_t kSmallBodyBytes = 64 << 10;

Response not_serving() {
    return retry_later(503, "The node is not serving clients now.", Duration{});
}

}  // namespace

ConnectionHandler::ConnectionHandler(Gateway& gateway, std::string peer,
                                     guard::AcceptedClient accepted_client)
    : ConnectionHandler(
          gateway, std::make_shared<Shared>(Shared{std::move(peer), std::move(accepted_client)})) {}

ConnectionHandler::~ConnectionHandler() {
    const bool is_last = shared_.use_count() == 1;
    if (is_last && shared_->is_counted) --gateway_.guard().core.metrics.connections_open;
}

bool ConnectionHandler::speaks_http2() const {
    return gateway_.speaks_http2();
}

std::unique_ptr<http::Handler> ConnectionHandler::for_stream() {
    return std::unique_ptr<http::Handler>(new ConnectionHandler(gateway_, shared_));
}

port::Task<std::optional<Response>> ConnectionHandler::reject(const http::RequestHead* head) {
    if (auto refused = find_route(*head)) co_return refused;
    caller_ = shared_->client.caller;
    if (route_->is_open) co_return co_await greet(head);
    std::optional<Response> refused = co_await admit(head);
    if (refused && route_->reword != nullptr) co_return route_->reword(*std::move(refused));
    co_return refused;
}

port::Task<std::optional<Response>> ConnectionHandler::admit(const http::RequestHead* head) {
    if (auto reason = gateway_.site().reject(*head)) co_return say(403, *std::move(reason));
    if (!co_await await_service()) co_return not_serving();
    if (auto refused = count_in()) co_return refused;
    if (!route_->is_open && route_->needs_metadata_lease &&
        !co_await node::await_metadata_lease(&gateway_.guard().core)) {
        co_return retry_later(503, std::string(node::health_text(node::Health::kCutOff)),
                              seconds(1));
    }
    if (route_->answer_unauthenticated) co_return std::nullopt;
    if (auto refused = co_await identify(head)) {
        // By convention, a web page's scripts send the X-Requested-With header.
        const bool is_script = head->header("x-requested-with") != nullptr;
        co_return is_script ? suppress_auth_dialog(*std::move(refused)) : *std::move(refused);
    }
    if (auto counted = shared_->client.admission.count_tenant(gateway_.guard().core, caller_);
        !counted)
        co_return retry_later(429, std::move(counted).error(), seconds(1));
    co_await make_room(head);
    co_return std::nullopt;
}

port::Task<std::optional<Response>> ConnectionHandler::greet(const http::RequestHead* head) {
    is_user_ = false;
    if (!route_->answer_user || !gateway_.is_serving() || gateway_.site().reject(*head)) {
        co_return std::nullopt;
    }
    // Password guessing is subject to the same limits here as on protected routes.
    const bool signs_in = head->header("authorization") != nullptr;
    std::optional<Response> refused = co_await (signs_in ? admit(head) : identify(head));
    is_user_ = !refused;
    if (!signs_in) co_return std::nullopt;
    co_return refused;
}

/// A client that has just started the node may send a request before the node is serving.
port::Task<bool> ConnectionHandler::await_service() {
    node::Core& core = gateway_.guard().core;
    port::Clock& clock = core.ports.clock;
    const Instant deadline = clock.now() + kStartMax;
    while (!gateway_.is_serving() && clock.now() < deadline && !core.stopping.is_raised()) {
        (void)co_await core.stopping.pause_for(clock, kStartLook);
    }
    co_return gateway_.is_serving();
}

port::Task<void> ConnectionHandler::make_room(const http::RequestHead* head) {
    const std::uint64_t most = route_->body_bytes_max;
    const std::uint64_t size = head->is_chunked ? most : std::min(head->body_bytes, most);
    if (size <= kSmallBodyBytes) co_return;
    body_ = co_await gateway_.guard().budget.take(size, guard::share_of(caller_));
}

port::Task<Response> ConnectionHandler::answer(http::Request request) {
    const guard::MemoryBudget::Hold body = std::exchange(body_, {});
    // The node may have begun to stop while the body was being received.
    if (!route_->is_open && !gateway_.is_serving()) co_return not_serving();
    if (route_->answer_unauthenticated)
        co_return co_await route_->answer_unauthenticated(std::move(request), &shared_->client);
    if (route_->is_open && is_user_ && gateway_.is_serving())
        co_return co_await route_->answer_user(std::move(request), caller_);
    co_return co_await route_->answer(std::move(request), caller_);
}

std::size_t ConnectionHandler::body_bytes_max(const http::RequestHead& /*head*/) const {
    return route_->body_bytes_max;
}

std::optional<Response> ConnectionHandler::find_route(const http::RequestHead& head) {
    std::string methods;
    std::string paths;
    // Only the routes with the longest matching path count, regardless of their order.
    std::size_t longest = 0;
    for (const Route& route : gateway_.routes()) {
        if (route.has(head.path)) longest = std::max(longest, route.path.size());
    }
    for (const Route& route : gateway_.routes()) {
        const std::string listed = " " + route.path + ",";
        if (!paths.contains(listed)) paths += listed;
        if (route.path.size() != longest || !route.has(head.path)) continue;
        if (route.method == head.method) {
            route_ = &route;
            return std::nullopt;
        }
        if (!methods.empty()) methods += ", ";
        methods += route.method == "GET" ? "GET, HEAD" : route.method;
    }
    if (!methods.empty()) return http::method_not_allowed(std::move(methods));
    // Keep the message on one line: `dlog` and other clients show only the first line of an error.
    if (!paths.empty()) paths.back() = '.';
    return say(404, "There is no such path. Available paths:" + paths);
}

std::optional<Response> ConnectionHandler::count_in() {
    if (shared_->is_counted) return std::nullopt;
    auto place = gateway_.acceptor().count_in(shared_->peer);
    if (!place) {
        return retry_later(
            place.error().wait.ns > 0 ? 429 : 503,
            "Too many connections: " + std::string(place.error().limit) + " is reached.",
            place.error().wait);
    }
    shared_->client.admission = *std::move(place);
    shared_->is_counted = true;
    ++gateway_.guard().core.metrics.connections_open;
    return std::nullopt;
}

port::Task<std::optional<Response>> ConnectionHandler::identify(const http::RequestHead* head) {
    const std::string* const authorization = head->header("authorization");
    if (authorization != nullptr) co_return co_await take_header(*authorization);
    const std::string* const cookies = head->header("cookie");
    // Like a password, a cookie is accepted only on a connection that no third party can read.
    if (cookies != nullptr && shared_->client.is_private()) {
        const auto cookie = find_cookie(*cookies, cookie_name(gateway_.guard().core.view->state()));
        if (cookie) co_return take_cookie(*cookie);
    }
    const bool is_known = !caller_.principal.is_anonymous() || gateway_.admits_anonymous();
    if (is_known) co_return std::nullopt;
    co_return ask_who(gateway_.guard(), shared_->client, "Authentication is required.");
}

std::optional<Response> ConnectionHandler::take_cookie(std::string_view value) {
    const node::Core& core = gateway_.guard().core;
    auto caller = read_cookie(core.view->state(), value, core.shard.wall_now());
    if (!caller) {
        Response rejection =
            ask_who(gateway_.guard(), shared_->client, "Your session has expired.");
        remove_cookie(core, rejection);
        return rejection;
    }
    caller_ = *std::move(caller);
    caller_.host = shared_->client.caller.host;
    return std::nullopt;
}

port::Task<std::optional<Response>> ConnectionHandler::take_header(std::string authorization) {
    port::Clock& clock = gateway_.guard().core.ports.clock;
    digest::Bytes hash = digest::hash_of(digest::Hash::kSha256, as_bytes(authorization));
    if (hash == shared_->known_by && clock.now() < shared_->known_until &&
        !metadata::is_deleted(gateway_.guard().core.view->state(), shared_->known)) {
        caller_ = shared_->known;
        co_return std::nullopt;
    }
    auto credentials = parse_authorization(authorization);
    if (!credentials)
        co_return ask_who(gateway_.guard(), shared_->client, std::move(credentials).error());
    auto user = co_await sign_in(&gateway_.guard(), &shared_->client, *std::move(credentials));
    if (!user) co_return std::move(user).error();
    shared_->known = std::move(user->caller);
    shared_->known_by = std::move(hash);
    shared_->known_until = std::min(user->ends, clock.now() + kKnownFor);
    caller_ = shared_->known;
    co_return std::nullopt;
}

}  // namespace dlog::web
