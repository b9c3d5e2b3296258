#include "proofs/cli/old_records.h"

#include <algorithm>
#include <bit>

namespace dlog::cli {

namespace {

/// Picks one of the remaining parts uniformly at random, and clears its bit.
unsigned take_part(std::uint8_t& parts_left, std::uint64_t chance) {
    static_assert(kOldParts == 8 * sizeof(parts_left));
    if (parts_left == 0) parts_left = UINT8_MAX;
    const auto count = static_cast<unsigned>(std::popcount(parts_left));
    std::uint8_t behind = parts_left;
    for (std::uint64_t skipped = chance % count; skipped > 0; --skipped) {
        behind = static_cast<std::uint8_t>(behind & (behind - 1));
    }
    const auto part = static_cast<unsigned>(std::countr_zero(behind));
    parts_left = static_cast<std::uint8_t>(parts_left & ~(1U << part));
    return part;
}

}  // namespace

std::vector<merkle::LeafRange> all_old_blocks(std::uint64_t old_size) {
    std::vector<merkle::LeafRange> blocks;
    for (std::uint64_t begin = 0; begin < old_size; begin += kBlockRecords) {
        blocks.push_back({.begin = begin, .end = std::min(begin + kBlockRecords, old_size)});
    }
    return blocks;
}

std::vector<merkle::LeafRange> choose_old_blocks(std::uint64_t old_size, std::uint8_t& parts_left,
                                                 std::uint64_t chance) {
    const unsigned part = take_part(parts_left, chance);
    std::vector<merkle::LeafRange> blocks = all_old_blocks(old_size);
    std::erase_if(blocks, [&](const merkle::LeafRange& block) {
        return block.begin / kBlockRecords % kOldParts != part && block.end != old_size;
    });
    return blocks;
}

}  // namespace dlog::cli
