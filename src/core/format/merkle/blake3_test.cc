#include "merkle/blake3.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "base/random.h"
#include "merkle/hashing.h"
#include "merkle/testing_tree.h"

namespace dlog::merkle {
namespace {

std::vector<std::uint8_t> random_bytes(std::size_t count, Random& random) {
    std::vector<std::uint8_t> bytes(count);
    for (std::uint8_t& byte : bytes) byte = static_cast<std::uint8_t>(random.next());
    return bytes;
}

TEST_CASE("many inputs side by side have the hashes that they have alone") {
    Random random(1);
    const Hash key = testing::random_hash(random);
    for (std::size_t blocks = 1; blocks <= kBlocksMax; ++blocks) {
        // Covers counts above any processor's SIMD width, with remainders.
        for (const std::size_t count : {1U, 2U, 3U, 7U, 8U, 9U, 16U, 31U, 40U}) {
            const std::size_t size = blocks * kBlockBytes;
            const std::vector<std::uint8_t> inputs = random_bytes(count * size, random);
            std::vector<Hash> plain(count);
            std::vector<Hash> keyed(count);
            blake3_many(inputs, blocks, nullptr, plain);
            blake3_many(inputs, blocks, &key, keyed);
            for (std::size_t i = 0; i < count; ++i) {
                const ByteView input = ByteView(inputs).subspan(i * size, size);
                REQUIRE(plain[i] == blake3(input));
                REQUIRE(keyed[i] == blake3_keyed(key, input));
            }
        }
    }
}

TEST_CASE("bytes in pieces have the hash that they have in one") {
    Random random(2);
    const std::vector<std::uint8_t> bytes = random_bytes(10'000, random);
    Blake3 hasher;
    ByteView rest = bytes;
    while (!rest.empty()) {
        const std::size_t size = std::min<std::size_t>(rest.size(), random.below(3'000));
        hasher.update(rest.first(size));
        rest = rest.subspan(size);
    }
    CHECK(hasher.finish() == blake3(bytes));
    hasher.update(as_bytes("more"));
    CHECK(hasher.finish() != blake3(bytes));
}

TEST_CASE("a node is the keyed hash of its children, a leaf is none") {
    Random random(3);
    const std::vector<Hash> pair = testing::random_leaves(2, random);
    const ByteView children(pair[0].data(), 64);
    Hash key;
    std::ranges::copy(std::string_view("dlog merkle tree node, version 1"), key.begin());
    CHECK(hash_node(Hashing::kBlake3, pair[0], pair[1]) == blake3_keyed(key, children));
    CHECK(hash_node(Hashing::kBlake3, pair[0], pair[1]) != blake3(children));
    CHECK(hash_node(Hashing::kBlake3, pair[0], pair[1]) !=
          hash_node(Hashing::kBlake3, pair[1], pair[0]));
}

}  // namespace
}  // namespace dlog::merkle
