#include "cli/login.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <thread>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/profile.h"
#include "cli/session.h"
#include "cli/target.h"
#include "client/security.h"
#include "crypto/digest/base64.h"
#include "reactor/reactor.h"
#include "web/oidc/provider.h"

namespace dlog::cli {

namespace {

constexpr const char* kGrantEnding = ".grant";

template <class T>
port::Task<void> store_result(port::Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
}

/// Runs a request on an event loop and a thread of its own, because the caller may be on a loop.
template <class T>
oidc::Result<T> wait_for_provider(auto start) {
    std::optional<oidc::Result<T>> result;
    std::jthread([&] {
        reactor::Reactor reactor({.core_count = 1, .io_threads = 1, .compute_threads = 1});
        reactor.run_and_wait(
            CoreId(0), [&](port::Ports& ports) { return store_result(start(ports), &result); });
        reactor.stop();
    }).join();
    return *std::move(result);
}

oidc::Result<sasl::Json> request_json(const std::string& url, const http::Fields& form,
                                      const tls::ClientFiles& trust = {}) {
    return wait_for_provider<sasl::Json>(
        [&](const port::Ports& ports) { return oidc::request(ports, url, form, trust); });
}

/// The state with which an access token is renewed.
struct LoginGrant {
    std::string client_id;
    std::string token_url;
    std::string revocation_url;
    std::string refresh_token = {};
    double renew_at_s = 0;
    double expires_at_s = 0;

    static oidc::Result<LoginGrant> read(const std::string& token_path) {
        const auto json = sasl::Json::parse(
            client::secret_in_file(token_path + kGrantEnding, true)().value_or(""));
        if (!json) return unexpected("you are not signed in: run `dlog login`");
        const auto text = [&](const char* name) { return json->text(name).value_or(""); };
        return LoginGrant{text("client_id"),
                          text("token_url"),
                          text("revocation_url"),
                          text("refresh_token"),
                          json->number("renew_at").value_or(0),
                          json->number("expires_at").value_or(0)};
    }

    /// Stores a response of the token endpoint.
    [[nodiscard]] oidc::Result<void> write(const std::string& token_path,
                                           const sasl::Json& tokens) const {
        const auto access_token = tokens.text("access_token");
        if (!access_token) return unexpected("the identity provider has sent no access token");
        const auto now_s = static_cast<double>(std::time(nullptr));
        const double lifetime_s = tokens.number("expires_in").value_or(300);
        DLOG_TRY(write_private_file(token_path, *access_token + '\n'));
        return write_private_file(
            token_path + kGrantEnding,
            json_object({{"client_id", json_string(client_id)},
                         {"token_url", json_string(token_url)},
                         {"revocation_url", json_string(revocation_url)},
                         {"refresh_token",
                          json_string(tokens.text("refresh_token").value_or(refresh_token))},
                         {"renew_at", std::to_string(now_s + lifetime_s / 2)},
                         {"expires_at", std::to_string(now_s + lifetime_s)}}));
    }
};

oidc::Result<void> renew_if_due(const std::string& path) {
    DLOG_TRY_ASSIGN(const LoginGrant grant, LoginGrant::read(path));
    const auto now_s = static_cast<double>(std::time(nullptr));
    if (now_s < grant.renew_at_s) return {};
    oidc::Result<sasl::Json> tokens = unexpected("the provider has issued no refresh token");
    if (!grant.refresh_token.empty()) {
        tokens = request_json(grant.token_url, {{"grant_type", "refresh_token"},
                                                {"refresh_token", grant.refresh_token},
                                                {"client_id", grant.client_id}});
    }
    if (tokens) return grant.write(path, *tokens);
    if (now_s < grant.expires_at_s) return {};
    return unexpected("your session has expired (" + tokens.error() + "): run `dlog login`");
}

/// Shows the code, and polls until the user has confirmed it (RFC 8628 §3.3 to §3.5).
oidc::Result<sasl::Json> authorize_device(const oidc::Endpoints& provider, const sasl::Json& sso,
                                          double timeout_s) {
    if (provider.device_authorization.empty())
        return unexpected("the identity provider does not support the device flow");
    http::Fields form;
    for (const char* const name : {"client_id", "scope", "acr_values"})
        form.emplace_back(name, sso.text(name).value_or(""));
    // Keycloak requires PKCE in this flow too, if the client does in the code flow.
    std::array<std::uint8_t, 32> random{};
    if (::getentropy(random.data(), random.size()) != 0) return unexpected("no random bytes");
    const std::string verifier = digest::to_base64url(random);
    oidc::add_code_challenge(form, verifier);
    DLOG_TRY_ASSIGN(const sasl::Json device, request_json(provider.device_authorization, form));
    const auto text = [&](const char* name) { return device.text(name).value_or(""); };
    const std::string url =
        device.text("verification_uri_complete").value_or(text("verification_uri"));
    std::fprintf(stderr, "Open %s in a browser, and confirm the code %s.\n", printable(url).c_str(),
                 printable(text("user_code")).c_str());
    double interval_s = std::clamp(device.number("interval").value_or(5), 1.0, 60.0);
    for (double left_s = std::min(timeout_s, device.number("expires_in").value_or(600)); left_s > 0;
         left_s -= interval_s) {
        std::this_thread::sleep_for(std::chrono::duration<double>(interval_s));
        auto tokens = request_json(provider.token,
                                   {{"grant_type", "urn:ietf:params:oauth:grant-type:device_code"},
                                    {"device_code", text("device_code")},
                                    {"client_id", sso.text("client_id").value_or("")},
                                    {"code_verifier", verifier}});
        if (!tokens && tokens.error().starts_with("slow_down:")) {
            interval_s += 5;
        } else if (tokens || !tokens.error().starts_with("authorization_pending:")) {
            return tokens;
        }
    }
    return unexpected("the code was not confirmed in time: run `dlog login` again");
}

std::string login_profile(const Invocation& invocation) {
    const std::string name = profile_name(invocation);
    return name.empty() ? "sso" : name;
}

oidc::Result<void> sign_on(const Invocation& invocation, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string path, profile_path(name));
    const std::string token_path = path + std::string(kLoginTokenEnding);
    const std::string console(trim(invocation.arguments.front(), "/"));
    DLOG_TRY_ASSIGN(const http::Url url, oidc::parse_private_url(console));
    Settings settings = read_profile(name).value_or(Settings());
    std::erase_if(settings, [](const auto& entry) { return entry.first.starts_with("sasl."); });
    const bool uses_tls = url.is_secure || settings["security.protocol"].ends_with("ssl") ||
                          settings.lower_bound("ssl.") != settings.lower_bound("ssl/");
    settings["security.protocol"] = uses_tls ? "sasl_ssl" : "sasl_plaintext";
    settings["sasl.token.file"] = token_path;
    DLOG_TRY(add_given_settings(invocation, settings));
    auto known = settings.extract("bootstrap.servers");
    DLOG_TRY_ASSIGN(const client::Security security, client::parse_security(settings));
    settings["bootstrap.servers"] = known && !invocation.is_given("bootstrap")
                                        ? known.mapped()
                                        : bootstrap_without_profile(invocation);

