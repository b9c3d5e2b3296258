#include "merkle/tree.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "base/random.h"
#include "merkle/testing_tree.h"

namespace dlog::merkle {
namespace {

using testing::LeafNodes;

TEST_CASE("proofs are those of RFC 9162 §2.1.3 and §2.1.4, and verify") {
    Random random(1);
    const std::vector<Hash> all = testing::random_leaves(70, random);
    for (const Hashing hashing : {Hashing::kBlake3, Hashing::kSha256}) {
        for (std::size_t size = 1; size <= all.size(); ++size) {
            const std::span<const Hash> leaves = std::span(all).first(size);
            const LeafNodes nodes(hashing, leaves);
            const TreeHead tree{size, testing::naive_root(hashing, leaves)};
            REQUIRE(root_of(hashing, nodes, {0, size}) == tree.root);
            for (std::size_t index = 0; index < size; ++index) {
                const auto proof = make_proof(hashing, nodes, {index, index + 1}, size);
                REQUIRE(proof == testing::naive_path(hashing, index, leaves));
                REQUIRE(verify_inclusion(hashing, index, all[index], tree, *proof));
            }
            for (std::size_t old_size = 1; old_size <= size; ++old_size) {
                const auto proof = make_proof(hashing, nodes, {0, old_size}, size);
                REQUIRE(proof == testing::naive_proof(hashing, old_size, leaves));
                const TreeHead older{old_size,
                                     testing::naive_root(hashing, leaves.first(old_size))};
                REQUIRE(verify_consistency(hashing, older, tree, *proof));
            }
        }
    }
}

TEST_CASE("any subtree is proven, from the nodes that were announced") {
    Random random(2);
    const std::vector<Hash> leaves = testing::random_leaves(45, random);
    const LeafNodes nodes(Hashing::kBlake3, leaves);
    const TreeHead tree{leaves.size(), testing::naive_root(Hashing::kBlake3, leaves)};
    /// Fails the test if a proof looks up a node that `nodes_of_proof` did not list.
    struct Announced : NodeSource {
        Announced(const LeafNodes& from, std::vector<NodeId> those)
            : all(from), allowed(std::move(those)) {}
        [[nodiscard]] std::optional<Hash> find(NodeId node) const override {
            if (std::ranges::find(allowed, node) == allowed.end()) return std::nullopt;
            return all.find(node);
        }
        const LeafNodes& all;
        std::vector<NodeId> allowed;
    };
    int count = 0;
    for (std::uint64_t begin = 0; begin < leaves.size(); ++begin) {
        for (std::uint64_t end = begin + 1; end <= leaves.size(); ++end) {
            const LeafRange part{begin, end};
            if (!is_subtree(part)) continue;
            ++count;
            const Announced announced(nodes, nodes_of_proof(part, leaves.size()));
            const auto proof = make_proof(Hashing::kBlake3, announced, part, leaves.size());
            REQUIRE(proof);
            const Hash root = testing::naive_root(Hashing::kBlake3,
                                                  std::span(leaves).subspan(begin, end - begin));
            CHECK(verify_part(Hashing::kBlake3, part, root, tree, *proof));
        }
    }
    CHECK(count > 100);
}

TEST_CASE("a proof with one bit, hash or number changed is refused") {
    Random random(3);
    const std::vector<Hash> leaves = testing::random_leaves(100, random);
    constexpr Hashing kHashing = Hashing::kBlake3;
    const LeafNodes nodes(kHashing, leaves);
    const TreeHead tree{leaves.size(), testing::naive_root(kHashing, leaves)};
    for (int round = 0; round < 500; ++round) {
        const std::uint64_t old_size = 1 + random.below(99);
        const bool is_inclusion = random.chance(1, 2);
        const LeafRange part =
            is_inclusion ? LeafRange{old_size, old_size + 1} : LeafRange{0, old_size};
        const Hash root = testing::naive_root(
            kHashing, std::span(leaves).subspan(part.begin, part.end - part.begin));
        const auto proof = make_proof(kHashing, nodes, part, tree.size);
        REQUIRE(proof);
        REQUIRE(verify_part(kHashing, part, root, tree, *proof));

        std::vector<Hash> changed = *proof;
        changed[random.below(changed.size())][random.below(32)] ^= 1U << random.below(8);
        CHECK_FALSE(verify_part(kHashing, part, root, tree, changed));
        changed = *proof;
        changed.push_back(root);
        CHECK_FALSE(verify_part(kHashing, part, root, tree, changed));
        changed = *proof;
        changed.pop_back();
        CHECK_FALSE(verify_part(kHashing, part, root, tree, changed));
        changed = *proof;
        std::ranges::reverse(changed);
        CHECK((changed == *proof || !verify_part(kHashing, part, root, tree, changed)));
        if (is_inclusion) {
            const std::uint64_t other = (part.begin + 1 + random.below(99)) % 100;
            CHECK_FALSE(verify_inclusion(kHashing, other, root, tree, *proof));
        }
        // The proof is wrong in the other tree.
        CHECK_FALSE(verify_part(Hashing::kSha256, part, root, tree, *proof));
    }
}

TEST_CASE("a leaf that has been exchanged or a history that was rewritten has no proof") {
    Random random(4);
    constexpr Hashing kHashing = Hashing::kBlake3;
    std::vector<Hash> leaves = testing::random_leaves(50, random);
    const TreeHead older{30, testing::naive_root(kHashing, std::span(leaves).first(30))};
    std::swap(leaves[7], leaves[8]);
    // The new tree is consistent in itself.
    const LeafNodes nodes(kHashing, leaves);
    const TreeHead newer{50, testing::naive_root(kHashing, leaves)};
    const auto proof = make_proof(kHashing, nodes, {0, 30}, 50);
    REQUIRE(proof);
    const auto outcome = verify_consistency(kHashing, older, newer, *proof);
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error().fault == Fault::kForged);
    CHECK(outcome.error().reason == "the proof does not lead to the older root");
}

TEST_CASE("impossible sizes are refused, not computed") {
    const Hash hash{};
    const std::vector<Hash> proof(64, hash);
    const auto reason = [&](std::uint64_t index, std::uint64_t size) {
        const auto outcome = verify_inclusion(Hashing::kBlake3, index, hash, {size, hash}, proof);
        return outcome ? std::string() : outcome.error().reason;
    };
    CHECK(reason(5, 5) == "leaf 5 is not in a tree of 5");
    CHECK(reason(5, std::uint64_t{1} << 63) == "no tree has 9223372036854775808 leaves");
    CHECK(reason(5, UINT64_MAX) == "no tree has 18446744073709551615 leaves");
    CHECK(reason(0, kLeavesMax) == "the proof has 64 hashes instead of 63");
    CHECK_FALSE(verify_part(Hashing::kBlake3, {UINT64_MAX, UINT64_MAX}, hash, {7, hash}, {}));
    CHECK_FALSE(verify_part(Hashing::kBlake3, {3, 2}, hash, {7, hash}, {}));
    CHECK_FALSE(verify_consistency(Hashing::kBlake3, {9, hash}, {7, hash}, proof));
    CHECK_FALSE(verify_consistency(Hashing::kBlake3, {0, hash}, {7, hash}, {}));
}

TEST_CASE("a node that is missing is named") {
    Random random(5);
    const std::vector<Hash> leaves = testing::random_leaves(5, random);
    const LeafNodes nodes(Hashing::kBlake3, std::span(leaves).first(4));
    const auto proof = make_proof(Hashing::kBlake3, nodes, {1, 2}, 5);
    REQUIRE_FALSE(proof);
    CHECK(proof.error().reason == "the hash of node 4 on level 0 of the tree is missing");
}

}  // namespace
}  // namespace dlog::merkle
