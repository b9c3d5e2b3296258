/// The layout of one part (shard) of a perfect hash function, common to all algorithms.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace dlog::hashing {

/// The maximum keys per part (shard): twice the average. Key indexes within a part fit in 16 bits.
inline constexpr std::uint32_t kPartKeysMax = 1 << 15;

/// 2^64 divided by the golden ratio: its multiples are evenly spread.
inline constexpr std::uint64_t kGolden = 0x9e3779b97f4a7c15ULL;

/// Derives an independent hash for each `seed`.
[[nodiscard]] constexpr std::uint64_t rehash(std::uint64_t hash, std::uint64_t seed) {
    return mix_bits(hash + seed * kGolden);
}

/// Maps a hash to a number below `bound`, preserving order, via the high word of the product.
[[nodiscard]] constexpr std::uint64_t scale(std::uint64_t hash, std::uint64_t bound) {
    return static_cast<std::uint64_t>((static_cast<unsigned __int128>(hash) * bound) >> 64);
}

struct Part {
    const std::uint8_t* bytes = nullptr;
    std::uint32_t size = 0;
    std::uint32_t key_count = 0;

    /// Loads the value at a byte position. Returns 0 if it is out of bounds.
    template <class T>
    [[nodiscard]] T load(std::size_t at) const {
        return at + sizeof(T) <= size ? load_little_endian<T>(bytes + at) : 0;
    }
    /// Returns at least 57 bits starting at a bit position, least significant bit first.
    [[nodiscard]] std::uint64_t bits_from(std::size_t bit) const {
        return load<std::uint64_t>(bit / 8) >> (bit % 8);
    }
    /// `count` is at most 57.
    [[nodiscard]] std::uint64_t bits(std::size_t bit, unsigned count) const {
        return bits_from(bit) & ((std::uint64_t{1} << count) - 1);
    }
};

using PartBytes = std::vector<std::uint8_t>;

template <class T>
void append_number(PartBytes& bytes, T number) {
    bytes.resize(bytes.size() + sizeof(T));
    store_little_endian(bytes.data() + bytes.size() - sizeof(T), number);
}

/// Collects bits in the order in which `Part::bits` reads them.
class BitWriter {
  public:
    /// Appends the lowest `count` bits.
    void append(std::uint64_t number, unsigned count) {
        for (unsigned bit = 0; bit < count; ++bit, ++size_) {
            if (size_ % 8 == 0) bytes_.push_back(0);
            bytes_.back() |= static_cast<std::uint8_t>((number >> bit & 1) << (size_ % 8));
        }
    }
    [[nodiscard]] std::size_t size() const { return size_; }
    /// Appends the bits and zero padding, so that a whole word can be loaded at any bit position.
    void append_to(PartBytes& bytes) const {
        bytes.insert(bytes.end(), bytes_.begin(), bytes_.end());
        append_number<std::uint64_t>(bytes, 0);
    }

  private:
    PartBytes bytes_;
    std::size_t size_ = 0;
};

/// Between 1 and kPartKeysMax distinct hashes.
using Hashes = std::span<const std::uint64_t>;

/// A serialized function starts with one entry per part, plus one that marks the end.
struct DirectoryEntry {
    std::uint32_t first_key = 0;
    std::uint32_t position = 0;
    /// An odd multiplier, applied to each hash before the part is built or searched.
    std::uint64_t factor = 0;

    [[nodiscard]] static DirectoryEntry at(const std::uint8_t* function, std::size_t part) {
        return load_little_endian<DirectoryEntry>(function + part * sizeof(DirectoryEntry));
    }
};
static_assert(sizeof(DirectoryEntry) == 16);

/// Performs a complete lookup. The directory must have been validated. `find` returns a key's index
/// within its part, or an arbitrary index for an unknown key. The template compiles to one short
/// instruction sequence, so the CPU can overlap the cache misses of several lookups.
template <std::uint32_t (*find)(Part, std::uint64_t)>
[[gnu::flatten]] std::uint32_t look_up(const std::uint8_t* function, std::uint32_t part_count,
                                       std::uint64_t hash) {
    const std::size_t number = scale(hash, part_count);
    const DirectoryEntry own = DirectoryEntry::at(function, number);
    const DirectoryEntry next = DirectoryEntry::at(function, number + 1);
    const Part part{.bytes = function + own.position,
                    .size = next.position - own.position,
                    .key_count = next.first_key - own.first_key};
    return own.first_key + std::min(find(part, hash * own.factor), part.key_count - 1);
}

struct Algorithm {
    std::string_view name;
    /// Returns nothing if the randomized construction fails. The caller retries with other hashes.
    std::optional<PartBytes> (*build)(Hashes);
    std::uint32_t (*look_up)(const std::uint8_t*, std::uint32_t, std::uint64_t);
};

extern const Algorithm kPtHashAlgorithm;
extern const Algorithm kBbHashAlgorithm;
extern const Algorithm kRecSplitAlgorithm;
extern const Algorithm kChdAlgorithm;
extern const Algorithm kBdzAlgorithm;

}  // namespace dlog::hashing
