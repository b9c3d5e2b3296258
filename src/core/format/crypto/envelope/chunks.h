/// The format of an encrypted object: chunks of a header, 64 KiB of AES-256-GCM ciphertext and a
/// tag. The last chunk is always shorter, and may be empty, so truncation is detected.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "crypto/digest/cipher.h"
#include "crypto/envelope/data_keys.h"

namespace dlog::envelope {

inline constexpr std::uint64_t kChunkBytes = 64 << 10;
inline constexpr std::uint64_t kChunkOverhead = Header::kBytes + digest::Cipher::kTagBytes;
inline constexpr std::uint64_t kStoredChunkBytes = kChunkBytes + kChunkOverhead;

/// Returns the plaintext size of consecutive chunks.
[[nodiscard]] constexpr std::uint64_t plain_object_size(std::uint64_t stored_bytes) {
    const std::uint64_t rest = stored_bytes % kStoredChunkBytes;
    return stored_bytes / kStoredChunkBytes * kChunkBytes +
           (rest > kChunkOverhead ? rest - kChunkOverhead : 0);
}

/// Binds chunks to an object's name and to their index in it. In both functions, `stored` is
/// kChunkOverhead longer than `plain`. Not thread-safe.
class ChunkCipher {
  public:
    ChunkCipher(const DataKey& key, std::string_view object_name);

    void seal(const Header& header, std::uint64_t index, ByteView plain, MutableBytes stored);
    /// Returns false if the chunk was modified, or belongs to another object or position.
    [[nodiscard]] bool open(std::uint64_t index, ByteView stored, MutableBytes plain);

  private:
    Secret secret_;
    digest::Cipher cipher_;
};

}  // namespace dlog::envelope
