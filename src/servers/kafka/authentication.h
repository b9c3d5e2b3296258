/// A client's sign-in in Kafka's messages (KIP-43, KIP-152, KIP-368).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "guard/core_guard.h"
#include "guard/authentication.h"
#include "protocol/error_code.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace dlog::kafka {

using guard::Session;
using guard::SignIn;

/// A client that has signed in, on its connection.
struct Member {
    /// `known` is the connection's.
    Member(guard::CoreGuard& guard, bool is_private, const Session& signed_in,
           access::Caller& known)
        : again(guard, known.host, is_private), session(signed_in), caller(&known) {}

    SignIn again;
    Session session;
    access::Caller* caller;
};

/// Begins anew. A client that signs in again does so by the same mechanism, and as the user that it
/// is `bound_to`.
[[nodiscard]] protocol::SaslHandshakeResponse greet(
    SignIn& sign_in, std::string_view mechanism,
    std::optional<std::string> bound_to = std::nullopt);

[[nodiscard]] protocol::ErrorCode error_of(const SignIn::Answer& answer);
/// As the client hears it. Views `answer`.
[[nodiscard]] protocol::SaslAuthenticateResponse response_of(const SignIn::Answer& answer);

}  // namespace dlog::kafka
