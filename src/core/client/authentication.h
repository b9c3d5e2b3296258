/// Client-side SASL authentication.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/time.h"
#include "client/error.h"
#include "port/task.h"
#include "sasl/exchange.h"

namespace dlog::client {

class Connection;

struct Authenticator {
    sasl::Mechanism mechanism = sasl::Mechanism::kScramSha256;
    /// Not used with a token, which contains the user.
    std::string user = {};
    /// Returns the password or token, or an error message. Called for each authentication, so the
    /// secret may change. Runs on the client's event loop, so it must be fast.
    std::function<std::expected<std::string, std::string>()> secret;
    /// SASL extensions for OAUTHBEARER (KIP-342).
    std::map<std::string, std::string> extensions = {};
};
using AuthenticatorPtr = std::shared_ptr<const Authenticator>;

/// Authenticates `connection` and returns the session lifetime (KIP-368), or zero if it is
/// unlimited. `connection` must outlive the call.
[[nodiscard]] port::Task<Result<Duration>> sign_in(Connection* connection, AuthenticatorPtr how,
                                                   Instant deadline);

}  // namespace dlog::client
