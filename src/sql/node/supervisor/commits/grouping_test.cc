#include "supervisor/commits/grouping.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace dlog::supervisor {
namespace {

using GroupMembers = std::vector<std::size_t>;

Footprint commit_to(const std::vector<std::int32_t>& partitions, std::vector<std::uint64_t> keys,
                    std::size_t bytes = 100, std::size_t bytes_max = 1000) {
    Footprint commit;
    for (const std::int32_t partition : partitions) {
        commit.partitions[{.topic = {}, .partition = partition}] = {bytes, bytes_max};
    }
    commit.keys = std::move(keys);
    return commit;
}

GroupMembers group_among(const std::vector<Footprint>& waiting,
                         const std::vector<Footprint>& running = {}, Duration age = {}) {
    const auto pointers = [](const std::vector<Footprint>& commits) {
        std::vector<const Footprint*> all;
        for (const Footprint& commit : commits) all.push_back(&commit);
        return all;
    };
    return next_group(pointers(waiting), pointers(running), Instant{} + age);
}

TEST_CASE("waiting commits form one group") {
    CHECK(group_among({}).empty());
    CHECK(group_among({commit_to({0, 1}, {1}), commit_to({1, 2}, {2}), commit_to({3, 4}, {})}) ==
          GroupMembers{0, 1, 2});
}

TEST_CASE("a commit waits only for running commits that share a partition with it") {
    const std::vector<Footprint> running = {commit_to({0, 1}, {1})};
    CHECK(group_among({commit_to({1, 2}, {2})}, running).empty());
    CHECK(group_among({commit_to({1, 2}, {2}), commit_to({2, 3}, {3})}, running) ==
          GroupMembers{1});
}

TEST_CASE("a stalled group delays no commit, and a stream of groups starves none") {
    Footprint recent = commit_to({0, 1}, {1});
    recent.since = Instant{} + kGroupWaitMax;
    const Footprint old = commit_to({0, 1}, {2});
    CHECK(group_among({recent}, {recent}, kGroupWaitMax).empty());
    CHECK(group_among({recent}, {old}, kGroupWaitMax) == GroupMembers{0});
    CHECK(group_among({old}, {recent}, kGroupWaitMax) == GroupMembers{0});
}

TEST_CASE("the commits of different users neither share a group nor wait for each other") {
    const Footprint own = commit_to({0, 1}, {});
    Footprint other = own;
    other.user = "User:bob";
    CHECK(group_among({own, other, own}) == GroupMembers{0, 2});
    CHECK(group_among({own, other}, {own}) == GroupMembers{1});
}

TEST_CASE("two commits with the same key are never in one group") {
    CHECK(group_among({commit_to({0, 1}, {1, 2}), commit_to({0, 1}, {3, 2}),
                       commit_to({0, 1}, {3})}) == GroupMembers{0, 2});
}

TEST_CASE("a group fits into one batch per partition") {
    CHECK(group_among({commit_to({0, 1}, {}, 600), commit_to({1, 2}, {}, 600),
                       commit_to({1, 2}, {}, 400)}) == GroupMembers{0, 2});
    const Footprint half = commit_to({0, 1}, {}, kGroupBytesMax / 4, kGroupBytesMax);
    CHECK(group_among({half, half, half}) == GroupMembers{0, 1});
}

TEST_CASE("a commit that exceeds a limit by itself runs alone") {
    const Footprint large = commit_to({0, 1}, {}, 2000);
    CHECK(group_among({large, commit_to({2, 3}, {})}) == GroupMembers{0});
    CHECK(group_among({commit_to({2, 3}, {}), large}) == GroupMembers{0});
}

}  // namespace
}  // namespace dlog::supervisor