    DLOG_TRY_ASSIGN(const sasl::Json sso, request_json(console + "/v1/sso", {},
                                                       security.tls.value_or(tls::ClientFiles())));
    const auto issuer = sso.text("issuer");
    if (!issuer) return unexpected("the node has no single sign-on: start it with --sso-client-id");
    const auto discover = [&](const port::Ports& ports) { return oidc::discover(ports, *issuer); };
    DLOG_TRY_ASSIGN(const auto provider, wait_for_provider<oidc::Endpoints>(discover));
    // The default of --timeout-ms is too short for a person.
    constexpr std::int64_t kTimeoutMsMax = 86'400'000;
    DLOG_TRY_ASSIGN(const std::int64_t given_ms,
                    whole_number("timeout-ms", invocation.option("timeout-ms"), 1, kTimeoutMsMax));
    const Duration timeout =
        milliseconds(invocation.is_given("timeout-ms") ? given_ms : kTimeoutMsMax);
    DLOG_TRY_ASSIGN(const sasl::Json tokens, authorize_device(provider, sso, timeout.seconds()));
    const LoginGrant grant{sso.text("client_id").value_or(""), provider.token, provider.revocation};
    DLOG_TRY(grant.write(token_path, tokens));
    return write_profile(name, settings);
}

port::Task<int> confirm_login(Session* session, std::string profile) {
    const auto connection = co_await session->cluster.any_connection();
    if (!connection) co_return tell(connection.error());
    co_return write_out("signed in: `dlog whoami --profile " + profile + "`\n") ? kOk : kFailed;
}

}  // namespace

std::expected<std::string, std::string> current_login_token(const std::string& path) {
    // A provider may end the session if two commands use the same refresh token.
    const int dir = ::open(port::parent_path(path).c_str(), O_RDONLY | O_CLOEXEC);
    if (dir >= 0) ::flock(dir, LOCK_EX);
    const auto renewed = renew_if_due(path);
    if (dir >= 0) ::close(dir);
    DLOG_TRY(renewed);
    return client::secret_in_file(path, true)();
}

void remove_login(const std::string& profile_path) {
    const std::string token_path = profile_path + std::string(kLoginTokenEnding);
    ::unlink(token_path.c_str());
    ::unlink((token_path + kGrantEnding).c_str());
}

int login(const Invocation& invocation) {
    const std::string name = login_profile(invocation);
    if (const auto done = sign_on(invocation, name); !done) return tell(kFailed, done.error());
    Invocation signed_in = invocation;
    signed_in.options.emplace_back("profile", name);
    return run_session(signed_in, [&](Session& session) { return confirm_login(&session, name); });
}

int logout(const Invocation& invocation) {
    const auto path = profile_path(login_profile(invocation));
    if (!path) return tell(kUsage, path.error());
    const auto grant = LoginGrant::read(*path + std::string(kLoginTokenEnding));
    if (!grant) return tell(kFailed, grant.error());
    remove_login(*path);
    if (!grant->revocation_url.empty() && !grant->refresh_token.empty()) {
        // RFC 7009.
        const auto revoked = request_json(grant->revocation_url, {{"token", grant->refresh_token},
                                                                  {"client_id", grant->client_id}});
        if (!revoked)
            return tell(kFailed, "the tokens are removed, but not revoked: " + revoked.error());
    }
    return write_out("signed out\n") ? kOk : kFailed;
}

}  // namespace dlog::cli
