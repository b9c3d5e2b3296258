#include "daemon/authentication.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "daemon/config.h"
#include "node/token_issuers.h"

namespace dlog::daemon {
namespace {

ConfigResult<AuthSetup> setup_of(const std::vector<NamedValue>& flags) {
    const auto config = load_config(flags, {});
    REQUIRE(config);
    return make_auth_setup(*config);
}

TEST_CASE("a node offers what is safe unless it is told otherwise") {
    const auto plain = setup_of({});
    REQUIRE(plain);
    CHECK(plain->config.mechanisms.empty());
    CHECK(plain->config.tokens == nullptr);
    const auto chosen = setup_of({{"sasl-enabled-mechanisms", "PLAIN, SCRAM-SHA-512"},
                                  {"connections-max-reauth-ms", "60000"}});
    REQUIRE(chosen);
    CHECK(chosen->config.mechanisms ==
          std::vector{sasl::Mechanism::kPlain, sasl::Mechanism::kScramSha512});
    CHECK(chosen->config.session_max == seconds(60));
}

TEST_CASE("tokens are taken from the issuer that is named") {
    const auto setup = setup_of({{"sasl-oauthbearer-expected-issuer", "https://id"},
                                 {"sasl-oauthbearer-expected-audience", "dlog,log"},
                                 {"sasl-oauthbearer-groups-claim-name", "realm_access.roles"}});
    REQUIRE(setup);
    CHECK(setup->keys.issuer == "https://id");
    const sasl::TokenRules& rules = setup->config.tokens->rules();
    CHECK(rules.audiences == std::vector<std::string>{"dlog", "log"});
    CHECK(rules.groups_claim == "realm_access.roles");
    CHECK(rules.name_claim == "sub");
    CHECK(rules.leeway == seconds(30));
}

TEST_CASE("a mechanism that cannot work is refused by name") {
    CHECK(setup_of({{"sasl-enabled-mechanisms", "GSSAPI"}}).error().message.contains("GSSAPI"));
    // Capabilities need no token issuer.
    CHECK(setup_of({{"sasl-enabled-mechanisms", "OAUTHBEARER"}}).has_value());
}

}  // namespace
}  // namespace dlog::daemon
