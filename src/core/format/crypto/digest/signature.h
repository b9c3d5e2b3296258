/// Public-key signature verification for the JSON Web Token algorithms (RFC 7518 §3, RFC 8037
/// §3.1), and for ML-DSA (FIPS 204).
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

struct evp_pkey_st;

namespace dlog::digest {

enum class SignatureKind : std::uint8_t {
    kRs256,
    kRs384,
    kRs512,
    kPs256,
    kEs256,
    kEs384,
    kEdDsa,
    kMlDsa87,  ///< Pure, with an empty context string.
};

/// Parses a token's algorithm name, such as "RS256". Returns nothing for others, including `none`.
[[nodiscard]] std::optional<SignatureKind> signature_kind(std::string_view name);

/// Returns the error message for a post-quantum `feature` that the loaded OpenSSL lacks.
[[nodiscard]] std::string old_openssl_text(std::string_view feature);

/// Cheap to copy. An error is a message that says why the key is invalid.
class PublicKey {
  public:
    using Result = std::expected<PublicKey, std::string>;

    /// Numbers are big-endian. A modulus has 2,048 to 8,192 bits (RFC 7518 §3.3).
    [[nodiscard]] static Result of_rsa(ByteView modulus, ByteView exponent);
    /// `curve` is P-256 or P-384. Both coordinates must have the curve's full width.
    [[nodiscard]] static Result of_curve(std::string_view curve, ByteView x, ByteView y);
    [[nodiscard]] static Result of_ed25519(ByteView key);
    /// `key` has 2,592 bytes. Fails before OpenSSL 3.5.
    [[nodiscard]] static Result of_ml_dsa_87(ByteView key);

    /// Returns true if this key's type supports the signature algorithm.
    [[nodiscard]] bool fits(SignatureKind kind) const;
    /// Returns false if the signature is invalid or the key does not support the algorithm.
    [[nodiscard]] bool verifies(SignatureKind kind, ByteView message, ByteView signature) const;

  private:
    enum class Family : std::uint8_t { kRsa, kP256, kP384, kEd25519, kMlDsa87 };
    PublicKey(Family family, std::shared_ptr<evp_pkey_st> key)
        : family_(family), key_(std::move(key)) {}

    Family family_;
    std::shared_ptr<evp_pkey_st> key_;
};

}  // namespace dlog::digest
