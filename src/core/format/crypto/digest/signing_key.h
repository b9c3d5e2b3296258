/// Signing with a private key.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "crypto/digest/hash.h"

struct evp_pkey_st;

namespace dlog::digest {

/// A private key for Ed25519 (RFC 8032 §5.1) or ML-DSA-87 (FIPS 204). Cheap to copy. `PublicKey`
/// verifies its signatures.
class SigningKey {
  public:
    static constexpr std::size_t kSeedBytes = 32;

    /// `seed` must be kSeedBytes of secure random data, and must be kept as secret as the key. The
    /// same seed always yields the same key.
    [[nodiscard]] static std::expected<SigningKey, std::string> of_ed25519(ByteView seed);
    /// Like `of_ed25519`, but fails before OpenSSL 3.5.
    [[nodiscard]] static std::expected<SigningKey, std::string> of_ml_dsa_87(ByteView seed);

    /// Returns 32 bytes for Ed25519, and 2,592 for ML-DSA-87.
    [[nodiscard]] Bytes public_key() const;
    /// Returns 64 deterministic bytes for Ed25519, and 4,627 randomized ones for ML-DSA-87.
    [[nodiscard]] Bytes sign(ByteView message) const;

  private:
    explicit SigningKey(std::shared_ptr<evp_pkey_st> key) : key_(std::move(key)) {}

    std::shared_ptr<evp_pkey_st> key_;
};

}  // namespace dlog::digest
