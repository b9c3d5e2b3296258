/// CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken and DescribeDelegationToken
/// (KIP-48, KIP-373).
#include "metadata/delegation_tokens.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/random_bytes.h"
#include "control/controller.h"
#include "kafka/authorization.h"
#include "kafka/handlers/access_handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/describe_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace dlog::kafka {

namespace {

using access::Operation;
using access::ResourceType;
using protocol::ErrorCode;

/// Kafka's value for a missing timestamp.
constexpr std::int64_t kNoTime = -1;

/// Kafka rejects anonymous clients and clients that authenticated with a token, so that a stolen
/// token cannot be used to create more.
bool may_ask_for_tokens(const Request& request) {
    const access::Caller& caller = *request.caller;
    return caller.is_owner || (!caller.has_token && !caller.principal.is_anonymous());
}

std::string principal_text(const std::string& type, const std::string& name) {
    return access::Principal{.type = type, .name = name}.text();
}

/// Splits a principal into a message's type and name fields.
void set_principal(std::string_view text, std::string& type, std::string& name) {
    auto principal = access::parse_principal(text);
    if (!principal) return;
    type = std::move(principal->type);
    name = std::move(principal->name);
}

metadata::TokenClaim claim_of(const Request& request, ByteView password) {
    return {.password = std::string(as_text(password)),
            .requester = request.caller->principal.text(),
            .is_super = is_super(request)};
}

template <class Message>
Response token_response(const Request& request, const metadata::TokenReply& reply) {
    const auto& [token, rejection] = reply;
    Message response;
    response.error_code = rejection.code;
    response.expiry_timestamp_ms = rejection.code == ErrorCode::kNone ? token.expires.ms : kNoTime;
    if (rejection.code == ErrorCode::kNone)
        note_subject(request, "delegation-token of " + token.owner);
    return respond(request, response);
}

template <class Message>
Response reject_token_request(const Request& request, ErrorCode code) {
    return token_response<Message>(request, {{}, {code, {}}});
}

/// Returns kNone if the client may create a token for `owner`, or else the error.
ErrorCode rejection_of(const Request& request, const std::string& owner) {
    if (!may_ask_for_tokens(request)) return ErrorCode::kDelegationTokenRequestNotAllowed;
    const access::Principal nobody;
    if (owner == nobody.text()) return ErrorCode::kDelegationTokenRequestNotAllowed;
    if (owner == request.caller->principal.text()) return ErrorCode::kNone;
    return may(request, Operation::kCreateTokens, ResourceType::kUser, owner)
               ? ErrorCode::kNone
               : ErrorCode::kDelegationTokenAuthorizationFailed;
}

protocol::DescribeDelegationTokenResponse::DescribedDelegationToken token_description(
    std::string_view id, const metadata::DelegationToken& token, const digest::Bytes& password) {
    protocol::DescribeDelegationTokenResponse::DescribedDelegationToken result;
    set_principal(token.owner, result.principal_type, result.principal_name);
    set_principal(token.requester, result.token_requester_principal_type,
                  result.token_requester_principal_name);
    result.issue_timestamp = token.issued.ms;
    result.expiry_timestamp = token.expires.ms;
    result.max_timestamp = token.ends.ms;
    result.token_id = id;
    result.hmac = ByteView(password);
    for (const std::string& renewer : token.renewers) {
        auto& one = result.renewers.emplace_back();
        set_principal(renewer, one.principal_type, one.principal_name);
    }
    return result;
}

/// Whether `principal` is the token's owner, requester or one of its renewers.
bool belongs_to(const metadata::DelegationToken& token, const std::string& principal) {
    return token.requester == principal || token.is_renewed_by(principal);
}

}  // namespace

