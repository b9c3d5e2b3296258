// RecSplit (Esposito, Graf and Vigna, 2020) with leaves of 8 keys: each bucket is a tree. A node
// stores the first seed that splits its keys into children of given sizes, as a Golomb-Rice code.
#include <algorithm>
#include <array>
#include <bit>

#include "base/assert.h"
#include "tablefiles/hashing/buckets.h"
#include "tablefiles/hashing/part.h"

namespace dlog::hashing {

namespace {

constexpr std::uint32_t kBucketKeys = 128;
/// The maximum keys per bucket: eleven standard deviations above the average.
constexpr std::uint32_t kBucketKeysMax = 255;
/// A bucket's directory entry: the number of preceding keys, and the bit position of its codes.
constexpr std::size_t kEntryBytes = 2 * sizeof(std::uint16_t);
constexpr std::uint32_t kDepthEnd = 4;

/// The shape of the node and subtree for a given key count.
struct Shape {
    std::uint32_t child_keys = 1;  ///< per child; the last child has the remainder
    std::uint32_t reciprocal = 0;  ///< 2^16 / child_keys, rounded up
    std::uint32_t rice_bits = 0;
    std::uint32_t tree_rice_bits = 0;
    std::uint32_t tree_nodes = 0;
};

constexpr double power(double base, std::uint32_t exponent) {
    double result = 1;
    for (; exponent > 0; exponent /= 2) {
        if (exponent % 2 == 1) result *= base;
        base *= base;
    }
    return result;
}

/// The optimal Rice parameter for a geometric distribution (§5.2 of the paper).
constexpr std::uint32_t rice_bits_for(double chance) {
    constexpr double kInverseGolden = 0.6180339887498949;
    std::uint32_t bits = 0;
    while (power(1 - chance, 1U << bits) > kInverseGolden) ++bits;
    return bits;
}

/// Uses only the four basic arithmetic operations, which round identically on every platform.
constexpr std::array<Shape, kBucketKeysMax + 1> make_shapes() {
    // k! / k^k: the chance that k keys get distinct slots.
    std::array<double, kBucketKeysMax + 1> distinct{1, 1};
    std::array<Shape, kBucketKeysMax + 1> shapes{};
    for (std::uint32_t keys = 2; keys <= kBucketKeysMax; ++keys) {
        distinct[keys] = distinct[keys - 1] * power((keys - 1.0) / keys, keys - 1);
        Shape& shape = shapes[keys];
        shape.child_keys = keys > 96 ? 96 : keys > 32 ? 32 : keys > 8 ? 8 : 1;
        shape.reciprocal = (UINT16_MAX + shape.child_keys) / shape.child_keys;
        const std::uint32_t full = keys / shape.child_keys;
        const std::uint32_t rest = keys % shape.child_keys;
        shape.rice_bits = rice_bits_for(distinct[keys] / distinct[rest] /
                                        power(distinct[shape.child_keys], full));
        const Shape& child = shapes[shape.child_keys];
        shape.tree_rice_bits =
            shape.rice_bits + full * child.tree_rice_bits + shapes[rest].tree_rice_bits;
        shape.tree_nodes = 1 + full * child.tree_nodes + shapes[rest].tree_nodes;
    }
    return shapes;
}
constexpr auto kShapes = make_shapes();

std::uint32_t recsplit_bucket_count(std::uint32_t key_count) {
    return (key_count + kBucketKeys - 1) / kBucketKeys;
}

struct Split {
    std::uint32_t keys = 0;
    std::uint32_t depth = 0;
    std::uint64_t seed = 0;

