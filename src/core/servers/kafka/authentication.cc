#include "kafka/authentication.h"

#include <utility>

#include "base/bytes.h"

namespace dlog::kafka {

using protocol::ErrorCode;

protocol::SaslHandshakeResponse greet(Authenticator& sign_in, std::string_view mechanism,
                                      std::optional<std::string> bound_to) {
    protocol::SaslHandshakeResponse response;
    for (const sasl::Mechanism one : sign_in.mechanisms()) {
        response.mechanisms.emplace_back(sasl::name_of(one));
    }
    if (!sign_in.begin(mechanism, {.bound_to = std::move(bound_to)})) {
        response.error_code = ErrorCode::kUnsupportedSaslMechanism;
    }
    return response;
}

ErrorCode error_of(const Authenticator::StepResult& answer) {
    switch (answer.outcome) {
        case Authenticator::Outcome::kContinue:
            return ErrorCode::kNone;
        case Authenticator::Outcome::kNotBegun:
            return ErrorCode::kIllegalSaslState;
        case Authenticator::Outcome::kRefused:
        case Authenticator::Outcome::kUnverifiable:
            return ErrorCode::kSaslAuthenticationFailed;
    }
    return ErrorCode::kSaslAuthenticationFailed;
}

protocol::SaslAuthenticateResponse response_of(const Authenticator::StepResult& answer) {
    protocol::SaslAuthenticateResponse response;
    response.error_code = error_of(answer);
    response.error_message.reset();
    if (!answer.error_message.empty()) response.error_message = answer.error_message;
    if (answer.outcome == Authenticator::Outcome::kNotBegun) {
        response.error_message = "SaslHandshake must precede SaslAuthenticate.";
    }
    response.auth_bytes = as_bytes(answer.message);
    response.session_lifetime_ms = answer.lifetime.ms();
    return response;
}

}  // namespace dlog::kafka
