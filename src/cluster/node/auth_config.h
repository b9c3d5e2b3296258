/// How clients may say who they are, where a listener asks for it.
#pragma once

#include <memory>
#include <vector>

#include "base/time.h"
#include "metadata/delegation_tokens.h"
#include "sasl/exchange.h"

namespace dlog::node {

class TokenTrust;
class UserDirectory;

/// Comments give Kafka's name of each setting where it has one.
struct SignInConfig {
    /// sasl.enabled.mechanisms. Empty: SCRAM, and on connections that nobody can
    /// listen to also those that say a secret.
    std::vector<sasl::Mechanism> mechanisms = {};
    /// How long a sign-in is good for, connections.max.reauth.ms; zero: as long
    /// as the connection.
    Duration session_max = {};
    /// Within which a client has to sign in.
    Duration limit = seconds(10);
    /// Null where no token lets a client in.
    std::shared_ptr<TokenTrust> tokens = nullptr;
    /// Knows the users that the cluster does not; null where there is none.
    std::shared_ptr<UserDirectory> directory = nullptr;
    /// For delegation tokens: delegation.token.max.lifetime.ms, delegation.token.expiry.time.ms.
    metadata::TokenTimes token_times = {};
};

}  // namespace dlog::node
