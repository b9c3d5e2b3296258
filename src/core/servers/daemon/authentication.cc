#include "daemon/authentication.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/result.h"
#include "client/security.h"
#include "daemon/ldap_settings.h"
#include "daemon/lists.h"
#include "node/token_issuers.h"
#include "web/oidc/provider.h"

namespace dlog::daemon {

ConfigResult<AuthSetup> make_auth_setup(const Config& config) {
    AuthSetup setup;
    for (const std::string& name : parts_of(config.text("sasl.enabled.mechanisms"))) {
        const auto mechanism = sasl::mechanism_of(name);
        if (!mechanism) {
            return unexpected(
                ConfigError{"sasl.enabled.mechanisms has \"" + name +
                            "\": expected PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"});
        }
        setup.config.mechanisms.push_back(*mechanism);
    }
    setup.config.session_max = milliseconds(config.integer("connections.max.reauth.ms"));
    setup.config.token_times = {
        .most = milliseconds(config.integer("delegation.token.max.lifetime.ms")),
        .renewal = milliseconds(config.integer("delegation.token.expiry.time.ms"))};
    DLOG_TRY_ASSIGN(setup.config.directory, make_directory(config));
    const std::vector<sasl::Mechanism>& chosen = setup.config.mechanisms;
    if (setup.config.directory != nullptr && !chosen.empty() &&
        std::ranges::find(chosen, sasl::Mechanism::kPlain) == chosen.end()) {
        return unexpected(
            ConfigError{"ldap.url is set, but sasl.enabled.mechanisms lacks PLAIN, which LDAP "
                        "authentication requires"});
    }
    setup.keys = {.url = config.text("sasl.oauthbearer.jwks.endpoint.url"),
                  .issuer = config.text("sasl.oauthbearer.expected.issuer")};
    if (!setup.keys.url.empty() || !setup.keys.issuer.empty()) {
        setup.config.tokens = std::make_shared<node::TokenIssuers>(sasl::TokenRules{
            .issuer = setup.keys.issuer,
            .audiences = parts_of(config.text("sasl.oauthbearer.expected.audience")),
            .scopes = parts_of(config.text("sasl.oauthbearer.required.scopes")),
            .name_claim = config.text("sasl.oauthbearer.sub.claim.name"),
            .groups_claim = config.text("sasl.oauthbearer.groups.claim.name"),
            .scope_claim = config.text("sasl.oauthbearer.scope.claim.name"),
            .leeway = seconds(config.integer("sasl.oauthbearer.clock.skew.seconds")),
            .mfa_classes = parts_of(config.text("sso.mfa.acr")),
            .mfa_methods = parts_of(config.text("sso.mfa.amr")),
            .mfa_exempt_clients = parts_of(config.text("sso.mfa.exempt.clients"))});
    } else if (config.is_set("sso.mfa.acr") || config.is_set("sso.mfa.amr")) {
        return unexpected(
            ConfigError{"multi-factor authentication needs sasl.oauthbearer.expected.issuer"});
    }
    return setup;
}

ConfigResult<web::SsoSettings> make_sso_settings(const Config& config) {
    std::vector<std::string> scopes = parts_of(config.text("sso.scopes"));
    scopes.insert(scopes.begin(), "openid");
    web::SsoSettings settings{.client_id = config.text("sso.client.id"),
                              .device_client_id = config.text("sso.device.client.id"),
                              .scope = joined(scopes, " "),
                              .session = milliseconds(config.integer("sso.session.ms"))};
    if (settings.client_id.empty()) return settings;
    if (settings.device_client_id.empty()) settings.device_client_id = settings.client_id;
    if (!oidc::parse_private_url(config.text("sasl.oauthbearer.expected.issuer"))) {
        return unexpected(ConfigError{
            "sso.client.id needs sasl.oauthbearer.expected.issuer, as an https:// URL"});
    }
    if (config.is_set("sso.client.secret.file")) {
        const auto secret = client::secret_in_file(config.text("sso.client.secret.file"), true)();
        if (!secret) return unexpected(ConfigError{"sso.client.secret.file: " + secret.error()});
        settings.client_secret = *secret;
    }
    return settings;
}

}  // namespace dlog::daemon
