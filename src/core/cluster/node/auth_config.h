/// Client authentication settings, for listeners that require authentication.
#pragma once

#include <memory>
#include <vector>

#include "base/time.h"
#include "metadata/delegation_tokens.h"
#include "sasl/exchange.h"

namespace dlog::node {

class TokenIssuers;
class UserDirectory;

/// Comments give Kafka's name of each setting where it has one.
struct AuthConfig {
    /// sasl.enabled.mechanisms. If empty: SCRAM, plus mechanisms that transmit a secret on
    /// connections that are safe from eavesdropping.
    std::vector<sasl::Mechanism> mechanisms = {};
    /// The session lifetime, connections.max.reauth.ms. Zero means no re-authentication.
    Duration session_max = {};
    /// The time within which a client must authenticate.
    Duration limit = seconds(10);
    /// Null if token authentication is disabled.
    std::shared_ptr<TokenIssuers> tokens = nullptr;
    /// An external directory for users unknown to the cluster; null if there is none.
    std::shared_ptr<UserDirectory> directory = nullptr;
    /// For delegation tokens: delegation.token.max.lifetime.ms, delegation.token.expiry.time.ms.
    metadata::TokenTimes token_times = {};
};

}  // namespace dlog::node
