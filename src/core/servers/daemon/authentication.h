/// Builds the client authentication settings from the configuration.
#pragma once

#include "daemon/config.h"
#include "daemon/jwks.h"
#include "node/auth_config.h"
#include "web/single_sign_on.h"

namespace dlog::daemon {

struct AuthSetup {
    node::AuthConfig config;
    /// The source of the signing keys for `config.tokens`.
    KeyPlace keys;
};

/// Reads the `sasl.*` settings and `connections.max.reauth.ms`.
[[nodiscard]] ConfigResult<AuthSetup> make_auth_setup(const Config& config);

[[nodiscard]] ConfigResult<web::SsoSettings> make_sso_settings(const Config& config);

}  // namespace dlog::daemon
