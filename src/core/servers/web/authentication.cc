#include "web/authentication.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/json.h"
#include "client/admin/admin.h"
#include "guard/authentication.h"
#include "metadata/alter_configs.h"
#include "metadata/settings/sign_outs.h"
#include "node/core.h"
#include "node/health.h"
#include "port/clock.h"
#include "sasl/bearer.h"
#include "sasl/json.h"
#include "sasl/plain.h"
#include "web/cookie.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::web {

using http::Response;
using port::Task;

namespace {

constexpr std::string_view kSignInPath = "/v1/sign-in";
constexpr std::size_t kSignInBodyBytesMax = 16 << 10;
constexpr Duration kSignOutTimeout = seconds(10);
constexpr std::string_view kChallenge = "WWW-Authenticate";
/// The client's reply to a rejected token, which makes the server report the failure (RFC 7628
/// §3.2.3).
constexpr std::string_view kAcknowledgement = "\x01";

std::optional<Credentials> credentials_in(std::string_view body) {
    const auto json = sasl::Json::parse(body);
    if (!json) return std::nullopt;
    if (auto token = json->text("token")) {
        return Credentials{sasl::Mechanism::kOauthBearer,
                           sasl::BearerClient(*std::move(token)).begin()};
    }
    const auto user = json->text("user");
    const auto password = json->text("password");
    if (!user || !password || user->contains('\0') || password->contains('\0')) return std::nullopt;
    return Credentials{sasl::Mechanism::kPlain, sasl::PlainClient(*user, *password).begin()};
}

Task<Response> give_cookie(guard::CoreGuard* guard, http::Request request,
                           const guard::AcceptedClient* client) {
    node::Core& core = guard->core;
    const port::Gate::Hold hold = core.work.enter();
    auto credentials = credentials_in(request.body);
    if (!credentials)
        co_return json_rejection(400, R"(Send {"user": …, "password": …} or {"token": …}.)");
    // A node can be configured to accept passwords on any connection, but it sends cookies only on
    // private ones.
    if (!client->is_private())
        co_return json_rejection(403, "Passwords require an encrypted connection.",
                                 "Use HTTPS, or connect from the node's own machine.");
    // If the password changes during the check, the cookie is bound to the old one and so is
    // invalid.
    const node::MetadataPtr view = core.view;
    auto user = co_await sign_in(guard, client, *std::move(credentials));
    if (!user) co_return suppress_auth_dialog(std::move(user).error());
    co_return start_session(core, view->state(), *user, uses_https(request.head, *client));
}

Task<client::Result<void>> revoke_cookies(node::Core* core, access::Caller caller) {
    const client::ConfigTarget user{
        static_cast<client::ConfigTarget::Kind>(metadata::ConfigResource::kCaller),
        caller.principal.name};
    const std::vector<client::SettingChange> change{{std::string(metadata::kSignOutSetting), ""}};
    UserClient client(*core, std::move(caller), core->stopping);
    auto revoked = co_await client::alter_settings(client.cluster(), user, change, false,
                                                   core->ports.clock.now() + kSignOutTimeout);
    co_await client.close();
    co_return revoked;
}

Task<Response> end_session(node::Core* core, http::Request request, std::string host) {
    const port::Gate::Hold hold = core->work.enter();
    const node::MetadataPtr view = core->view;
    const std::string* const cookies = request.head.header("cookie");
    const auto cookie =
        cookies == nullptr ? std::nullopt : find_cookie(*cookies, cookie_name(view->state()));
    auto caller = read_cookie(view->state(), cookie.value_or(""), core->shard.wall_now());
    // A stale node cannot verify a cookie that is bound to a newer password.
    bool is_revoked = !cookie || node::has_metadata_lease(*core);
    if (caller) {
        caller->host = std::move(host);
        is_revoked = (co_await revoke_cookies(core, *std::move(caller))).has_value();
    }
    Response response =
        is_revoked
            ? Response{.status = 204}
            : json_rejection(503, "This browser is signed out, but its cookie is not revoked.",
                             "The controller is unavailable. Sign in and out again later.");
    remove_cookie(*core, response);
    co_return response;
}

}  // namespace

bool uses_https(const http::RequestHead& head, const guard::AcceptedClient& client) {
    const std::string* const origin = head.header("origin");
    return is_encrypted(client.listener->protocol) ||
           (origin != nullptr && origin->starts_with("https://"));
}

