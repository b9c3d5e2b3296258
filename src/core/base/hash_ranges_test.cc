#include "base/hash_ranges.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "base/key_partition.h"
#include "base/random.h"

namespace dlog {
namespace {

using RangeNumbers = std::vector<std::int32_t>;

/// Completes a split or merge, with a barrier of 10 in each parent.
HashRanges replaced(const HashRanges& ranges, const RangeNumbers& parents) {
    std::vector<std::pair<std::int32_t, Offset>> barriers;
    for (const std::int32_t parent : parents) barriers.emplace_back(parent, Offset(10));
    return ranges.replacing(parents).value().sealed_at(barriers).value();
}

RangeNumbers writable_in(const HashRanges& ranges) {
    return {ranges.writable().begin(), ranges.writable().end()};
}

TEST_CASE("a split keeps producers on the parent until it is sealed") {
    const HashRanges two = HashRanges::even(2).value();
    CHECK(two.text() == "00000000-1fffffff,20000000-3fffffff");
    const HashRanges sealing = two.replacing(RangeNumbers{0}).value();
    CHECK(sealing.text() ==
          "00000000-1fffffff:sealing,20000000-3fffffff,00000000-0fffffff,10000000-1fffffff");
    CHECK(writable_in(sealing) == RangeNumbers{0, 1});
    CHECK(sealing.state_name(2) == "pending");
    CHECK(sealing.replacing(RangeNumbers{1}).error().contains("one change runs at a time"));
    const HashRanges sealed = replaced(two, {0});
    CHECK(writable_in(sealed) == RangeNumbers{2, 3, 1});
    CHECK(!sealed.is_changing());
    CHECK(sealed.replacing(RangeNumbers{0}).error() == "Partition 0 is already sealed.");
    CHECK(sealed.replacing(RangeNumbers{4}).error() == "Partition 4 does not exist.");
}

TEST_CASE("only adjacent ranges merge, and their parents are sealed together") {
    const HashRanges three = HashRanges::even(3).value();
    CHECK(three.replacing(RangeNumbers{0, 2}).error().contains("adjacent"));
    CHECK(three.replacing(RangeNumbers{1, 1}).error().contains("adjacent"));
    const HashRanges sealing = three.replacing(RangeNumbers{2, 1}).value();
    CHECK(!sealing.sealed_at(std::vector{std::pair(1, Offset(5))}).has_value());
    const HashRanges merged = replaced(three, {2, 1});
    CHECK(writable_in(merged) == RangeNumbers{0, 3});
    CHECK(merged.parents_of(3) == RangeNumbers{1, 2});
    CHECK(replaced(merged, {3}).parents_of(4) == RangeNumbers{3});
}

TEST_CASE("a reader is held by each ancestor that it has not read up to the barrier") {
    // 0 splits into 2 and 3, and then 3 and 1 merge into 4.
    const HashRanges ranges = replaced(replaced(HashRanges::even(2).value(), {0}), {3, 1});
    const auto held_at = [&](std::vector<std::int64_t> offsets) {
        return ranges.held([&](std::int32_t one) { return Offset(offsets.at(std::size_t(one))); });
    };
    CHECK(held_at({9, 10, 0, 10, 0}) == std::vector{false, false, true, true, true});
    CHECK(held_at({10, 9, 0, 10, 0}) == std::vector{false, false, false, false, true});
    CHECK(held_at({10, 11, 0, 10, 0}) == std::vector(5, false));
}

TEST_CASE("a layout with a gap, an overlap or another spelling is rejected") {
    for (const char* const text :
         {"", "00000000-3ffffffe", "00000000-40000000", "00000000-3FFFFFFF", "0-3fffffff",
          "00000000-3fffffff,", "00000000-3fffffff:5", "00000000-3fffffff,00000000-3fffffff",
          "00000000-3fffffff,00000000-3fffffff:5", "00000000-3fffffff:-1,00000000-3fffffff",
          "00000000-3fffffff:05,00000000-3fffffff", "00000000-1fffffff:sealing,00000000-3fffffff",
          "00000000-3fffffff:sealing,00000000-3fffffff:sealing,00000000-3fffffff"}) {
        CHECK_MESSAGE(!HashRanges::parse(text).has_value(), std::string(text));
    }
}

TEST_CASE("a promoted copy forgets its barriers, and orders the partitions that its layout lacks") {
    const HashRanges ranges = replaced(HashRanges::even(1).value(), {0});
    CHECK(ranges.promoted(3).value().at(0).barrier == kNoBarrier);
    CHECK(writable_in(ranges.promoted(3).value()) == RangeNumbers{1, 2});
    const HashRanges grown = ranges.promoted(5).value();
    CHECK(writable_in(grown) == RangeNumbers{4});
    CHECK(grown.parents_of(3) == RangeNumbers{1, 2});
    CHECK(ranges.promoted(kHashRangesMax).value().size() == kHashRangesMax);
    CHECK(ranges.promoted(1).value() == HashRanges::even(1).value());
}

TEST_CASE("through random changes, a key only moves to higher partitions, up to the limit") {
    Random random(1);
    HashRanges ranges = HashRanges::even(3).value();
    std::map<std::string, std::int32_t> places;
    while (ranges.size() + 2 <= kHashRangesMax) {
        const RangeNumbers open = writable_in(ranges);
        const std::size_t at = random.below(open.size());
        const bool merges = at + 1 < open.size() && random.below(2) == 0;
        const RangeNumbers parents =
            merges ? RangeNumbers{open[at], open[at + 1]} : RangeNumbers{open[at]};
        if (ranges.replacing(parents)) ranges = replaced(ranges, parents);
        const std::string key = std::to_string(random.below(50));
        const std::int32_t partition = ranges.route(as_bytes(key));
        const std::int32_t hash = partition_for_key(as_bytes(key), kHashSpace);
        REQUIRE(ranges.at(partition).contains(static_cast<std::uint32_t>(hash)));
        REQUIRE(std::exchange(places[key], partition) <= partition);
    }
    CHECK(HashRanges::parse(ranges.text()) == ranges);
    CHECK(ranges.replacing(RangeNumbers{ranges.size() - 1}).error().contains("at most 800"));
}

}  // namespace
}  // namespace dlog
