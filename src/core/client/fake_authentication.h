/// Test support: the SASL authentication of the fake broker.
#pragma once

#include <cstdint>
#include <memory>

#include "protocol/api.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "sasl/scram.h"

namespace dlog::client::test {

/// Uses SCRAM-SHA-256, for one client at a time.
class FakeAuthentication {
  public:
    const sasl::Users* users = nullptr;  ///< nullptr: no authentication is required.
    std::int64_t session_lifetime_ms = 0;
    int sign_ins = 0;

    /// Kafka closes a connection that sends any other request before or during authentication.
    [[nodiscard]] bool allows(protocol::ApiKey key) const {
        return users == nullptr || is_signed_in_ || key == protocol::ApiKey::kApiVersions ||
               key == protocol::ApiKey::kSaslHandshake ||
               key == protocol::ApiKey::kSaslAuthenticate;
    }

    protocol::SaslHandshakeResponse greet(const protocol::SaslHandshakeRequest& request) {
        protocol::SaslHandshakeResponse response;
        response.mechanisms = {"SCRAM-SHA-256"};
        if (request.mechanism != "SCRAM-SHA-256") {
            response.error_code = protocol::ErrorCode::kUnsupportedSaslMechanism;
        }
        is_signed_in_ = false;
        exchange_ =
            std::make_unique<sasl::ScramServer>(sasl::ScramMechanism::kSha256, *users, "server");
        return response;
    }

    /// The response points into this object's memory.
    protocol::SaslAuthenticateResponse authenticate(
        const protocol::SaslAuthenticateRequest& request) {
        reply_ = exchange_->step(request.auth_bytes);
        protocol::SaslAuthenticateResponse response;
        if (!reply_) {
            response.error_code = protocol::ErrorCode::kSaslAuthenticationFailed;
            response.error_message = reply_.error().answer;
            return response;
        }
        response.auth_bytes = as_bytes(reply_->message);
        is_signed_in_ = reply_->identity.has_value();
        sign_ins += is_signed_in_ ? 1 : 0;
        response.session_lifetime_ms = is_signed_in_ ? session_lifetime_ms : 0;
        return response;
    }

  private:
    std::unique_ptr<sasl::ServerExchange> exchange_;
    std::expected<sasl::Reply, sasl::AuthFailure> reply_;
    bool is_signed_in_ = false;
};

}  // namespace dlog::client::test
