/// SaslHandshake and SaslAuthenticate for re-authentication before a session expires (KIP-368). The
/// initial authentication is in handshake.cc.
#include "kafka/authentication.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace dlog::kafka {

using protocol::ErrorCode;

port::Task<Response> handle_sasl_handshake(Request request) {
    const auto asked = decode_request<protocol::SaslHandshakeRequest>(request);
    if (!asked) co_return undecodable(request, asked.error());
    protocol::SaslHandshakeResponse body;
    Member* const member = request.member;
    // As in Kafka, the handshake is rejected if the listener has no SASL or the session never
    // expires.
    const bool is_due = member != nullptr && member->session.ends != kNever;
    if (is_due && asked->mechanism == sasl::name_of(member->session.mechanism)) {
        body = greet(member->again, asked->mechanism, member->caller->principal.name);
    } else {
        body.error_code = ErrorCode::kIllegalSaslState;
    }
    co_return respond(request, body);
}

port::Task<Response> handle_sasl_authenticate(Request request) {
    const auto asked = decode_request<protocol::SaslAuthenticateRequest>(request);
    if (!asked) co_return undecodable(request, asked.error());
    Member* const member = request.member;
    if (member == nullptr) {
        protocol::SaslAuthenticateResponse body;
        body.error_code = ErrorCode::kIllegalSaslState;
        co_return respond(request, body);
    }
    Authenticator::StepResult answer =
        co_await member->again.answer(std::string(as_text(asked->auth_bytes)));
    if (answer.outcome == Authenticator::Outcome::kUnverifiable)
        co_return broken_request("the LDAP directory or the controller does not respond");
    if (answer.caller) {
        *member->caller = *std::move(answer.caller);
        member->session = answer.session;
    }
    protocol::SaslAuthenticateResponse body = response_of(answer);
    Response response = respond(request, body);
    response.is_last = body.error_code != ErrorCode::kNone;
    co_return response;
}

}  // namespace dlog::kafka
