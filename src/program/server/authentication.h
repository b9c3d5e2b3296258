/// How clients sign in, from the configuration.
#pragma once

#include "node/auth_config.h"
#include "server/config.h"
#include "server/token_keys.h"

namespace dlog::server {

struct SignInSetup {
    node::SignInConfig config;
    /// Where `config.tokens` has its keys from.
    KeyPlace keys;
};

/// From the keys that begin with `sasl.`, and connections.max.reauth.ms.
[[nodiscard]] ConfigResult<SignInSetup> make_sign_in(const Config& config);

}  // namespace dlog::server