port::Task<Response> handle_create_delegation_token(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::CreateDelegationTokenRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    auto random = random_bytes<16>(core.ports.entropy);
    // The id then starts with a letter. With a dash, commands would take it for an option.
    random[0] &= 0x7fU;
    metadata::CreateToken wanted{.id = metadata::token_id(random),
                                 .owner = request.caller->principal.text(),
                                 .requester = request.caller->principal.text(),
                                 .lifetime_ms = body->max_lifetime_ms,
                                 .times = core.config.sign_in.token_times,
                                 .now = core.shard.wall_now()};
    if (!body->owner_principal_name.value_or("").empty()) {
        wanted.owner =
            principal_text(body->owner_principal_type.value_or(""), *body->owner_principal_name);
    }
    for (const auto& renewer : body->renewers) {
        wanted.renewers.push_back(principal_text(renewer.principal_type, renewer.principal_name));
    }
    protocol::CreateDelegationTokenResponse response;
    set_principal(wanted.owner, response.principal_type, response.principal_name);
    set_principal(wanted.requester, response.token_requester_principal_type,
                  response.token_requester_principal_name);
    response.issue_timestamp_ms = kNoTime;
    response.expiry_timestamp_ms = kNoTime;
    response.max_timestamp_ms = kNoTime;
    note_subject(request, "delegation-token of " + wanted.owner);
    response.error_code = rejection_of(request, wanted.owner);
    if (response.error_code != ErrorCode::kNone) co_return respond(request, response);

    const std::string id = wanted.id;
    const auto [token, rejection] = co_await control::change(core, std::move(wanted));
    response.error_code = rejection.code;
    if (rejection.code != ErrorCode::kNone) co_return respond(request, response);
    const digest::Bytes password = metadata::token_password(core.view->state(), id);
    response.issue_timestamp_ms = token.issued.ms;
    response.expiry_timestamp_ms = token.expires.ms;
    response.max_timestamp_ms = token.ends.ms;
    response.token_id = id;
    response.hmac = ByteView(password);
    co_return respond(request, response);
}

port::Task<Response> handle_renew_delegation_token(Request request) {
    using ResponseType = protocol::RenewDelegationTokenResponse;
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::RenewDelegationTokenRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_ask_for_tokens(request)) {
        co_return reject_token_request<ResponseType>(request,
                                                     ErrorCode::kDelegationTokenRequestNotAllowed);
    }
    co_return token_response<ResponseType>(
        request, co_await control::change(
                     core, metadata::RenewToken{.claim = claim_of(request, body->hmac),
                                                .period_ms = body->renew_period_ms,
                                                .times = core.config.sign_in.token_times,
                                                .now = core.shard.wall_now()}));
}

port::Task<Response> handle_expire_delegation_token(Request request) {
    using ResponseType = protocol::ExpireDelegationTokenResponse;
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::ExpireDelegationTokenRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_ask_for_tokens(request)) {
        co_return reject_token_request<ResponseType>(request,
                                                     ErrorCode::kDelegationTokenRequestNotAllowed);
    }
    co_return token_response<ResponseType>(
        request, co_await control::change(
                     core, metadata::ExpireToken{.claim = claim_of(request, body->hmac),
                                                 .period_ms = body->expiry_time_period_ms,
                                                 .now = core.shard.wall_now()}));
}

port::Task<Response> handle_describe_delegation_token(Request request) {
    const node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeDelegationTokenRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_ask_for_tokens(request)) {
        co_return reject_all<protocol::DescribeDelegationTokenResponse>(
            request, ErrorCode::kDelegationTokenRequestNotAllowed);
    }
    std::vector<std::string> owners;
    if (body->owners) {
        for (const auto& owner : *body->owners) {
            owners.push_back(principal_text(owner.principal_type, owner.principal_name));
        }
    }
    const std::string self = request.caller->principal.text();
    const Timestamp now = core.shard.wall_now();
    const node::MetadataPtr view = core.view;
    const auto is_shown = [&](std::string_view id, const metadata::DelegationToken& token) {
        const bool is_asked =
            !body->owners || std::ranges::any_of(owners, [&](const std::string& owner) {
                return belongs_to(token, owner);
            });
        if (!is_asked || !token.is_good(now)) return false;
        return belongs_to(token, self) ||
               may(request, Operation::kDescribe, ResourceType::kDelegationToken, id) ||
               may(request, Operation::kDescribeTokens, ResourceType::kUser, token.owner);
    };
    std::vector<std::pair<std::string, metadata::DelegationToken>> tokens;
    view->state().delegation_tokens().visit_all(
        [&](std::string_view id, const metadata::DelegationToken& token) {
            if (is_shown(id, token)) tokens.emplace_back(id, token);
            return true;
        });
    // The buffers that the response points into.
    std::vector<digest::Bytes> passwords;
    passwords.reserve(tokens.size());
    protocol::DescribeDelegationTokenResponse response;
    for (const auto& [id, token] : tokens) {
        passwords.push_back(metadata::token_password(view->state(), id));
        response.tokens.push_back(token_description(id, token, passwords.back()));
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
