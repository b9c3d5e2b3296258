/// The format of an encrypted file: sectors of 512 bytes, each with a header and 496 bytes of
/// AES-256-CTR ciphertext. Only the last sector may be shorter.
///
/// 1. A byte's place in the keystream is its position in the plaintext. One nonce can therefore
///    cover many sectors, as long as no position is encrypted twice with it.
/// 2. A writer keeps its nonce only while it appends to its own last write.
/// 3. Any other write draws a new nonce and covers whole sectors: it reads the existing bytes of
///    its first and last sector, and encrypts them again (`Rewrite`).
/// 4. A disk writes a sector atomically, so after a crash each sector matches its own header. A
///    sector that was never written has a zero header, and decrypts to zeros.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/buffer.h"
#include "base/bytes.h"
#include "crypto/envelope/data_keys.h"

namespace dlog::envelope {

inline constexpr std::uint64_t kSectorBytes = 512;
inline constexpr std::uint64_t kPayloadBytes = kSectorBytes - Header::kBytes;

/// Returns the size of a file with this much plaintext.
[[nodiscard]] constexpr std::uint64_t stored_size(std::uint64_t plain_bytes) {
    return plain_bytes + (plain_bytes + kPayloadBytes - 1) / kPayloadBytes * Header::kBytes;
}
[[nodiscard]] constexpr std::uint64_t plain_size(std::uint64_t stored_bytes) {
    const std::uint64_t rest = stored_bytes % kSectorBytes;
    return stored_bytes / kSectorBytes * kPayloadBytes +
           (rest > Header::kBytes ? rest - Header::kBytes : 0);
}
/// Returns the file position of the sector that holds a plaintext position.
[[nodiscard]] constexpr std::uint64_t sector_start(std::uint64_t position) {
    return position / kPayloadBytes * kSectorBytes;
}

/// The plaintext range [first, end) that a write with a new nonce must cover.
struct Rewrite {
    std::uint64_t first = 0;
    std::uint64_t end = 0;

    /// For a write of [first, end) to a file with `file_bytes` of plaintext. The result includes
    /// any gap after the end of the file, which the caller fills with zeros.
    [[nodiscard]] static Rewrite of(std::uint64_t first, std::uint64_t end,
                                    std::uint64_t file_bytes);
};

/// Encrypts consecutive parts that start at `position`, for a write at `stored_size(position)`. If
/// that is inside a sector, the sector must already have this header.
[[nodiscard]] Buffer encrypt_sectors(const DataKeys& keys, const Header& header,
                                     std::uint64_t position, std::span<const ByteView> parts);

/// Decrypts `stored`, which starts at `sector_start(position)`, from `position` on. Returns the
/// number of bytes, or nullopt if a sector names an unknown key.
[[nodiscard]] std::optional<std::size_t> decrypt_sectors(const DataKeys& keys, ByteView stored,
                                                         std::uint64_t position, MutableBytes into);

}  // namespace dlog::envelope
