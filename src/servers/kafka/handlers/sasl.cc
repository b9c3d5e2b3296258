/// SaslHandshake and SaslAuthenticate of a client that is served already: it
/// signs in again before its session ends (KIP-368). Those of a client that is
/// not come to the entrance.
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/authentication.h"
#include "protocol/messages/sasl_authenticate.h"
#include "protocol/messages/sasl_handshake.h"

namespace dlog::kafka {

using protocol::ErrorCode;

port::Task<Response> handle_sasl_handshake(Request request) {
    const auto asked = decode_request<protocol::SaslHandshakeRequest>(request);
    if (!asked) co_return undecodable(request, asked.error());
    protocol::SaslHandshakeResponse body;
    Member* const member = request.member;
    // Kafka refuses it too where no sign-in is asked for, or where it does not
    // end.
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
    SignIn::Answer answer = co_await member->again.answer(std::string(as_text(asked->auth_bytes)));
    if (answer.outcome == SignIn::Outcome::kNobodyKnows)
        co_return broken_request("the directory of users does not answer");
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
