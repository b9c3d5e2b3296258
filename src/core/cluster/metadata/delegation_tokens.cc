#include "metadata/delegation_tokens.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "access/principal.h"
#include "access/rule.h"
#include "access/tenant.h"
#include "base/assert.h"
#include "crypto/digest/base64.h"
#include "metadata/state.h"
#include "sasl/mock_credentials.h"

namespace dlog::metadata {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kIdBytes = 16;
constexpr std::size_t kPasswordBytes = 64;

Decision<TokenReply> reject_token(ErrorCode code, std::string message) {
    return {.records = {}, .reply = {{}, {code, std::move(message)}}};
}

Decision<TokenReply> put(std::string id, DelegationToken token) {
    return {.records = {Record(token_record(std::move(id), token))}, .reply = {token, {}}};
}

DelegationTokenRecord token_removal(std::string_view id) {
    return {.token_id = std::string(id), .is_removed = true};
}

/// Returns `now` plus `period_ms`, capped at `last`.
Timestamp after(Timestamp now, std::int64_t period_ms, Timestamp last) {
    DLOG_ASSERT(period_ms >= 0, period_ms);
    return period_ms >= last.ms - now.ms ? last : Timestamp{now.ms + period_ms};
}

/// Returns the requested duration capped at `most`, or `most` if the client requested none.
std::int64_t bounded_ms(std::int64_t asked_ms, Duration most) {
    return asked_ms > 0 ? std::min(asked_ms, most.ms()) : most.ms();
}

std::optional<Rejection> token_request_fault(const CreateToken& request) {
    if (request.renewers.size() > kRenewersMax) {
        return Rejection{ErrorCode::kInvalidRequest,
                         "A token can have at most " + std::to_string(kRenewersMax) + " renewers."};
    }
    std::vector<std::string> all = request.renewers;
    all.push_back(request.owner);
    for (const std::string& name : all) {
        const auto principal = access::parse_principal(name);
        if (!principal || principal->type != access::kUserType) {
            return Rejection{ErrorCode::kInvalidPrincipalType,
                             "Token owners and renewers must be User principals."};
        }
        if (const auto tenant = access::tenant_of_principal(request.owner);
            !tenant.empty() && tenant != access::tenant_of_principal(name))
            return Rejection{ErrorCode::kInvalidRequest,
                             "A renewer must belong to the owner's tenant."};
        if (name.size() > access::kNameBytesMax) {
            return Rejection{ErrorCode::kInvalidRequest, "A user name can have at most " +
                                                             std::to_string(access::kNameBytesMax) +
                                                             " bytes."};
        }
    }
    return std::nullopt;
}

/// Returns the id and the token that match a password.
std::optional<std::pair<std::string, DelegationToken>> find(const State& state,
                                                            std::string_view password) {
    if (password.size() != kPasswordBytes || state.secret().empty()) return std::nullopt;
    std::string id = token_id(as_bytes(password.substr(0, kIdBytes)));
    const DelegationToken* const token = state.delegation_tokens().find(id);
    const bool is_right = token != nullptr && digest::equal_in_constant_time(
                                                  as_bytes(password), token_password(state, id));
    if (!is_right) return std::nullopt;
    return std::pair(std::move(id), *token);
}

Decision<TokenReply> reject_unknown_token() {
    return reject_token(ErrorCode::kDelegationTokenNotFound, "There is no such delegation token.");
}
Decision<TokenReply> reject_expired() {
    return reject_token(ErrorCode::kDelegationTokenExpired, "The delegation token has expired.");
}
Decision<TokenReply> reject_stranger() {
    return reject_token(ErrorCode::kDelegationTokenOwnerMismatch,
                        "Only the owner and the renewers of a delegation token may change it.");
}

bool may_change(const TokenClaim& claim, const DelegationToken& token) {
    return claim.is_super || token.is_renewed_by(claim.requester);
}

}  // namespace

bool DelegationToken::is_renewed_by(std::string_view principal) const {
    return owner == principal || std::ranges::find(renewers, principal) != renewers.end();
}

