#include "merkle/frontier.h"

#include <doctest/doctest.h>

#include <vector>

#include "base/random.h"
#include "merkle/testing_tree.h"
#include "merkle/tiles.h"

namespace dlog::merkle {
namespace {

TEST_CASE("leaves one by one and many at once make the tree of RFC 9162 §2.1.1") {
    Random random(1);
    const std::vector<Hash> leaves = testing::random_leaves(700, random);
    for (const Hashing hashing : {Hashing::kBlake3, Hashing::kSha256}) {
        Frontier slow(hashing);
        Frontier quick(hashing);
        CHECK(quick.root() == empty_root(hashing));
        std::span<const Hash> rest = leaves;
        while (!rest.empty()) {
            const std::size_t count = std::min<std::size_t>(rest.size(), random.below(60));
            quick.append(rest.first(count));
            for (const Hash& leaf : rest.first(count)) slow.append({&leaf, 1});
            rest = rest.subspan(count);
            REQUIRE(quick == slow);
            const std::size_t size = leaves.size() - rest.size();
            REQUIRE(quick.head() ==
                    TreeHead{size, testing::naive_root(hashing, std::span(leaves).first(size))});
        }
    }
}

TEST_CASE("a frontier goes back: by its copy, and from the tree's nodes") {
    Random random(2);
    const std::vector<Hash> leaves = testing::random_leaves(300, random);
    const testing::LeafNodes nodes(Hashing::kBlake3, leaves);
    Frontier frontier(Hashing::kBlake3);
    std::vector<Frontier> earlier;
    for (const Hash& leaf : leaves) {
        earlier.push_back(frontier);
        frontier.append({&leaf, 1});
    }
    for (std::size_t size = 0; size < earlier.size(); size += 13) {
        const auto read = Frontier::at(Hashing::kBlake3, nodes, size);
        REQUIRE(read);
        CHECK(*read == earlier[size]);
        Frontier again = earlier[size];
        again.append(std::span(leaves).subspan(size));
        CHECK(again == frontier);
    }
    CHECK_FALSE(Frontier::at(Hashing::kBlake3, nodes, leaves.size() + 1));
}

TEST_CASE("the nodes that an append completes are the hashes of the upper tiles") {
    Random random(3);
    const std::vector<Hash> leaves = testing::random_leaves(70'000, random);
    Frontier frontier(Hashing::kBlake3);
    std::vector<NewNode> nodes;
    std::span<const Hash> rest = leaves;
    while (!rest.empty()) {
        const std::size_t count = std::min<std::size_t>(rest.size(), random.below(2'000));
        frontier.append(rest.first(count), &nodes);
        rest = rest.subspan(count);
    }
    REQUIRE(nodes.size() == 70'000 / 256 + 1);
    std::uint64_t next[] = {0, 0};
    for (const NewNode& node : nodes) {
        REQUIRE((node.id.level == 8 || node.id.level == 16));
        CHECK(node.id.index == next[node.id.level / 8 - 1]++);
        const std::size_t leaves_below = std::size_t{1} << node.id.level;
        if (node.id.index % 50 == 0) {
            CHECK(node.hash ==
                  testing::naive_root(
                      Hashing::kBlake3,
                      std::span(leaves).subspan(node.id.index << node.id.level, leaves_below)));
        }
    }
}

TEST_CASE("a frontier's bytes are read back, and no others") {
    Random random(4);
    Frontier frontier(Hashing::kSha256);
    frontier.append(testing::random_leaves(77, random));
    const std::vector<std::uint8_t> bytes = frontier.to_bytes();
    CHECK(bytes.size() == 9 + 4 * 32);
    const auto read = Frontier::of_bytes(bytes);
    REQUIRE(read);
    CHECK(*read == frontier);
    CHECK(Frontier::of_bytes(Frontier(Hashing::kBlake3).to_bytes()) == Frontier(Hashing::kBlake3));

    const auto reason = [&](std::size_t at, std::uint8_t byte, std::size_t size) {
        std::vector<std::uint8_t> changed = bytes;
        changed[at] = byte;
        changed.resize(size);
        const auto outcome = Frontier::of_bytes(changed);
        return outcome ? std::string() : outcome.error().reason;
    };
    CHECK(reason(0, 2, bytes.size()) == "the tree's edge has an unknown hash function, 2");
    CHECK(reason(8, 0x80, bytes.size()) == "no tree has 9223372036854775885 leaves");
    CHECK(reason(1, 76, bytes.size()) ==
          "the edge of a tree of 76 leaves does not have 128 bytes of hashes");
    CHECK(reason(1, 77, bytes.size() - 1).contains("does not have 127 bytes"));
    CHECK(reason(1, 77, 8) == "a tree's edge must have at least 9 bytes");
}

}  // namespace
}  // namespace dlog::merkle
