/// Fetches the public keys that verify OAUTHBEARER tokens.
#pragma once

#include <memory>
#include <string>

#include "node/token_issuers.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::daemon {

/// The source of the keys. If `url` is empty, it is found from `issuer` through OpenID Connect
/// Discovery.
struct KeyPlace {
    std::string url;  ///< `file:`, `http:` or `https:`
    std::string issuer;
};

/// Fetches the keys immediately, every hour, and soon after a client presents a token with an
/// unknown key. If a fetch fails, the previous keys stay in use.
[[nodiscard]] port::Task<void> refresh_token_keys(port::Gate::Hold hold, const port::Ports* ports,
                                                  port::StopSignal* stopping,
                                                  std::shared_ptr<node::TokenIssuers> trust,
                                                  KeyPlace place);

}  // namespace dlog::daemon
