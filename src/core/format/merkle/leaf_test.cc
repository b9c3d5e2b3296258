#include "merkle/leaf.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/testing_hex.h"
#include "merkle/lines.h"

namespace dlog::merkle {
namespace {

TEST_CASE("a record's encoding is the one of docs/formats/record-leaf.md") {
    const HeaderFields headers[] = {{as_bytes("h"), as_bytes("1")}, {as_bytes("i"), std::nullopt}};
    const RecordFields record{.offset = Offset(1042),
                              .timestamp = {1'766'308'605'123},
                              .key = as_bytes("ann"),
                              .headers = headers,
                              .value = as_bytes("hello")};
    CHECK(hex(encode_leaf(record)) ==
          "444c5231"          // DLR1
          "02000000"          // two headers
          "1204000000000000"  // offset
          "c36c32409b010000"  // timestamp
          "03000000"          // the key's size
          "05000000"          // the value's size
          "616e6e"            // ann
          "01000000010000006831"
          "01000000ffffffff69"
          "68656c6c6f");  // hello
    // 59 bytes, and zeros up to the end of the block.
    std::vector<std::uint8_t> padded = encode_leaf(record);
    CHECK(padded.size() == 59);
    padded.resize(64);
    CHECK(leaf_of(record) == blake3(padded));
}

TEST_CASE("the example in docs/formats/record-leaf.md has the leaf that is written there") {
    const Hash leaf = leaf_of({.offset = Offset(1042),
                               .timestamp = {1'766'308'605'123},
                               .key = as_bytes("ann"),
                               .value = as_bytes("hello")});
    CHECK(hex(leaf) == "1a1850324e646a3cc42bbc2724dd7bcaa2d4ba939b2bca7423c7bc51c93a3ad7");
}

TEST_CASE("records that differ in anything have other leaves") {
    const ByteView empty = as_bytes("");
    const HeaderFields header[] = {{as_bytes("a"), empty}};
    const HeaderFields null_header[] = {{as_bytes("a"), std::nullopt}};
    const HeaderFields two[] = {{as_bytes("a"), empty}, {empty, empty}};
    const std::vector<RecordFields> records = {
        {},
        {.is_control = true},
        {.offset = Offset(1)},
        {.timestamp = {1}},
        {.key = empty},
        {.value = empty},
        {.key = empty, .value = empty},
        {.key = as_bytes("ab"), .value = empty},
        {.key = as_bytes("a"), .value = as_bytes("b")},
        {.key = empty, .value = as_bytes("ab")},
        {.value = as_bytes("ab")},
        // Bytes that look like padding are part of a value too.
        {.value = as_bytes(std::string_view("\0", 1))},
        {.headers = header},
        {.headers = null_header},
        {.headers = two},
    };
    for (std::size_t i = 0; i < records.size(); ++i) {
        for (std::size_t j = 0; j < i; ++j) {
            CAPTURE(i);
            CAPTURE(j);
            CHECK(leaf_of(records[i]) != leaf_of(records[j]));
            CHECK(encode_leaf(records[i]) != encode_leaf(records[j]));
        }
    }
}

/// Records of all sizes. Owns their bytes.
class RandomRecords {
  public:
    explicit RandomRecords(std::uint64_t seed) : random_(seed) {}

    RecordFields next() {
        headers_.clear();
        for (std::uint64_t left = random_.below(3); left > 0; --left) {
            headers_.push_back({bytes(20).value_or(ByteView()), bytes(20)});
        }
        return {.is_control = random_.chance(1, 10),
                .offset = Offset(static_cast<std::int64_t>(random_.next())),
                .timestamp = {static_cast<std::int64_t>(random_.next())},
                .key = bytes(30),
                .headers = headers_,
                .value = bytes(random_.chance(1, 5) ? 5'000 : 200)};
    }

  private:
    std::optional<ByteView> bytes(std::uint64_t size_max) {
        if (random_.chance(1, 8)) return std::nullopt;
        return ByteView(pool_).subspan(random_.below(1'000), random_.below(size_max));
    }

    Random random_;
    std::vector<HeaderFields> headers_;
    std::vector<std::uint8_t> pool_ = [] {
        std::vector<std::uint8_t> pool(10'000);
        for (std::size_t i = 0; i < pool.size(); ++i) pool[i] = static_cast<std::uint8_t>(i * 7);
        return pool;
    }();
};

TEST_CASE("the records of a batch have the leaves that they have alone, in their order") {
    RandomRecords records(4);
    LeafHasher hasher;
    CHECK(hasher.finish().empty());
    for (const std::size_t count : {1U, 5U, 300U, 0U, 17U}) {
        std::vector<Hash> expected;
        for (std::size_t i = 0; i < count; ++i) {
            const RecordFields record = records.next();
            expected.push_back(leaf_of(record));
            hasher.add(record);
        }
        const auto leaves = hasher.finish();
        CHECK(std::vector<Hash>(leaves.begin(), leaves.end()) == expected);
    }
}

TEST_CASE("an encoding is read back, and refused if it is cut or longer") {
    RandomRecords records(5);
    for (int i = 0; i < 200; ++i) {
        const RecordFields record = records.next();
        const std::vector<std::uint8_t> encoding = encode_leaf(record);
        const auto content = decode_leaf(encoding);
        REQUIRE(content);
        REQUIRE_FALSE(content->missing_value_bytes);
        REQUIRE(encode_leaf(content->record) == encoding);

        std::vector<std::uint8_t> longer = encoding;
        longer.push_back(0);
        CHECK_FALSE(decode_leaf(longer));
        const std::size_t value_bytes = record.value ? record.value->size() : 0;
        for (std::size_t size = 0; size < encoding.size(); size += 1 + size / 10) {
            const auto cut = decode_leaf(ByteView(encoding).first(size));
            // The only valid truncation is exactly before the value.
            CHECK(cut.has_value() == (size == encoding.size() - value_bytes));
        }
        const auto without = decode_leaf(encode_leaf(record, /*with_value=*/false));
        REQUIRE(without);
        CHECK(without->missing_value_bytes.value_or(0) == value_bytes);
    }
}

TEST_CASE("sizes that no encoding can have are refused in words") {
    std::vector<std::uint8_t> encoding = encode_leaf({.value = as_bytes("value")});
    const auto with = [&](std::size_t at, std::uint32_t size) {
        std::vector<std::uint8_t> changed = encoding;
        store_little_endian(changed.data() + at, size);
        const auto content = decode_leaf(changed);
        return content ? std::string() : content.error().reason;
    };
    CHECK(with(4, 0xffffff00) == "the encoded record is truncated in its headers");
    CHECK(with(24, 0x7fffffff) == "the encoded record is truncated in its key");
    CHECK(with(28, 6) == "the encoded record declares a value of 6 bytes, but 5 are present");
    CHECK(with(28, UINT32_MAX) == "the encoded record has trailing bytes");
    CHECK(with(28, 0x80000000) == "the encoded record has an invalid value size");
    CHECK(with(0, 0) == "the encoded record starts with neither DLR1 nor DLC1");
}

}  // namespace
}  // namespace dlog::merkle
