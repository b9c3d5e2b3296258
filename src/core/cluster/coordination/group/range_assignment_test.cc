#include "coordination/group/range_assignment.h"

#include <doctest/doctest.h>

#include <set>
#include <vector>

#include "coordination/group/classic_client.h"

namespace dlog::coordination::test {
namespace {

using RangeShares = std::vector<std::vector<std::int32_t>>;

/// Two members that read "orders", of which each may use either protocol.
struct RangeGroup {
    enum class Kind : std::uint8_t { kEager, kCooperative, kConsumer, kMixed };

    explicit RangeGroup(Kind kind) {
        set_layout("00000000-3fffffff");
        classic.resize(kind == Kind::kConsumer ? 0
                       : kind == Kind::kMixed  ? 1
                                               : 2,
                       {.is_cooperative = kind == Kind::kCooperative});
        while (classic.size() + consumers.size() < 2)
            consumers.push_back({.id = std::to_string(consumers.size())});
    }
    void set_layout(std::string_view text) {
        ranges = share_hash_ranges(text);
        world.topics.topics[0].ranges = ranges.get();
        world.topics.topics[0].partition_count = ranges->size();
        ++world.topics.changes;
    }
    /// Lets the group settle, and returns the members' partitions. No two ever share one.
    std::set<std::vector<std::int32_t>> settle() {
        RangeShares shares;
        for (int round = 0; round < 40; ++round) {
            std::vector<Holding> all;
            for (Consumer& one : consumers) one.beat(world);
            for (ClassicClient& one : classic) one.act(world);
            for (const Consumer& one : consumers) all.push_back(one.holding);
            for (const ClassicClient& one : classic) all.push_back(one.holding);
            shares.assign(2, {});
            for (std::size_t i = 0; i < 2; ++i) {
                for (const auto& one : all[i]) {
                    REQUIRE(!all[1 - i].contains(one));
                    shares[i].push_back(one.second);
                }
            }
            world.advance(milliseconds(500));
        }
        return {shares.begin(), shares.end()};
    }
    void commit(std::int32_t partition, std::int64_t offset) {
        const bool is_classic = consumers.empty();
        REQUIRE(
            world.commit(World::request_of(is_classic ? classic[0].id : consumers[0].id,
                                           is_classic ? classic[0].generation : consumers[0].epoch,
                                           offset, "orders", partition),
                         9) == ErrorCode::kNone);
    }

    World world;
    HashRangesPtr ranges;
    std::vector<ClassicClient> classic;
    std::vector<Consumer> consumers;
};

TEST_CASE("a group gets the children of a split or merge once it has committed their parents") {
    using enum RangeGroup::Kind;
    using Shares = std::set<std::vector<std::int32_t>>;
    for (const auto kind : {kEager, kCooperative, kConsumer, kMixed}) {
        CAPTURE(static_cast<int>(kind));
        RangeGroup group(kind);
        const Shares parent{{}, {0}};
        CHECK(group.settle() == parent);
        group.commit(0, 9);
        group.set_layout("00000000-3fffffff:sealing,00000000-1fffffff,20000000-3fffffff");
        CHECK(group.settle() == parent);
        group.set_layout("00000000-3fffffff:10,00000000-1fffffff,20000000-3fffffff");
        CHECK(group.settle() == parent);
        group.commit(0, 10);
        group.world.restart();
        CHECK(group.settle() == Shares{{1}, {2}});
        // Partition 1 is empty, so the group never commits it.
        group.set_layout(
            "00000000-3fffffff:10,00000000-1fffffff:0,20000000-3fffffff:4,00000000-3fffffff");
        CHECK(group.settle() == Shares{{}, {2}});
        group.commit(2, 5);
        CHECK(group.settle() == Shares{{}, {3}});
    }
}

TEST_CASE("partitions with ranges are spread evenly, and move only after their revocation") {
    const std::vector<std::int32_t> partitions{3, 5, 8, 9, 12};
    const RangeShares owned{{0, 3, 5, 8, 9}, {}, {12}};
    CHECK(spread_hash_ranges(partitions, owned, false) == RangeShares{{3, 5}, {8, 9}, {12}});
    CHECK(spread_hash_ranges(partitions, owned, true) == RangeShares{{3, 5}, {}, {12}});
    CHECK(spread_hash_ranges(partitions, RangeShares{{3, 5}, {3}}, true) ==
          RangeShares{{5, 8, 12}, {9}});
}

}  // namespace
}  // namespace dlog::coordination::test
