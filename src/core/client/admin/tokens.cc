#include "client/admin/tokens.h"

#include <utility>

#include "access/principal.h"
#include "base/bytes.h"
#include "base/result.h"
#include "client/outcome.h"
#include "crypto/digest/base64.h"
#include "protocol/messages/create_delegation_token.h"
#include "protocol/messages/describe_delegation_token.h"
#include "protocol/messages/expire_delegation_token.h"
#include "protocol/messages/renew_delegation_token.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

std::string reason_of(ErrorCode code) {
    switch (code) {
        case ErrorCode::kDelegationTokenRequestNotAllowed:
            return "token requests require a user that is authenticated, and not with a token";
        case ErrorCode::kDelegationTokenAuthorizationFailed:
            return "creating a token for another user requires create-tokens on that user";
        default:
            return {};
    }
}

std::string text_of(const std::string& type, const std::string& name) {
    return access::Principal{.type = type, .name = name}.text();
}

/// `password` is unvalidated user input.
Result<digest::Bytes> bytes_of(const std::string& password) {
    auto bytes = digest::from_base64(password);
    if (bytes) return *std::move(bytes);
    return unexpected(Error{.kind = ErrorKind::kBadRequest, .detail = "invalid token password"});
}

}  // namespace

port::Task<Result<DelegationToken>> create_token(Cluster& cluster, TokenOptions wish,
                                                 Instant deadline) {
    protocol::CreateDelegationTokenRequest request;
    request.max_lifetime_ms = wish.lifetime_ms;
    if (const auto owner = access::parse_principal(wish.owner)) {
        request.owner_principal_type = owner->type;
        request.owner_principal_name = owner->name;
    }
    for (const std::string& renewer : wish.renewers) {
        const auto principal = access::parse_principal(renewer).value_or(access::Principal());
        request.renewers.push_back(
            {.principal_type = principal.type, .principal_name = principal.name});
    }
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    DLOG_CO_TRY(outcome(answer->error_code, reason_of(answer->error_code)));
    co_return DelegationToken{.id = answer->token_id,
                              .password = digest::to_base64(answer->hmac),
                              .owner = text_of(answer->principal_type, answer->principal_name),
                              .requester = text_of(answer->token_requester_principal_type,
                                                   answer->token_requester_principal_name),
                              .renewers = std::move(wish.renewers),
                              .expires = Timestamp{answer->expiry_timestamp_ms},
                              .ends = Timestamp{answer->max_timestamp_ms}};
}

port::Task<Result<std::vector<DelegationToken>>> describe_tokens(Cluster& cluster,
                                                                 Instant deadline) {
    protocol::DescribeDelegationTokenRequest request;
    request.owners.reset();
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(std::move(request), deadline));
    DLOG_CO_TRY(outcome(answer->error_code, reason_of(answer->error_code)));
    std::vector<DelegationToken> tokens;
    for (const auto& token : answer->tokens) {
        DelegationToken& one = tokens.emplace_back();
        one.id = token.token_id;
        one.password = digest::to_base64(token.hmac);
        one.owner = text_of(token.principal_type, token.principal_name);
        one.requester =
            text_of(token.token_requester_principal_type, token.token_requester_principal_name);
        one.expires = Timestamp{token.expiry_timestamp};
        one.ends = Timestamp{token.max_timestamp};
        for (const auto& renewer : token.renewers) {
            one.renewers.push_back(text_of(renewer.principal_type, renewer.principal_name));
        }
    }
    co_return tokens;
}

port::Task<Result<Timestamp>> renew_token(Cluster& cluster, std::string password,
                                          Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const digest::Bytes bytes, bytes_of(password));
    protocol::RenewDelegationTokenRequest request;
    request.hmac = ByteView(bytes);
    request.renew_period_ms = -1;
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(request, deadline));
    DLOG_CO_TRY(outcome(answer->error_code, reason_of(answer->error_code)));
    co_return Timestamp{answer->expiry_timestamp_ms};
}

port::Task<Result<void>> expire_token(Cluster& cluster, std::string password, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const digest::Bytes bytes, bytes_of(password));
    protocol::ExpireDelegationTokenRequest request;
    request.hmac = ByteView(bytes);
    request.expiry_time_period_ms = -1;
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster.call_any(request, deadline));
    co_return outcome(answer->error_code, reason_of(answer->error_code));
}

}  // namespace dlog::client
