/// Signing with a private key.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "digest/hash.h"

struct evp_pkey_st;

namespace dlog::digest {

/// An Ed25519 private key (RFC 8032 §5.1). Cheap to copy. Verify its signatures with
/// `PublicKey::of_ed25519` and kEdDsa.
class SigningKey {
  public:
    static constexpr std::size_t kSeedBytes = 32;

    /// `seed` must be kSeedBytes of secure random data, and must be kept as secret as the key. The
    /// same seed always yields the same key.
    [[nodiscard]] static std::expected<SigningKey, std::string> of_ed25519(ByteView seed);

    /// Returns 32 bytes.
    [[nodiscard]] Bytes public_key() const;
    /// Returns a deterministic 64-byte signature.
    [[nodiscard]] Bytes sign(ByteView message) const;

  private:
    explicit SigningKey(std::shared_ptr<evp_pkey_st> key) : key_(std::move(key)) {}

    std::shared_ptr<evp_pkey_st> key_;
};

}  // namespace dlog::digest
