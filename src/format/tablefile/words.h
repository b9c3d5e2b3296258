/// Numbers that one process changes while others read them. Each is a word with its own parity, so
/// that it needs no checksum beside it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/assert.h"
#include "base/bytes.h"
#include "tablefile/layout.h"

namespace dlog::tablefile {

inline constexpr std::size_t kWordBytes = sizeof(std::uint64_t);
inline constexpr std::uint64_t kWordMax = (std::uint64_t{1} << 56) - 1;

/// The parity of every sound word. It is not 0, so that a word of zeros or of ones is damaged.
inline constexpr std::uint64_t kParity = 0xa5;

/// The XOR of a word's bytes. A change of any one byte changes it.
[[nodiscard]] constexpr std::uint64_t parity_of(std::uint64_t word) {
    word ^= word >> 32;
    word ^= word >> 16;
    return (word ^ word >> 8) & 0xff;
}

/// Returns nothing if the word is damaged. It shows all that its writer had stored before it.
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

/// The first words of the status. The positions of the partitions follow.
enum StatusWord : std::uint8_t { kIsReplaced, kOwner, kTailEnd, kWrittenAsOf, kAsOf, kStatusWords };
inline constexpr std::size_t kPositionWords = 5;
/// A position's numbers are stored plus one, since they may be -1.
inline constexpr Offset kOffsetMax{kWordMax - 1};

void store_position(MutableBytes words, std::size_t partition, const Position& position);
[[nodiscard]] std::optional<Position> load_position(ByteView words, std::size_t partition);
void store_time(MutableBytes status, StatusWord word, Timestamp time);

}  // namespace dlog::tablefile
