#include "client/authentication.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/random_bytes.h"
#include "client/connection.h"
#include "port/entropy.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "sasl/bearer.h"
#include "sasl/plain.h"
#include "sasl/scram.h"

namespace dlog::client {

namespace {

using protocol::ErrorCode;
using sasl::Mechanism;

/// Caps session lifetimes at ten years, so that they cannot overflow a Duration.
constexpr std::int64_t kLifetimeMsMax = std::int64_t{3'650} * 86'400'000;

Error sign_in_error(std::string text) {
    return {.kind = ErrorKind::kSignIn, .detail = std::move(text)};
}

std::unique_ptr<sasl::ClientExchange> exchange_for(const Authenticator& how, std::string secret,
                                                   port::Entropy& entropy) {
    switch (how.mechanism) {
        case Mechanism::kPlain:
            return std::make_unique<sasl::PlainClient>(how.user, std::move(secret));
        case Mechanism::kScramSha256:
        case Mechanism::kScramSha512:
            return std::make_unique<sasl::ScramClient>(
                *sasl::scram_mechanism(sasl::name_of(how.mechanism)), how.user, std::move(secret),
                sasl::make_nonce(random_bytes<24>(entropy)), how.extensions.contains("tokenauth"));
        case Mechanism::kOauthBearer:
            return std::make_unique<sasl::BearerClient>(std::move(secret), how.extensions);
    }
    DLOG_UNREACHABLE();
}

/// Returns the error for a rejected SaslHandshake.
Error rejected_mechanism(const std::string& peer, Mechanism wanted,
                         const protocol::SaslHandshakeResponse& response) {
    if (response.error_code != ErrorCode::kUnsupportedSaslMechanism) {
        return sign_in_error(peer + " does not use SASL on this port (" +
                             std::string(protocol::error_code_name(response.error_code)) + ")");
    }
    std::string text =
        peer + " does not support SASL mechanism " + std::string(sasl::name_of(wanted));
    for (const std::string& known : response.mechanisms) {
        text += (&known == response.mechanisms.data() ? "; it supports " : ", ") + known;
    }
    return sign_in_error(std::move(text));
}

Error rejected_secret(const std::string& peer, const Authenticator& how,
                      const protocol::SaslAuthenticateResponse& response) {
    const bool is_token = how.mechanism == Mechanism::kOauthBearer;
    std::string text =
        peer + " rejected " + (is_token ? "the token" : "the user name or the password");
    if (response.error_message && !response.error_message->empty()) {
        text += " (\"" + *response.error_message + "\")";
    }
    return sign_in_error(std::move(text));
}

}  // namespace

port::Task<Result<Duration>> sign_in(Connection* connection, AuthenticatorPtr how,
                                     Instant deadline) {
    const std::string peer = connection->peer();
    auto secret = how->secret();
    if (!secret) co_return unexpected(sign_in_error(std::move(secret).error()));
    // From SaslHandshake version 1, SASL tokens are wrapped in Kafka requests (KIP-152).
    if (!connection->version_of<protocol::SaslHandshakeRequest>() ||
        !connection->version_of<protocol::SaslAuthenticateRequest>()) {
        co_return unexpected(sign_in_error(peer + " does not use SASL on this port"));
    }
    protocol::SaslHandshakeRequest handshake;
    handshake.mechanism = sasl::name_of(how->mechanism);
    DLOG_CO_TRY_ASSIGN(const auto greeting,
                       co_await connection->call(std::move(handshake),
                                                 {.deadline = deadline, .is_sign_in = true}));
    if (greeting->error_code != ErrorCode::kNone) {
        co_return unexpected(rejected_mechanism(peer, how->mechanism, greeting.message));
    }
    const auto exchange = exchange_for(*how, *std::move(secret), connection->ports().entropy);
    std::optional<std::string> message = exchange->begin();
    Duration lifetime;
    while (message) {
        protocol::SaslAuthenticateRequest request;
        request.auth_bytes = as_bytes(*message);
        DLOG_CO_TRY_ASSIGN(
            const auto answer,
            co_await connection->call(request, {.deadline = deadline, .is_sign_in = true}));
        if (answer->error_code != ErrorCode::kNone) {
            co_return unexpected(rejected_secret(peer, *how, answer.message));
        }
        lifetime =
            milliseconds(std::clamp<std::int64_t>(answer->session_lifetime_ms, 0, kLifetimeMsMax));
        auto next = exchange->step(answer->auth_bytes);
        if (!next) co_return unexpected(sign_in_error(peer + ": " + next.error()));
        message = *std::move(next);
    }
    co_return lifetime;
}

}  // namespace dlog::client
