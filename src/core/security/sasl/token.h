/// Validates JSON Web Tokens (RFC 7519, RFC 7515) and extracts the user identity.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "crypto/digest/signature.h"
#include "sasl/exchange.h"

namespace dlog::sasl {

/// The public keys of token issuers: a JSON Web Key Set (RFC 7517 §5).
class KeySet {
  public:
    /// Skips weak keys, encryption keys and keys of unknown type (RFC 7517 §5). Fails if `text` is
    /// not a key set, or if no key remains.
    [[nodiscard]] static std::expected<KeySet, std::string> parse(std::string_view text);

    /// Returns the only key that matches `id` and `kind`, or null. An empty `id` matches any key.
    [[nodiscard]] const digest::PublicKey* find(std::string_view id,
                                                digest::SignatureKind kind) const;

  private:
    struct Key {
        std::string id;
        std::string algorithm;  ///< Empty: any algorithm that suits the key type.
        digest::PublicKey key;
    };
    std::vector<Key> keys_;
};

/// The claims that a token must have. Their names may be paths, as in `realm_access.roles`.
struct TokenRules {
    std::string issuer = {};                  ///< Empty: any issuer whose key is in the set.
    std::vector<std::string> audiences = {};  ///< The token needs one of these. Empty: any.
    std::vector<std::string> scopes = {};     ///< The token needs all of them.
    std::string name_claim = "sub";
    std::string groups_claim = {};  ///< Empty: groups are not read.
    std::string scope_claim = "scope";
    /// The maximum clock skew between the issuer and this server.
    Duration leeway = seconds(30);
    /// Multi-factor authentication. If either is not empty, the token needs one of these values in
    /// `acr` (OpenID Connect Core §2) or in `amr` (RFC 8176), unless it is for an exempt client.
    std::vector<std::string> mfa_classes = {};
    std::vector<std::string> mfa_methods = {};
    std::vector<std::string> mfa_exempt_clients = {};
};

struct TokenRejection {
    enum class Kind : std::uint8_t { kInvalid, kUnknownKey, kInsufficientScope };
    Kind kind = Kind::kInvalid;
    std::string reason;  ///< For example "the token expired 40 s ago".
};

[[nodiscard]] std::expected<Identity, TokenRejection> check_token(std::string_view token,
                                                                  const KeySet& keys,
                                                                  const TokenRules& rules,
                                                                  Timestamp now);

}  // namespace dlog::sasl
