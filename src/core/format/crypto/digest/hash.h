/// Hashes (FIPS 180-4), HMAC (RFC 2104) and password key derivation (RFC 8018 §5.2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"

namespace dlog::digest {

using Bytes = std::vector<std::uint8_t>;

enum class Hash : std::uint8_t { kSha256, kSha512 };

/// The digest size in bytes.
[[nodiscard]] constexpr std::size_t size_of(Hash hash) {
    return hash == Hash::kSha256 ? 32 : 64;
}

[[nodiscard]] Bytes hash_of(Hash hash, ByteView bytes);
[[nodiscard]] Bytes hmac(Hash hash, ByteView key, ByteView bytes);

/// PBKDF2 over HMAC, with a result as long as the hash. 4,096 iterations take some milliseconds.
[[nodiscard]] Bytes pbkdf2(Hash hash, ByteView password, ByteView salt, std::uint32_t iterations);

/// The running time depends only on the sizes, which are not treated as secret.
[[nodiscard]] bool equal_in_constant_time(ByteView left, ByteView right);

}  // namespace dlog::digest