    [[nodiscard]] std::uint32_t child_of(std::uint64_t hash) const {
        const std::uint64_t place = scale(rehash(hash, seed * kDepthEnd + depth), keys);
        return static_cast<std::uint32_t>(place * kShapes[keys].reciprocal >> 16);
    }
};

Split find_split(Hashes hashes, std::uint32_t depth) {
    Split split{.keys = static_cast<std::uint32_t>(hashes.size()), .depth = depth};
    // The required key count of each child node, packed as one byte per child.
    std::uint64_t wanted = 0;
    for (std::uint32_t place = 0; place < split.keys; ++place) {
        wanted += std::uint64_t{1} << (8 * (place / kShapes[split.keys].child_keys));
    }
    for (;; ++split.seed) {
        std::uint64_t counts = 0;
        for (const std::uint64_t hash : hashes) {
            counts += std::uint64_t{1} << (8 * split.child_of(hash));
        }
        if (counts == wanted) return split;
    }
}

/// Appends the seeds in preorder: their low bits to `bits` and their high bits to `high`.
void split_tree(std::span<std::uint64_t> hashes, std::uint32_t depth, BitWriter& bits,
                std::vector<std::uint64_t>& high) {
    if (hashes.size() <= 1) return;
    DLOG_ASSERT(hashes.size() <= kBucketKeysMax && depth < kDepthEnd, hashes.size(), depth);
    const Shape& shape = kShapes[hashes.size()];
    const Split split = find_split(hashes, depth);
    bits.append(split.seed, shape.rice_bits);
    high.push_back(split.seed >> shape.rice_bits);
    if (shape.child_keys == 1) return;
    std::ranges::sort(hashes, {}, [&](std::uint64_t hash) { return split.child_of(hash); });
    for (std::size_t first = 0; first < hashes.size(); first += shape.child_keys) {
        const std::size_t count = std::min<std::size_t>(shape.child_keys, hashes.size() - first);
        split_tree(hashes.subspan(first, count), depth + 1, bits, high);
    }
}

/// The position of a word's `count`-th set bit, counting from 1.
unsigned select_bit(std::uint64_t word, unsigned count) {
    unsigned place = 0;
    for (unsigned width = 32; width > 0; width /= 2) {
        const auto low =
            static_cast<unsigned>(std::popcount(word >> place & ((std::uint64_t{1} << width) - 1)));
        const bool is_higher = low < count;
        count -= is_higher ? low : 0;
        place += is_higher ? width : 0;
    }
    return place;
}

/// The position after the next `count` set bits starting at `bit`, or the end of the part.
std::size_t skip_ones(Part part, std::size_t bit, std::uint32_t count) {
    constexpr unsigned kWindow = 56;
    for (; count > 0 && bit / 8 < part.size; bit += kWindow) {
        const std::uint64_t window = part.bits(bit, kWindow);
        const auto ones = static_cast<std::uint32_t>(std::popcount(window));
        if (ones < count) {
            count -= ones;
            continue;
        }
        return bit + 1 + (count == 1 ? std::countr_zero(window) : select_bit(window, count));
    }
    return bit;
}

std::optional<PartBytes> build_recsplit(Hashes hashes) {
    const Buckets buckets(hashes, recsplit_bucket_count(static_cast<std::uint32_t>(hashes.size())),
                          uniform_bucket_of);
    PartBytes bytes;
    BitWriter bits;
    std::size_t keys_before = 0;
    for (std::uint32_t bucket = 0; bucket < buckets.count(); ++bucket) {
        std::vector<std::uint64_t> own(buckets[bucket].begin(), buckets[bucket].end());
        if (own.size() > kBucketKeysMax || bits.size() > UINT16_MAX) return std::nullopt;
        append_number(bytes, static_cast<std::uint16_t>(keys_before));
        append_number(bytes, static_cast<std::uint16_t>(bits.size()));
        keys_before += own.size();
        std::vector<std::uint64_t> high;
        split_tree(own, 0, bits, high);
        for (const std::uint64_t zeros : high) {
            for (std::uint64_t i = 0; i <= zeros; ++i) bits.append(i == zeros ? 1 : 0, 1);
        }
    }
    append_number(bytes, static_cast<std::uint16_t>(keys_before));
    bits.append_to(bytes);
    return bytes;
}

std::uint32_t find_in_recsplit(Part part, std::uint64_t hash) {
    const std::uint32_t count = recsplit_bucket_count(part.key_count);
    const std::size_t entry = uniform_bucket_of(hash, count) * kEntryBytes;
    std::uint32_t number = part.load<std::uint16_t>(entry);
    Split split{.keys = part.load<std::uint16_t>(entry + kEntryBytes) - number};
    if (split.keys > kBucketKeysMax) return 0;

    std::size_t low_at = 8 * (count * kEntryBytes + sizeof(std::uint16_t)) +
                         part.load<std::uint16_t>(entry + sizeof(std::uint16_t));
    std::size_t high_at = low_at + kShapes[split.keys].tree_rice_bits;
    for (; split.keys > 1; ++split.depth) {
        const Shape& shape = kShapes[split.keys];
        const std::size_t high_end = skip_ones(part, high_at, 1);
        split.seed =
            (high_end - high_at - 1) << shape.rice_bits | part.bits(low_at, shape.rice_bits);
        const std::uint32_t child = split.child_of(hash);
        const Shape& skipped = kShapes[shape.child_keys];
        low_at += shape.rice_bits + child * skipped.tree_rice_bits;
        high_at = skip_ones(part, high_end, child * skipped.tree_nodes);
        number += child * shape.child_keys;
        split.keys = std::min(shape.child_keys, split.keys - child * shape.child_keys);
    }
    return number;
}

}  // namespace

const Algorithm kRecSplitAlgorithm{"recsplit", build_recsplit, look_up<find_in_recsplit>};

}  // namespace dlog::hashing
