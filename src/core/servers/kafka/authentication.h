/// SASL authentication over the Kafka protocol (KIP-43, KIP-152, KIP-368).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "guard/authentication.h"
#include "guard/core_guard.h"
#include "protocol/error_code.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace dlog::kafka {

using guard::Authenticator;
using guard::Session;

/// The authentication state of a connection whose client has authenticated.
struct Member {
    /// `known` is owned by the connection.
    Member(guard::CoreGuard& guard, bool is_private, const Session& signed_in,
           access::Caller& known)
        : again(guard, known.host, is_private, /*accepts_capabilities=*/true),
          session(signed_in),
          caller(&known) {}

    Authenticator again;
    Session session;
    access::Caller* caller;
};

/// Handles SaslHandshake and starts a new exchange. Re-authentication must use the same mechanism,
/// and the user given in `bound_to`.
[[nodiscard]] protocol::SaslHandshakeResponse greet(
    Authenticator& sign_in, std::string_view mechanism,
    std::optional<std::string> bound_to = std::nullopt);

[[nodiscard]] protocol::ErrorCode error_of(const Authenticator::StepResult& answer);
/// Builds the response to the client. It points into `answer`.
[[nodiscard]] protocol::SaslAuthenticateResponse response_of(
    const Authenticator::StepResult& answer);

}  // namespace dlog::kafka
