/// A key file holds data keys. A random secret encrypts them, and a master key wraps that secret,
/// so opening the file takes one request to a KMS, however many keys it has.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crypto/digest/hash.h"
#include "crypto/envelope/data_keys.h"

namespace dlog::envelope {

struct KeyFile {
    /// The master key's name. It is for messages only, because the file is untrusted.
    std::string master;
    /// The master key's output: one line of text.
    std::string wrapped;
    /// Lets a reader skip a file that adds no key, whose master key may no longer exist.
    std::vector<std::uint32_t> ids = {};
    digest::Bytes sealed = {};

    /// Sets `ids` and `sealed`. `secret` must be random, and used for nothing else.
    void seal(const DataKeys& keys, const Secret& secret);
    /// Returns nullopt if the secret is wrong or the keys were modified.
    [[nodiscard]] std::optional<DataKeys> open(const Secret& secret) const;

    [[nodiscard]] std::string text() const;
    /// Returns nullopt if the file is truncated, corrupt or of another version.
    [[nodiscard]] static std::optional<KeyFile> parse(std::string_view text);
};

/// AES-256-GCM with a zero nonce, for a secret that encrypts a single message.
[[nodiscard]] digest::Bytes seal_once(const Secret& secret, ByteView plain);
[[nodiscard]] std::optional<digest::Bytes> open_once(const Secret& secret, ByteView sealed);

}  // namespace dlog::envelope
