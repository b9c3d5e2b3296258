#include "tablefiles/hashing/perfect_hash.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"

namespace dlog::hashing {
namespace {

std::vector<std::uint64_t> random_hashes(std::size_t count, std::uint64_t seed) {
    Random random(seed);
    std::vector<std::uint64_t> hashes(count);
    for (std::uint64_t& hash : hashes) hash = random.next();
    std::ranges::sort(hashes);
    return hashes;
}

PerfectHash view_of(ByteView bytes, Builder builder, std::size_t count) {
    const auto function = PerfectHash::view(bytes, builder, static_cast<std::uint32_t>(count));
    REQUIRE(function);
    return *function;
}

bool numbers_each_once(const PerfectHash& function, const std::vector<std::uint64_t>& hashes) {
    std::vector<bool> is_taken(hashes.size());
    for (const std::uint64_t hash : hashes) is_taken.at(function.index_of(hash)) = true;
    return std::ranges::count(is_taken, false) == 0;
}

TEST_CASE("keys are hashed by SipHash-1-3") {
    // From Python 3.11, whose hash() of bytes is this function, with PYTHONHASHSEED=0.
    CHECK(hash_key("a", {}) == 0x407448d2b89b1813);
    CHECK(hash_key("abc", {}) == 0xc03bc3a0042630f2);
    CHECK(hash_key("user-42", {}) == 0x36d7c057cbcbb4a2);
    CHECK(hash_key("a key of more than two words", {}) == 0x092b9b99deca802d);
    CHECK(hash_key("a", {.low = 1}) != hash_key("a", {}));
    CHECK(hash_key("a", {.high = 1}) != hash_key("a", {}));
}

TEST_CASE("a builder is found by its name") {
    for (const Builder builder : kBuilders) CHECK(builder_named(name_of(builder)) == builder);
    CHECK_FALSE(builder_named("cuckoo"));
}

TEST_CASE("every builder numbers few keys without a gap") {
    for (const Builder builder : kBuilders) {
        for (std::size_t count = 0; count < 300; count += 1 + count / 12) {
            INFO(name_of(builder), " with ", count);
            const auto hashes = random_hashes(count, count);
            const auto bytes = build_function(hashes, builder, one_by_one);
            REQUIRE(bytes);
            CHECK(numbers_each_once(view_of(*bytes, builder, count), hashes));
        }
    }
}

TEST_CASE("every builder numbers the keys of several parts, in its bits, with the same bytes") {
    struct Expected {
        Builder builder;
        double bits_max;
        /// A hash of the whole output. If it changes, check that old files are still readable.
        std::uint64_t hash;
    };
    const auto backwards = [](std::size_t count, const auto& work) {
        while (count > 0) work(--count);
    };
    const auto hashes = random_hashes(20'000, 1);
    for (const Expected& expected : {Expected{Builder::kPtHash, 2.5, 0xebb5fc9af2b7409d},
                                     Expected{Builder::kBbHash, 2.9, 0xa049c6069cb88ba0},
                                     Expected{Builder::kRecSplit, 2.0, 0xc6926d19c9450d6f},
                                     Expected{Builder::kChd, 2.3, 0x13e97160a225dafa},
                                     Expected{Builder::kBdz, 2.7, 0xcf3684d59592ba79}}) {
        INFO(name_of(expected.builder));
        const auto bytes = build_function(hashes, expected.builder, backwards);
        REQUIRE(bytes);
        CHECK(numbers_each_once(view_of(*bytes, expected.builder, hashes.size()), hashes));
        CHECK(8.0 * bytes->size() / hashes.size() < expected.bits_max);
        CHECK(hash_key(as_text(*bytes), {}) == expected.hash);
    }
}

TEST_CASE("hashes that crowd into one part are refused") {
    std::vector<std::uint64_t> hashes = random_hashes(40'000, 2);
    for (std::uint64_t& hash : hashes) hash /= 8;
    CHECK_FALSE(build_function(hashes, Builder::kPtHash, one_by_one));
}

TEST_CASE("a function with changed bytes is refused, or returns numbers of its keys") {
    const auto hashes = random_hashes(500, 3);
    Random random(4);
    for (const Builder builder : kBuilders) {
        std::vector<std::uint8_t> bytes = build_function(hashes, builder, one_by_one).value();
        CHECK_FALSE(PerfectHash::view(ByteView(bytes).first(bytes.size() - 1), builder, 500));
        CHECK_FALSE(PerfectHash::view(bytes, builder, 501));
        std::uint32_t greatest = 0;
        for (std::size_t at = bytes.size(); at-- > 0;) {
            bytes[at] = static_cast<std::uint8_t>(random.next());
            const auto function = PerfectHash::view(bytes, builder, 500);
            for (int i = 0; function && i < 50; ++i) {
                greatest = std::max(greatest, function->index_of(random.next()));
            }
        }
        CHECK(greatest == 499);
    }
}

}  // namespace
}  // namespace dlog::hashing