void set_cookie(Response& response, const std::string& name, std::string_view value,
                Duration lifetime, bool is_https) {
    std::string line = name + '=' + std::string(value);
    line += "; Path=/; HttpOnly; SameSite=Strict; Max-Age=" + std::to_string(lifetime.ms() / 1'000);
    if (is_https) line += "; Secure";
    response.headers.emplace_back("Set-Cookie", std::move(line));
}

Response start_session(const node::Core& core, const metadata::State& state,
                       const Authenticated& user, bool is_https) {
    const Duration lifetime =
        std::min(user.ends - core.ports.clock.now(), metadata::kCookieLifetimeMax);
    const Timestamp end{core.shard.wall_now().ms + lifetime.ms()};
    const auto cookie = make_cookie(state, user.caller, end);
    if (!cookie) {
        return json_rejection(
            503, "The node cannot create a session cookie.",
            "You are in too many groups that have roles, or your token's claims are too large.");
    }
    Response response =
        json_response(json_object({{"user", json_string(user.caller.principal.name)}}));
    set_cookie(response, cookie_name(state), *cookie, lifetime, is_https);
    return response;
}

Task<std::expected<Authenticated, Response>> sign_in(guard::CoreGuard* guard,
                                                     const guard::AcceptedClient* client,
                                                     Credentials credentials) {
    using Outcome = guard::Authenticator::Outcome;
    guard::Authenticator exchange(*guard, client->caller.host, client->is_private());
    if (!exchange.begin(sasl::name_of(credentials.mechanism), {})) {
        co_return std::unexpected(
            ask_who(*guard, *client, "This authentication method is not enabled here."));
    }
    guard::Authenticator::StepResult answer =
        co_await exchange.answer(std::move(credentials.message));
    if (answer.outcome == Outcome::kContinue && !answer.caller) {
        answer = co_await exchange.answer(std::string(kAcknowledgement));
    }
    if (answer.outcome == Outcome::kUnverifiable) {
        co_return std::unexpected(http::retry_later(
            503, "The LDAP directory or the controller does not respond.", Duration{}));
    }
    if (!answer.caller)
        co_return std::unexpected(ask_who(*guard, *client, std::move(answer.error_message)));
    co_return Authenticated{.caller = *std::move(answer.caller), .ends = answer.session.ends};
}

Response ask_who(guard::CoreGuard& guard, const guard::AcceptedClient& client,
                 std::string sentence) {
    const guard::Authenticator exchange(guard, client.caller.host, client.is_private());
    std::string schemes;
    for (const sasl::Mechanism mechanism : exchange.mechanisms()) {
        const bool is_token = mechanism == sasl::Mechanism::kOauthBearer;
        if (!is_token && mechanism != sasl::Mechanism::kPlain) continue;
        if (!schemes.empty()) schemes += ", ";
        schemes += is_token ? R"(Bearer realm="dlog")" : R"(Basic realm="dlog", charset="UTF-8")";
    }
    if (schemes.empty()) {
        return http::say(403, client.is_private()
                                  ? "HTTP authentication is disabled: sasl.enabled.mechanisms has "
                                    "neither PLAIN nor OAUTHBEARER."
                                  : "Passwords require encryption: use HTTPS, or connect from the "
                                    "node's own machine.");
    }
    Response response = http::say(401, std::move(sentence));
    response.headers.emplace_back(kChallenge, std::move(schemes));
    return response;
}

Response suppress_auth_dialog(Response response) {
    for (auto& [name, value] : response.headers) {
        // Browsers show their own dialog for Basic. The page has a form for each of these methods.
        if (name != kChallenge) continue;
        const std::string ways = std::string(value.contains("Basic") ? " password" : "") +
                                 (value.contains("Bearer") ? " token" : "");
        value = R"(Cookie realm="dlog", ways=")" + ways.substr(1) + '"';
    }
    return response;
}

void remove_cookie(const node::Core& core, Response& response) {
    set_cookie(response, cookie_name(core.view->state()), "", Duration{}, false);
}

Route sign_in_route(guard::CoreGuard& guard) {
    return {.method = "POST",
            .path = std::string(kSignInPath),
            .body_bytes_max = kSignInBodyBytesMax,
            .answer_unauthenticated =
                [&guard](http::Request request, const guard::AcceptedClient* client) {
                    return give_cookie(&guard, std::move(request), client);
                },
            .needs_metadata_lease = false};
}

Route sign_out_route(guard::CoreGuard& guard) {
    return {.method = "DELETE",
            .path = std::string(kSignInPath),
            .answer_unauthenticated =
                [&guard](http::Request request, const auto* client) {
                    return end_session(&guard.core, std::move(request), client->caller.host);
                },
            .needs_metadata_lease = false};
}

}  // namespace dlog::web