Decision<TokenReply> decide(const State& state, const CreateToken& request) {
    if (auto fault = token_request_fault(request))
        return reject_token(fault->code, std::move(fault->message));
    DLOG_ASSERT(state.delegation_tokens().find(request.id) == nullptr, request.id);
    // Expired tokens are removed lazily, when a new token is created.
    std::vector<Record> removals;
    std::size_t living = 0;
    state.delegation_tokens().visit_all([&](std::string_view id, const DelegationToken& token) {
        if (!token.is_good(request.now)) {
            removals.emplace_back(token_removal(id));
        } else if (token.owner == request.owner) {
            ++living;
        }
        return removals.size() < kTokensPerOwnerMax;
    });
    if (living >= kTokensPerOwnerMax) {
        return reject_token(ErrorCode::kPolicyViolation, "A user can have at most " +
                                                             std::to_string(kTokensPerOwnerMax) +
                                                             " delegation tokens.");
    }
    const Timestamp ends{request.now.ms + bounded_ms(request.lifetime_ms, request.times.most)};
    Decision<TokenReply> decision =
        put(request.id, {.owner = request.owner,
                         .requester = request.requester,
                         .renewers = request.renewers,
                         .issued = request.now,
                         .expires = after(request.now, request.times.renewal.ms(), ends),
                         .ends = ends});
    std::ranges::move(removals, std::back_inserter(decision.records));
    return decision;
}

Decision<TokenReply> decide(const State& state, const RenewToken& request) {
    auto found = find(state, request.claim.password);
    if (!found) return reject_unknown_token();
    auto& [id, token] = *found;
    if (!token.is_good(request.now)) return reject_expired();
    if (!may_change(request.claim, token)) return reject_stranger();
    token.expires =
        after(request.now, bounded_ms(request.period_ms, request.times.renewal), token.ends);
    return put(std::move(id), std::move(token));
}

Decision<TokenReply> decide(const State& state, const ExpireToken& request) {
    auto found = find(state, request.claim.password);
    if (!found) return reject_unknown_token();
    auto& [id, token] = *found;
    if (!may_change(request.claim, token)) return reject_stranger();
    if (request.period_ms < 0) {
        token.expires = request.now;
        return {.records = {Record(token_removal(id))}, .reply = {token, {}}};
    }
    if (!token.is_good(request.now)) return reject_expired();
    token.expires = after(request.now, request.period_ms, token.ends);
    return put(std::move(id), std::move(token));
}

std::string token_id(ByteView random) {
    DLOG_ASSERT(random.size() == kIdBytes, random.size());
    return digest::to_base64url(random);
}

digest::Bytes token_password(const State& state, std::string_view id) {
    digest::Bytes password = digest::from_base64url(id).value_or(digest::Bytes());
    DLOG_ASSERT(!state.secret().empty());
    password.resize(kIdBytes);
    const digest::Bytes proof =
        digest::hmac(digest::Hash::kSha512, as_bytes(state.secret()), as_bytes(id));
    password.insert(password.end(), proof.begin(),
                    proof.begin() + static_cast<std::ptrdiff_t>(kPasswordBytes - kIdBytes));
    return password;
}

sasl::ScramCredential token_credential(const State& state, sasl::ScramMechanism mechanism,
                                       std::string_view id) {
    const std::string password = digest::to_base64(token_password(state, id));
    digest::Bytes salt = digest::hmac(digest::Hash::kSha256, as_bytes(state.secret()),
                                      as_bytes("salt of " + std::string(id)));
    salt.resize(sasl::kTokenSaltBytes);
    return sasl::make_scram_credential(mechanism, as_bytes(password), salt,
                                       sasl::kScramIterationsMin);
}

DelegationTokenRecord token_record(std::string id, const DelegationToken& token) {
    return {.token_id = std::move(id),
            .owner = token.owner,
            .requester = token.requester,
            .renewers = token.renewers,
            .issued_ms = token.issued.ms,
            .expires_ms = token.expires.ms,
            .ends_ms = token.ends.ms};
}

DelegationToken token_of(const DelegationTokenRecord& record) {
    return {.owner = record.owner,
            .requester = record.requester,
            .renewers = record.renewers,
            .issued = Timestamp{record.issued_ms},
            .expires = Timestamp{record.expires_ms},
            .ends = Timestamp{record.ends_ms}};
}

}  // namespace dlog::metadata
