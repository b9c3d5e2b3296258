#include "server/authentication.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/token_issuers.h"
#include "server/ldap_settings.h"
#include "server/lists.h"

namespace dlog::server {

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
            .leeway = seconds(config.integer("sasl.oauthbearer.clock.skew.seconds"))});
    }
    return setup;
}

}  // namespace dlog::server
