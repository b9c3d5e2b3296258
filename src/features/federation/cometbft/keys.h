/// Ed25519 keys (RFC 8032), which identify the members and users of a federation.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/hex.h"
#include "crypto/digest/signing_key.h"

namespace dlog::cometbft {

using Hash = std::array<std::uint8_t, 32>;
using PublicKey = std::array<std::uint8_t, 32>;
using Signature = std::array<std::uint8_t, 64>;
/// The first 20 bytes of a public key's SHA-256 hash.
using Address = std::array<std::uint8_t, 20>;

[[nodiscard]] Hash sha256(ByteView bytes);
[[nodiscard]] Address address_of(const PublicKey& key);
[[nodiscard]] bool verifies(const PublicKey& key, ByteView message, const Signature& signature);

/// Cheap to copy.
class PrivateKey {
  public:
    using Seed = std::array<std::uint8_t, digest::SigningKey::kSeedBytes>;

    explicit PrivateKey(const Seed& seed);

    [[nodiscard]] const Seed& seed() const { return seed_; }
    [[nodiscard]] const PublicKey& public_key() const { return public_key_; }
    [[nodiscard]] Signature sign(ByteView message) const;

  private:
    Seed seed_;
    digest::SigningKey key_;
    PublicKey public_key_{};
};

/// Parses a byte array, such as a `PublicKey`, from exactly two hexadecimal digits per byte.
template <class Array>
[[nodiscard]] std::optional<Array> from_hex(std::string_view text) {
    Array bytes{};
    if (text.size() != 2 * bytes.size()) return std::nullopt;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        const int high = hex_value(text[2 * i]);
        const int low = hex_value(text[2 * i + 1]);
        if (high < 0 || low < 0) return std::nullopt;
        bytes[i] = static_cast<std::uint8_t>(high << 4 | low);
    }
    return bytes;
}

}  // namespace dlog::cometbft
