// CHD, "Hash, displace, and compress" (Belazzougui, Botelho and Dietzfelbinger, 2009): each bucket
// uses the first displacement without a collision. Most displacements are small, so they are stored
// with variable length.
#include <array>
#include <bit>

#include "tablefiles/hashing/buckets.h"
#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

namespace {

/// Displacements start at 1, so the leading 1 bit is implicit. The count of the remaining bits fits
/// in four bits.
constexpr std::uint32_t kDisplacementEnd = 1 << 16;
constexpr unsigned kLengthBits = 4;
constexpr std::uint32_t kWordBuckets = 64 / kLengthBits;
/// A block holds the bit position of its first displacement, then two words of bit lengths.
constexpr std::uint32_t kBlockBuckets = 2 * kWordBuckets;
constexpr std::size_t kBlockBytes = sizeof(std::uint16_t) + 2 * sizeof(std::uint64_t);

std::uint32_t chd_bucket_count(std::uint32_t key_count) {
    return key_count / 5 + 1;
}

std::uint32_t sum_of_lengths(std::uint64_t lengths) {
    constexpr std::uint64_t kLow = 0x0f0f0f0f0f0f0f0fULL;
    constexpr std::uint64_t kOnes = 0x0101010101010101ULL;
    return static_cast<std::uint32_t>(((lengths & kLow) + (lengths >> 4 & kLow)) * kOnes >> 56);
}

std::optional<PartBytes> compress(const std::vector<std::uint32_t>& displacements,
                                  PartBytes bytes) {
    BitWriter bits;
    for (std::size_t first = 0; first < displacements.size(); first += kBlockBuckets) {
        if (bits.size() > UINT16_MAX) return std::nullopt;
        append_number(bytes, static_cast<std::uint16_t>(bits.size()));
        std::array<std::uint64_t, 2> lengths{};
        for (std::size_t i = 0; i < kBlockBuckets && first + i < displacements.size(); ++i) {
            const auto length = static_cast<unsigned>(std::bit_width(displacements[first + i]) - 1);
            lengths[i / kWordBuckets] |= std::uint64_t{length} << (i % kWordBuckets * kLengthBits);
            bits.append(displacements[first + i], length);
        }
        append_number(bytes, lengths);
    }
    bits.append_to(bytes);
    return bytes;
}

std::optional<PartBytes> build_chd(Hashes hashes) {
    const auto key_count = static_cast<std::uint32_t>(hashes.size());
    const Buckets buckets(hashes, chd_bucket_count(key_count), uniform_bucket_of);
    Slots slots(key_count);
    std::vector<std::uint32_t> displacements(buckets.count());
    for (const std::uint32_t bucket : buckets.largest_first()) {
        const Hashes own = buckets[bucket];
        std::uint32_t displacement = 1;
        while (!slots.take(own, displacement, bucket)) {
            if (++displacement == kDisplacementEnd) return std::nullopt;
        }
        displacements[bucket] = displacement;
    }
    return compress(displacements, slots.spare_table());
}

std::uint32_t find_in_chd(Part part, std::uint64_t hash) {
    const std::uint32_t count = chd_bucket_count(part.key_count);
    const std::uint32_t bucket = uniform_bucket_of(hash, count);
    const std::size_t blocks = spare_table_bytes(part.key_count);
    const std::size_t block = blocks + bucket / kBlockBuckets * kBlockBytes;
    const std::size_t bits = blocks + (count + kBlockBuckets - 1) / kBlockBuckets * kBlockBytes;

    const std::size_t words = block + sizeof(std::uint16_t);
    const std::size_t word = bucket % kBlockBuckets / kWordBuckets;
    const auto lengths = part.load<std::uint64_t>(words + word * sizeof(std::uint64_t));
    const unsigned shift = bucket % kWordBuckets * kLengthBits;
    const auto length = static_cast<unsigned>(lengths >> shift & ((1 << kLengthBits) - 1));
    const std::size_t at = 8 * bits + part.load<std::uint16_t>(block) +
                           word * sum_of_lengths(part.load<std::uint64_t>(words)) +
                           sum_of_lengths(lengths & ((std::uint64_t{1} << shift) - 1));
    return number_by_pilot(part, hash, std::uint64_t{1} << length | part.bits(at, length));
}

}  // namespace

const Algorithm kChdAlgorithm{"chd", build_chd, look_up<find_in_chd>};

}  // namespace dlog::hashing
