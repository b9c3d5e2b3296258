#include "web/single_sign_on.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/json.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/hash.h"
#include "node/core.h"
#include "node/token_issuers.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "sasl/bearer.h"
#include "web/authentication.h"
#include "web/cookie.h"
#include "web/json_response.h"
#include "web/oidc/provider.h"

namespace dlog::web {

using http::Response;
using port::Task;

namespace {

constexpr Duration kSignOnTimeout = seconds(900);
constexpr Duration kDiscoveryLifetime = seconds(3'600);
/// Bounds the requests to the provider that unauthenticated clients can cause.
constexpr std::uint64_t kSignOnsMax = 64;
constexpr std::uint64_t kSignOnsPerHostMax = 8;

class SingleSignOn {
  public:
    SingleSignOn(node::Core& core, SsoSettings settings)
        : core_(core), settings_(std::move(settings)) {}

    Task<Response> describe() const {
        if (settings_.client_id.empty()) co_return json_response("{}");
        co_return json_response(
            json_object({{"issuer", json_string(rules().issuer)},
                         {"client_id", json_string(settings_.device_client_id)},
                         {"scope", json_string(settings_.scope)},
                         {"acr_values", json_string(joined(rules().mfa_classes, " "))}}));
    }

    Task<Response> serve(http::Request request, const guard::AcceptedClient* client) {
        if (settings_.client_id.empty())
            co_return json_rejection(404, "Single sign-on is off.", "Set sso.client.id.");
        if (!client->is_private()) co_return json_rejection(403, "Single sign-on requires HTTPS.");
        const auto body = sasl::Json::parse(request.body);
        const std::string* const origin = request.head.header("origin");
        const std::string page = body ? body->text("redirect_uri").value_or("") : "";
        if (origin == nullptr || !page.starts_with(*origin + '/'))
            co_return json_rejection(400, "redirect_uri must be the console's own address.");
        if (running_.size() >= kSignOnsMax ||
            running_.count(client->caller.host) >= kSignOnsPerHostMax)
            co_return json_rejection(503, "Too many users are signing in.", "Try again.");
        const port::Gate::Hold hold = core_.work.enter();
        const auto running = running_.insert(client->caller.host);
        Response response = co_await respond(&request, client, *body);
        running_.erase(running);
        co_return response;
    }

  private:
    Task<Response> respond(const http::Request* request, const guard::AcceptedClient* client,
                           sasl::Json body) {
        if (const auto found = co_await discover(); !found)
            co_return json_rejection(502, "The identity provider is unavailable.", found.error());
        const bool is_https = uses_https(request->head, *client);
        if (request->head.path.ends_with("/start"))
            co_return start(body.text("redirect_uri").value(), is_https);
        Response response = co_await finish(request, client, body);
        set_cookie(response, seed_cookie(), "", Duration{}, is_https);
        co_return response;
    }

    [[nodiscard]] const sasl::TokenRules& rules() const {
        return core_.config.sign_in.tokens->rules();
    }
    [[nodiscard]] std::string seed_cookie() const {
        return cookie_name(core_.view->state()) + "-sso";
    }
    [[nodiscard]] std::string derive(std::string_view seed, const std::string& purpose) const {
        return digest::to_base64url(
            digest::hmac(digest::Hash::kSha256, as_bytes(core_.view->state().secret()),
                         as_bytes("single sign-on " + purpose + ' ' + std::string(seed))));
    }

    Task<oidc::Result<void>> discover() {
        if (core_.ports.clock.now() < discovered_until_) co_return {};
        DLOG_CO_TRY_ASSIGN(const auto found, co_await oidc::discover(core_.ports, rules().issuer));
        DLOG_CO_TRY(oidc::parse_private_url(found.authorization));
        endpoints_ = found;
        discovered_until_ = core_.ports.clock.now() + kDiscoveryLifetime;
        co_return {};
    }

    Response start(const std::string& page, bool is_https) {
        const std::string seed = digest::to_base64url(random_bytes<32>(core_.ports.entropy));
        http::Fields query{{"response_type", "code"},
                           {"client_id", settings_.client_id},
                           {"redirect_uri", page},
                           {"scope", settings_.scope},
                           {"state", derive(seed, "state")},
                           {"nonce", derive(seed, "nonce")},
                           {"acr_values", joined(rules().mfa_classes, " ")}};
        oidc::add_code_challenge(query, derive(seed, "verifier"));
        const std::string& base = endpoints_.authorization;
        const std::string url = base + (base.contains('?') ? '&' : '?') + oidc::form_encoded(query);
        Response response = json_response(json_object({{"url", json_string(url)}}));
        set_cookie(response, seed_cookie(), seed, kSignOnTimeout, is_https);
        return response;
    }

    Task<Response> finish(const http::Request* request, const guard::AcceptedClient* client,
                          sasl::Json body) {
        const auto failure = [](const std::string& reason) {
            return json_rejection(403, "Single sign-on failed: " + reason + '.', "Sign in again.");
        };
        const std::string* const cookies = request->head.header("cookie");
        const auto seed = cookies == nullptr ? std::nullopt : find_cookie(*cookies, seed_cookie());
        if (!seed || body.text("state") != derive(*seed, "state"))
            co_return failure("it has expired, or was not started in this browser");
        const http::Fields form{{"grant_type", "authorization_code"},
                                {"code", body.text("code").value_or("")},
                                {"redirect_uri", body.text("redirect_uri").value_or("")},
                                {"client_id", settings_.client_id},
                                {"client_secret", settings_.client_secret},
                                {"code_verifier", derive(*seed, "verifier")}};
        const auto tokens = co_await oidc::request(core_.ports, endpoints_.token, form);
        if (!tokens) co_return failure("the code was not accepted (" + tokens.error() + ')');
        // This comes first, because it waits for the provider's keys if they have changed.
        const std::string access_token = tokens->text("access_token").value_or("");
        auto user = co_await sign_in(
            &core_.part<guard::CoreGuard>(), client,
            {sasl::Mechanism::kOauthBearer, sasl::BearerClient(access_token).begin()});
        const auto keys = core_.config.sign_in.tokens->keys();
        const Timestamp now = core_.shard.wall_now();
        if (!user) {
            const auto checked = sasl::check_token(access_token, *keys, rules(), now);
            co_return failure(checked ? "the token was not accepted" : checked.error().reason);
        }
        // OpenID Connect Core §3.1.3.7. The nonce is read as the identity's name.
        const auto nonce = sasl::check_token(tokens->text("id_token").value_or(""), *keys,
                                             {.issuer = rules().issuer,
                                              .audiences = {settings_.client_id},
                                              .name_claim = "nonce",
                                              .leeway = rules().leeway},
                                             now);
        if (!nonce) co_return failure("invalid ID token: " + nonce.error().reason);
        if (nonce->name != derive(*seed, "nonce"))
            co_return failure("the ID token is for another sign-on");
        const Duration limit = core_.config.sign_in.session_max;
        user->ends = core_.ports.clock.now() +
                     (limit.ns > 0 ? std::min(limit, settings_.session) : settings_.session);
        co_return start_session(core_, core_.view->state(), *user,
                                uses_https(request->head, *client));
    }

    node::Core& core_;
    const SsoSettings settings_;
    oidc::Endpoints endpoints_;
    Instant discovered_until_;
    std::multiset<std::string> running_;  ///< The clients' addresses.
};

}  // namespace

std::vector<Route> sso_routes(node::Core& home, SsoSettings settings) {
    const auto sso = std::make_shared<SingleSignOn>(home, std::move(settings));
    std::vector<Route> routes{
        {.method = "GET",
         .path = "/v1/sso",
         .answer_unauthenticated = [sso](const auto&, const auto*) { return sso->describe(); }}};
    for (const char* const path : {"/v1/sso/start", "/v1/sso/finish"}) {
        routes.push_back({.method = "POST",
                          .path = path,
                          .body_bytes_max = 16 << 10,
                          .answer_unauthenticated = std::bind_front(&SingleSignOn::serve, sso)});
    }
    return routes;
}

}  // namespace dlog::web
