/// Where the keys come from that sign the tokens of clients (OAUTHBEARER).
#pragma once

#include <memory>
#include <string>

#include "node/token_issuers.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::server {

/// Either is empty: without a place the issuer says where its keys are (OpenID
/// Connect Discovery).
struct KeyPlace {
    std::string url;  ///< `file:`, `http:` or `https:`
    std::string issuer;
};

/// Fetches the keys now, every hour, and soon after a client has shown a token
/// with an unknown key. Keys that were fetched stay when the next ones cannot
/// be.
[[nodiscard]] port::Task<void> keep_token_keys(port::Gate::Hold hold, const port::Ports* ports,
                                               port::StopSignal* stopping,
                                               std::shared_ptr<node::TokenTrust> trust,
                                               KeyPlace place);

}  // namespace dlog::server
