/// BLAKE3 with 32-byte hashes (the paper "BLAKE3: one function, fast everywhere", §2).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/bytes.h"

namespace dlog::merkle {

using Hash = std::array<std::uint8_t, 32>;

[[nodiscard]] Hash blake3(ByteView bytes);
[[nodiscard]] Hash blake3_keyed(const Hash& key, ByteView bytes);

/// An incremental hasher.
class Blake3 {
  public:
    Blake3();
    void update(ByteView bytes);
    /// Returns the hash of all bytes so far. More updates may follow.
    [[nodiscard]] Hash finish() const;

  private:
    /// Opaque storage for the library's state, so that no other module includes its header.
    alignas(8) std::array<std::uint8_t, 1'920> state_;
};

inline constexpr std::size_t kBlockBytes = 64;
/// `blake3_many` takes inputs of up to two chunks (2 KiB). Longer inputs have enough chunks to
/// benefit from SIMD on their own.
inline constexpr std::size_t kBlocksMax = 32;

/// Hashes equal-sized inputs in parallel, eight at a time with AVX2. This is four to nine times as
/// fast as hashing them one by one, with the same results. `inputs` is their concatenation, each
/// `blocks` (1 to kBlocksMax) times kBlockBytes long. `hashes` has one element per input, and must
/// not overlap `inputs`. The hash is keyed unless `key` is null.
void blake3_many(std::span<const std::uint8_t> inputs, std::size_t blocks, const Hash* key,
                 std::span<Hash> hashes);

}  // namespace dlog::merkle
