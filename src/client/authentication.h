/// Signs a client in at a broker (SASL).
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

struct SignIn {
    sasl::Mechanism mechanism = sasl::Mechanism::kScramSha256;
    /// Not used with a token, which contains the user.
    std::string user = {};
    /// Returns the password or the token. Called at each sign-in, so that it may change; the error
    /// is a sentence. Called on the client's loop, so it must be fast.
    std::function<std::expected<std::string, std::string>()> secret;
    /// For OAUTHBEARER: further fields for the broker (KIP-342).
    std::map<std::string, std::string> extensions = {};
};
using SignInPtr = std::shared_ptr<const SignIn>;

/// Signs `connection` in and returns how long the session lasts (KIP-368); zero if it does not end.
/// `connection` must outlive the call.
[[nodiscard]] port::Task<Result<Duration>> sign_in(Connection* connection, SignInPtr how,
                                                   Instant deadline);

}  // namespace dlog::client
