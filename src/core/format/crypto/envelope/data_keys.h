/// The keys that encrypt the files of one data directory, or the objects of one store.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/random_bytes.h"
#include "base/time.h"

namespace dlog::envelope {

using Secret = std::array<std::uint8_t, 32>;

struct DataKey {
    /// Random and not zero, so that a file from another directory fails to decrypt.
    std::uint32_t id = 0;
    Timestamp created_at;
    Secret secret{};
};

/// Precedes the ciphertext of a sector or a chunk: the key id, and then a random nonce.
struct Header {
    static constexpr std::size_t kBytes = 16;
    std::array<std::uint8_t, kBytes> bytes{};

    [[nodiscard]] static Header at(const std::uint8_t* stored) {
        return load_little_endian<Header>(stored);
    }
    [[nodiscard]] std::uint32_t key_id() const {
        return load_little_endian<std::uint32_t>(bytes.data());
    }
    [[nodiscard]] ByteView nonce() const { return ByteView(bytes).subspan(4); }
    bool operator==(const Header&) const = default;
};

class DataKeys {
  public:
    /// Ignores a key whose id is known.
    void add(const DataKey& key);
    /// Oldest first. The last one encrypts new data.
    [[nodiscard]] const std::vector<DataKey>& all() const { return keys_; }
    /// Returns null for an unknown id.
    [[nodiscard]] const DataKey* find(std::uint32_t id) const;

    /// Returns a header for the newest key, which must exist.
    [[nodiscard]] Header new_header(auto& entropy) const {
        Header header{random_bytes<Header::kBytes>(entropy)};
        store_little_endian(header.bytes.data(), keys_.back().id);
        return header;
    }

    /// Returns keys with the same ids, which reveal neither these keys nor those of another label.
    [[nodiscard]] DataKeys derive(std::string_view label) const;

    /// The result contains the secrets.
    [[nodiscard]] std::string encode() const;
    /// Returns nullopt if `bytes` is empty or malformed.
    [[nodiscard]] static std::optional<DataKeys> decode(ByteView bytes);

  private:
    std::vector<DataKey> keys_;
};
using DataKeysPtr = std::shared_ptr<const DataKeys>;

/// HMAC-SHA-256 as a key derivation function.
[[nodiscard]] Secret derive_secret(const Secret& secret, std::string_view label);

}  // namespace dlog::envelope
