// BBHash (Limasset, Rizk, Chikhi and Peterlongo, 2017) with γ = 1: each level has one bit per
// remaining key. A key without a collision sets its bit; colliding keys move to the next level.
#include "tablefiles/hashing/part.h"
#include "tablefiles/hashing/ranked_words.h"

namespace dlog::hashing {

namespace {

/// The maximum number of BBHash levels. One shard of the hash function typically needs about 14.
constexpr std::uint16_t kLevelsMax = 64;

std::uint64_t every_bit(std::uint64_t word) {
    return word;
}
using Levels = RankedWords<8, every_bit>;

std::size_t bit_of(std::uint64_t hash, std::size_t level, std::size_t word_count) {
    return scale(rehash(hash, level), word_count * 64);
}

/// Returns the bit array of one level, and removes the hashes that it placed from `left`.
std::vector<std::uint64_t> build_level(std::vector<std::uint64_t>& left, std::size_t level) {
    std::vector<std::uint64_t> hit((left.size() + 63) / 64);
    std::vector<std::uint64_t> shared(hit.size());
    for (const std::uint64_t hash : left) {
        const std::size_t bit = bit_of(hash, level, hit.size());
        const std::uint64_t mask = std::uint64_t{1} << (bit % 64);
        shared[bit / 64] |= hit[bit / 64] & mask;
        hit[bit / 64] |= mask;
    }
    std::size_t kept = 0;
    for (const std::uint64_t hash : left) {
        const std::size_t bit = bit_of(hash, level, hit.size());
        left[kept] = hash;
        kept += shared[bit / 64] >> (bit % 64) & 1;
    }
    left.resize(kept);
    for (std::size_t i = 0; i < hit.size(); ++i) hit[i] &= ~shared[i];
    return hit;
}

std::optional<PartBytes> build_bbhash(Hashes hashes) {
    std::vector<std::uint64_t> left(hashes.begin(), hashes.end());
    std::vector<std::uint64_t> words;
    PartBytes bytes(sizeof(std::uint16_t));
    std::uint16_t level = 0;
    for (; !left.empty(); ++level) {
        if (level == kLevelsMax) return std::nullopt;
        const std::vector<std::uint64_t> own = build_level(left, level);
        append_number(bytes, static_cast<std::uint16_t>(own.size()));
        words.insert(words.end(), own.begin(), own.end());
    }
    store_little_endian(bytes.data(), level);
    Levels::append(bytes, words);
    return bytes;
}

std::uint32_t find_in_bbhash(Part part, std::uint64_t hash) {
    const std::size_t level_count = part.load<std::uint16_t>(0);
    const Levels levels(part, sizeof(std::uint16_t) * (1 + level_count));
    std::size_t first_word = 0;
    for (std::size_t level = 0; level < level_count && level < kLevelsMax; ++level) {
        const std::size_t word_count =
            part.load<std::uint16_t>(sizeof(std::uint16_t) * (1 + level));
        const std::size_t bit = first_word * 64 + bit_of(hash, level, word_count);
        if ((levels.word(bit / 64) >> (bit % 64) & 1) != 0) return levels.rank(bit);
        first_word += word_count;
    }
    return 0;
}

}  // namespace

const Algorithm kBbHashAlgorithm{"bbhash", build_bbhash, look_up<find_in_bbhash>};

}  // namespace dlog::hashing
