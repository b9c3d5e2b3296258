#include "sasl/token.h"

#include <algorithm>
#include <cmath>

#include "base/result.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "sasl/json.h"

namespace dlog::sasl {

namespace {

using digest::PublicKey;

digest::Bytes bytes_of(const Json& key, std::string_view name) {
    return digest::from_base64url(key.text(name).value_or("")).value_or(digest::Bytes{});
}

PublicKey::Result key_of(const Json& key) {
    const std::string family = key.text("kty").value_or("");
    const std::string curve = key.text("crv").value_or("");
    if (family == "RSA") return PublicKey::of_rsa(bytes_of(key, "n"), bytes_of(key, "e"));
    if (family == "EC") return PublicKey::of_curve(curve, bytes_of(key, "x"), bytes_of(key, "y"));
    if (family == "OKP" && curve == "Ed25519") return PublicKey::of_ed25519(bytes_of(key, "x"));
    return std::unexpected("the key type is unknown");
}

std::unexpected<TokenRejection> reject(std::string reason,
                                       TokenRejection::Kind kind = TokenRejection::Kind::kInvalid) {
    return std::unexpected(TokenRejection{.kind = kind, .reason = std::move(reason)});
}

struct Signed {
    Json header;
    Json claims;
    std::string_view text;  ///< the signed part
    digest::Bytes signature;
};

std::expected<Signed, TokenRejection> take_apart(std::string_view token) {
    const std::size_t first = token.find('.');
    const std::size_t second = first == token.npos ? token.npos : token.find('.', first + 1);
    if (second == token.npos) return reject("it is not a three-part JSON Web Token");
    const auto json_of = [](std::string_view part) {
        const auto bytes = digest::from_base64url(part);
        return bytes ? Json::parse(as_text(*bytes)) : std::nullopt;
    };
    auto header = json_of(token.substr(0, first));
    auto claims = json_of(token.substr(first + 1, second - first - 1));
    auto signature = digest::from_base64url(token.substr(second + 1));
    if (!header || !claims || !signature) return reject("the token is malformed");
    return Signed{.header = *std::move(header),
                  .claims = *std::move(claims),
                  .text = token.substr(0, second),
                  .signature = *std::move(signature)};
}

std::expected<void, TokenRejection> check_signature(const Signed& token, const KeySet& keys) {
    // `crit` lists extensions that a validator must understand (RFC 7515 §4.1.11).
    if (token.header.has("crit")) return reject("the token needs an unknown extension");
    const std::string algorithm = token.header.text("alg").value_or("");
    const auto kind = digest::signature_kind(algorithm);
    if (!kind) {
        return reject("the token's algorithm '" + printable(algorithm) + "' is not accepted");
    }
    const std::string id = token.header.text("kid").value_or("");
    const PublicKey* const key = keys.find(id, *kind);
    if (key == nullptr) {
        return reject("the token's key '" + printable(id) + "' is not in the key set",
                      TokenRejection::Kind::kUnknownKey);
    }
    if (!key->verifies(*kind, as_bytes(token.text), token.signature)) {
        return reject("the token's signature is invalid");
    }
    return {};
}

/// A NumericDate (RFC 7519 §2): seconds since 1970, perhaps with a fraction.
std::optional<Timestamp> time_of(const Json& claims, std::string_view name) {
    constexpr double kSecondsMax = 1e12;
    const auto seconds = claims.number(name);
    if (!seconds || !(*seconds >= 0 && *seconds < kSecondsMax)) return std::nullopt;
    return Timestamp{static_cast<std::int64_t>(std::floor(*seconds * 1e3))};
}

std::expected<Timestamp, TokenRejection> check_times(const Json& claims, Duration leeway,
                                                     Timestamp now) {
    const auto expires_at = time_of(claims, "exp");
    if (!expires_at) return reject("the token has no valid 'exp' claim");
    if (now.ms >= expires_at->ms + leeway.ms()) {
        return reject("the token expired " + std::to_string((now.ms - expires_at->ms) / 1'000) +
                      " s ago");
    }
    if (claims.has("nbf")) {
        const auto begins_at = time_of(claims, "nbf");
        if (!begins_at) return reject("the token's 'nbf' claim is invalid");
        if (now.ms < begins_at->ms - leeway.ms()) return reject("the token is not valid yet");
    }
    return *expires_at;
}

/// The scope claim is an array or a space-separated string (RFC 8693 §4.2).
std::vector<std::string> scopes_of(const Json& claims, std::string_view name) {
    std::vector<std::string> scopes;
    for (const std::string& text : claims.texts(name).value_or(std::vector<std::string>{})) {
        std::size_t begin = 0;
        while (begin < text.size()) {
            const std::size_t end = std::min(text.find(' ', begin), text.size());
            if (end > begin) scopes.push_back(text.substr(begin, end - begin));
            begin = end + 1;
        }
    }
    return scopes;
}

std::expected<void, TokenRejection> check_purpose(const Json& claims, const TokenRules& rules) {
    if (!rules.issuer.empty() && claims.text("iss") != rules.issuer) {
        return reject("the token has the wrong issuer: '" +
                      printable(claims.text("iss").value_or("")) + "'");
    }
    const auto audiences = claims.texts("aud").value_or(std::vector<std::string>{});
    if (!rules.audiences.empty() &&
        std::ranges::find_first_of(audiences, rules.audiences) == audiences.end()) {
        return reject("the token is for another audience");
    }
    const std::vector<std::string> scopes = scopes_of(claims, rules.scope_claim);
    for (const std::string& needed : rules.scopes) {
        if (std::ranges::find(scopes, needed) == scopes.end()) {
            return reject("the token lacks the scope '" + needed + "'",
                          TokenRejection::Kind::kInsufficientScope);
        }
    }
    return {};
}

std::expected<void, TokenRejection> check_factors(const Json& claims, const TokenRules& rules) {
    const auto has_any = [&](const char* claim, const std::vector<std::string>& wanted) {
        const auto values = claims.texts(claim).value_or(std::vector<std::string>{});
        return std::ranges::find_first_of(values, wanted) != values.end();
    };
    if ((rules.mfa_classes.empty() && rules.mfa_methods.empty()) ||
        has_any("acr", rules.mfa_classes) || has_any("amr", rules.mfa_methods) ||
        has_any(claims.has("azp") ? "azp" : "client_id", rules.mfa_exempt_clients))
        return {};
    return reject("the token was issued without multi-factor authentication");
}

/// Omits the claims that differ in each token of a user (RFC 7519 §4.1).
std::vector<std::string> user_claims(const Json& claims) {
    constexpr std::string_view kOfToken[] = {R"("exp":)", R"("nbf":)", R"("iat":)", R"("jti":)"};
    std::vector<std::string> members = claims.members();
    std::erase_if(members, [&](const std::string& member) {
        return std::ranges::any_of(kOfToken, [&](auto key) { return member.starts_with(key); });
    });
    return members;
}

}  // namespace

std::expected<KeySet, std::string> KeySet::parse(std::string_view text) {
    const auto json = Json::parse(text);
    if (!json || !json->has("keys")) return std::unexpected("it is not a JSON Web Key Set");
    KeySet set;
    std::string problem = "it is empty";
    for (const Json& one : json->objects("keys")) {
        if (one.text("use").value_or("sig") != "sig") continue;
        auto key = key_of(one);
        if (!key) {
            problem = std::move(key).error();
            continue;
        }
        set.keys_.push_back({.id = one.text("kid").value_or(""),
                             .algorithm = one.text("alg").value_or(""),
                             .key = *std::move(key)});
    }
    if (set.keys_.empty()) return std::unexpected("it has no usable key: " + problem);
    return set;
}

const PublicKey* KeySet::find(std::string_view id, digest::SignatureKind kind) const {
    const PublicKey* found = nullptr;
    for (const Key& key : keys_) {
        const bool is_meant = key.key.fits(kind) && (key.algorithm.empty() ||
                                                     digest::signature_kind(key.algorithm) == kind);
        if (!is_meant || (!id.empty() && key.id != id)) continue;
        if (found != nullptr) return nullptr;
        found = &key.key;
    }
    return found;
}

std::expected<Identity, TokenRejection> check_token(std::string_view token, const KeySet& keys,
                                                    const TokenRules& rules, Timestamp now) {
    DLOG_TRY_ASSIGN(const Signed parts, take_apart(token));
    DLOG_TRY(check_signature(parts, keys));
    DLOG_TRY_ASSIGN(const Timestamp expires_at, check_times(parts.claims, rules.leeway, now));
    DLOG_TRY(check_purpose(parts.claims, rules));
    DLOG_TRY(check_factors(parts.claims, rules));
    Identity identity{.name = parts.claims.text(rules.name_claim).value_or(""),
                      .expires_at = expires_at,
                      .claims = user_claims(parts.claims)};
    if (identity.name.empty()) {
        return reject("the token's claim '" + rules.name_claim + "' is missing or empty");
    }
    if (identity.name.contains('\0')) return reject("the token's user name contains a zero byte");
    if (!rules.groups_claim.empty()) {
        // A user can often request a token without this claim, which must not evade a deny ACL.
        // The empty name is `access::kUnknownGroups`.
        identity.groups =
            parts.claims.texts(rules.groups_claim).value_or(std::vector<std::string>{""});
    }
    return identity;
}

}  // namespace dlog::sasl
