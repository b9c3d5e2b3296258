#include "proofs/cli/old_records.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <vector>

#include "base/random.h"

namespace dlog::cli {
namespace {

TEST_CASE("any 15 visits in a row read every old record again, and each the newest") {
    constexpr std::uint64_t kSize = 30 * kBlockRecords + 17;
    constexpr std::size_t kRow = 2 * kOldParts - 1;
    Random random(1);
    std::uint8_t parts_left = 0;
    std::vector<std::vector<merkle::LeafRange>> visits;
    for (int visit = 0; visit < 100; ++visit) {
        visits.push_back(choose_old_blocks(kSize, parts_left, random.next()));
        const merkle::LeafRange newest{.begin = 30 * kBlockRecords, .end = kSize};
        CHECK(visits.back().back() == newest);
        // One eighth of the blocks, plus the newest block.
        CHECK(visits.back().size() <= 5);
        if (visits.size() < kRow) continue;
        std::set<merkle::LeafRange> read;
        for (std::size_t i = visits.size() - kRow; i < visits.size(); ++i) {
            read.insert(visits[i].begin(), visits[i].end());
        }
        CHECK(std::ranges::equal(read, all_old_blocks(kSize)));
    }
}

TEST_CASE("nobody knows which old records the next visit reads") {
    std::set<std::uint64_t> first_blocks;
    for (std::uint64_t chance = 0; chance < kOldParts; ++chance) {
        std::uint8_t parts_left = 0;
        const auto blocks = choose_old_blocks(100 * kBlockRecords, parts_left, chance);
        first_blocks.insert(blocks.front().begin / kBlockRecords);
    }
    CHECK(first_blocks.size() == kOldParts);
}

TEST_CASE("a short log is read as a whole, and an empty one not at all") {
    std::uint8_t parts_left = 0;
    CHECK(choose_old_blocks(0, parts_left, 3).empty());
    const std::vector<merkle::LeafRange> all{{.begin = 0, .end = 1000}};
    CHECK(choose_old_blocks(1000, parts_left, 3) == all);
    CHECK(all_old_blocks(1000) == all);
}

}  // namespace
}  // namespace dlog::cli
