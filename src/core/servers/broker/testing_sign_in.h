/// Test fixture: a node that requires SASL, and a client that authenticates with a token.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/testing_node.h"
#include "node/token_issuers.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"
#include "sasl/bearer.h"
#include "sasl/testing_tokens.h"

namespace dlog::broker::testing {

inline const sasl::testing::Issuer& issuer() {
    static const sasl::testing::Issuer kIssuer;
    return kIssuer;
}

/// Configures a node that requires authentication and accepts tokens from the test's issuer.
inline node::NodeConfig asking_config(Duration session_max = {}) {
    node::NodeConfig config;
    config.listeners.front().protocol = protocol::SecurityProtocol::kSaslPlaintext;
    config.sign_in = {.mechanisms = {sasl::Mechanism::kOauthBearer, sasl::Mechanism::kPlain},
                      .session_max = session_max,
                      .tokens = std::make_shared<node::TokenIssuers>(sasl::TokenRules{})};
    config.sign_in.tokens->replace(*sasl::KeySet::parse(issuer().key_set()));
    return config;
}

inline std::string token_of(const std::string& user) {
    return issuer().sign(R"({"sub":")" + user + R"(","exp":99999999999})");
}

inline Task<ErrorCode> greet(Wire& wire, std::string mechanism) {
    const auto reply =
        co_await call(wire, 1, protocol::SaslHandshakeRequest{.mechanism = std::move(mechanism)});
    co_return reply.message.error_code;
}

struct SaslResult {
    ErrorCode error = ErrorCode::kNone;
    std::string text;
    std::int64_t lifetime_ms = 0;
};

inline Task<SaslResult> say(Wire& wire, std::string message) {
    protocol::SaslAuthenticateRequest request;
    request.auth_bytes = as_bytes(message);
    const auto reply = co_await call(wire, 2, request);
    co_return SaslResult{.error = reply.message.error_code,
                         .text = reply.message.error_message.value_or(
                             std::string(as_text(reply.message.auth_bytes))),
                         .lifetime_ms = reply.message.session_lifetime_ms};
}

inline Task<SaslResult> sign_in(Wire& wire, std::string user) {
    const ErrorCode greeted = co_await greet(wire, "OAUTHBEARER");
    if (greeted != ErrorCode::kNone) co_return SaslResult{.error = greeted};
    co_return co_await say(wire, sasl::BearerClient(token_of(user)).begin());
}

}  // namespace dlog::broker::testing
