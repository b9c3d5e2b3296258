#include "guard/capability_server.h"

#include <algorithm>

#include "base/result.h"
#include "crypto/digest/base64.h"
#include "metadata/delegation_tokens.h"
#include "metadata/state.h"
#include "node/core.h"
#include "node/metadata_snapshot.h"
#include "sasl/bearer.h"

namespace dlog::guard {

std::expected<sasl::Identity, std::string> CapabilityServer::verify(const std::string& text,
                                                                    const std::string& acts_as) {
    if (verified_ == nullptr) return unexpected("only the Kafka protocol accepts capabilities");
    if (!capability::looks_like_macaroon(text)) {
        return unexpected(
            "it is not a version 2 macaroon, and no OAuth issuer is configured "
            "(sasl.oauthbearer.expected.issuer)");
    }
    DLOG_TRY_ASSIGN(const auto macaroon, capability::Macaroon::parse(text));
    const metadata::State& state = core_.view->state();
    const metadata::DelegationToken* token = state.delegation_tokens().find(macaroon.identifier);
    const std::string root_key =
        token ? digest::to_base64(metadata::token_password(state, macaroon.identifier)) : "";
    if (!macaroon.is_signed_with(root_key) || token == nullptr)
        return unexpected("its signature is invalid, or its delegation token has been revoked");
    DLOG_TRY_ASSIGN(auto granted, capability::Capability::of(macaroon, root_key));
    const Timestamp now = core_.shard.wall_now();
    if (!token->is_good(now) || now >= granted.expires()) return unexpected("it has expired");
    const auto owner = access::parse_principal(token->owner);
    if (!owner || (!acts_as.empty() && acts_as != owner->name))
        return unexpected("it belongs to another user");
    const Timestamp expires = std::min(token->expires, granted.expires());
    *verified_ = std::make_shared<const capability::Capability>(std::move(granted));
    return sasl::Identity{.name = owner->name, .expires_at = expires};
}

std::expected<sasl::Reply, sasl::AuthFailure> CapabilityServer::step(ByteView message) {
    const auto parsed = message.size() > sasl::kMessageBytesMax
                            ? unexpected(std::string("it is too long"))
                            : sasl::parse_bearer_message(as_text(message));
    if (others_ != nullptr && !(parsed && capability::looks_like_macaroon(parsed->token)))
        return others_->step(message);
    auto identity = parsed ? verify(parsed->token, parsed->acts_as) : unexpected(parsed.error());
    if (identity) return sasl::Reply{.message = {}, .identity = *std::move(identity)};
    return unexpected(sasl::AuthFailure{
        .answer = "The token was rejected: " + identity.error() + ".", .reason = identity.error()});
}

}  // namespace dlog::guard
