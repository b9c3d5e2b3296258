#include "iceberg/bloom_filter.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

namespace dlog::iceberg {
namespace {

constexpr std::size_t kBlockWords = 8;
constexpr std::size_t kBlockBytes = kBlockWords * sizeof(std::uint32_t);
constexpr std::array<std::uint32_t, kBlockWords> kSalts = {
    0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d, 0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31};
/// With one byte per distinct value, 1 - 1/e of the bits are set: 20 of a word's 32.
constexpr std::size_t kSetBitsMax = 20;

static_assert(std::endian::native == std::endian::little);

}  // namespace

BloomFilter::BloomFilter(std::size_t count_max)
    : words_(std::bit_ceil(std::max(count_max, kBlockBytes)) / sizeof(std::uint32_t)) {}

void BloomFilter::add(std::uint64_t hash) {
    const std::size_t block = (hash >> 32U) * (words_.size() / kBlockWords) >> 32U;
    for (std::size_t i = 0; i < kBlockWords; ++i)
        words_[block * kBlockWords + i] |= 1U
                                           << (static_cast<std::uint32_t>(hash) * kSalts[i] >> 27U);
}

std::string BloomFilter::finish() && {
    // The highest bits of a hash select its block. The union of each two adjacent blocks is
    // therefore the filter of half the size, and the distinct values need not be counted.
    while (words_.size() > kBlockWords) {
        std::vector<std::uint32_t> half(words_.size() / 2);
        std::size_t set_bits = 0;
        for (std::size_t i = 0; i < half.size(); ++i) {
            const std::size_t from = 2 * i - i % kBlockWords;
            half[i] = words_[from] | words_[from + kBlockWords];
            set_bits += static_cast<std::size_t>(std::popcount(half[i]));
        }
        if (set_bits > half.size() * kSetBitsMax) break;
        words_ = std::move(half);
    }
    return {reinterpret_cast<const char*>(words_.data()), words_.size() * sizeof(std::uint32_t)};
}

}  // namespace dlog::iceberg
