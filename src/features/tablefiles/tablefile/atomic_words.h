/// Atomic 64-bit words that one process updates while others read them. Each word has its own
/// parity byte, so it needs no separate checksum.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/assert.h"
#include "base/bytes.h"
#include "tablefiles/tablefile/layout.h"

namespace dlog::tablefile {

inline constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
inline constexpr std::uint64_t kWordMax = (std::uint64_t{1} << 56) - 1;

/// The parity of every valid word. It is nonzero, so all-zero and all-one words count as corrupt.
inline constexpr std::uint64_t kParity = 0xa5;

/// The XOR of a word's bytes, which detects any single-byte change.
[[nodiscard]] constexpr std::uint64_t parity_of(std::uint64_t word) {
    word ^= word >> 32;
    word ^= word >> 16;
    return (word ^ word >> 8) & 0xff;
}

/// An acquire load, so the writer's earlier stores are visible. Returns nothing if the word is
/// corrupt.
[[nodiscard]] inline std::optional<std::uint64_t> load_word(ByteView words, std::size_t index) {
    DLOG_ASSERT(index < words.size() / kWordBytes, index, words.size());
    const std::uint64_t word = __atomic_load_n(
        reinterpret_cast<const std::uint64_t*>(words.data()) + index, __ATOMIC_ACQUIRE);
    return parity_of(word) == kParity ? std::optional(word & kWordMax) : std::nullopt;
}

inline void store_word(MutableBytes words, std::size_t index, std::uint64_t number) {
    DLOG_ASSERT(index < words.size() / kWordBytes && number <= kWordMax, index, number);
    __atomic_store_n(reinterpret_cast<std::uint64_t*>(words.data()) + index,
                     number | (parity_of(number) ^ kParity) << 56, __ATOMIC_RELEASE);
}

/// Stores 0 in every word.
void clear_words(MutableBytes words);

/// The first words of the status section. The partition positions follow them.
enum StatusWord : std::uint8_t { kIsReplaced, kOwner, kTailEnd, kWrittenAsOf, kAsOf, kStatusWords };
inline constexpr std::size_t kPositionWords = 5;
/// Position fields are stored plus one, because they may be -1.
inline constexpr Offset kOffsetMax{kWordMax - 1};

void store_position(MutableBytes words, std::size_t partition, const Position& position);
[[nodiscard]] std::optional<Position> load_position(ByteView words, std::size_t partition);
void store_time(MutableBytes status, StatusWord word, Timestamp time);

}  // namespace dlog::tablefile
