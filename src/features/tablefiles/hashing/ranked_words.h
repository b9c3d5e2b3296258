/// A bit vector with rank counters, which BBHash and BDZ use to compute a key's index.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>

#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

/// `marks_of` returns the bits of a word that represent keys. Each block is a 16-bit count of all
/// preceding marked bits, followed by `kBlockWords` words.
template <std::size_t kBlockWords, std::uint64_t (*marks_of)(std::uint64_t)>
class RankedWords {
  public:
    /// The blocks begin at byte `at` of the part.
    RankedWords(Part part, std::size_t at) : part_(part), at_(at) {}

    static void append(PartBytes& bytes, std::span<const std::uint64_t> words) {
        int count = 0;
        for (std::size_t i = 0; i < words.size(); ++i) {
            if (i % kBlockWords == 0) append_number(bytes, static_cast<std::uint16_t>(count));
            append_number(bytes, words[i]);
            count += std::popcount(marks_of(words[i]));
        }
    }

    [[nodiscard]] std::uint64_t word(std::size_t index) const {
        return part_.load<std::uint64_t>(block_of(index) + sizeof(std::uint16_t) +
                                         index % kBlockWords * sizeof(std::uint64_t));
    }

    /// The number of marked bits before position `bit`.
    [[nodiscard]] std::uint32_t rank(std::size_t bit) const {
        const std::size_t last = bit / 64;
        int count = part_.load<std::uint16_t>(block_of(last));
        for (std::size_t i = last - last % kBlockWords; i < last; ++i) {
            count += std::popcount(marks_of(word(i)));
        }
        count += std::popcount(marks_of(word(last)) & ((std::uint64_t{1} << (bit % 64)) - 1));
        return static_cast<std::uint32_t>(count);
    }

  private:
    [[nodiscard]] std::size_t block_of(std::size_t index) const {
        return at_ +
               index / kBlockWords * (sizeof(std::uint16_t) + kBlockWords * sizeof(std::uint64_t));
    }

    Part part_;
    std::size_t at_;
};

}  // namespace dlog::hashing
