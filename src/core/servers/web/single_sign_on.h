/// Single sign-on in the console: OpenID Connect's code flow with PKCE (RFC 7636).
///
/// 1. `POST /v1/sso/start` sets a cookie with a random seed, and returns the provider's URL. The
///    state, the nonce and the code verifier derive from the seed, so any node can finish.
/// 2. The provider redirects to the console's page, whose script passes the code and the state to
///    `POST /v1/sso/finish`. That request is same-origin, so all cookies can be SameSite=Strict.
/// 3. The node redeems the code, and checks the ID token's audience and nonce.
/// 4. It authenticates the access token like that of any client, so a user has the same name and
///    groups on all listeners. No token reaches the browser.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "web/route.h"

namespace dlog::node {
struct Core;
}

namespace dlog::web {

struct SsoSettings {
    std::string client_id = {};  ///< Empty if single sign-on is off.
    std::string client_secret = {};
    std::string device_client_id = {};
    std::string scope = {};
    Duration session = {};
};

/// Also serves `GET /v1/sso`, the public settings that `dlog login` needs, or `{}`.
[[nodiscard]] std::vector<Route> sso_routes(node::Core& home, SsoSettings settings);

}  // namespace dlog::web
