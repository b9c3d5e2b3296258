#include "storage/key_table.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include "base/random.h"

namespace dlog::storage {
namespace {

constexpr HashKey kTableSecret{.low = 3, .high = 4};

KeyHash hash_of_number(std::uint64_t key) {
    return hash_key(as_bytes(std::to_string(key)), kTableSecret);
}

TEST_CASE("a table knows the latest record of each key, however many there are") {
    Random random(7);
    KeyTable table;
    std::map<std::uint64_t, LatestRecord> model;
    for (std::int64_t offset = 0; offset < 200'000; ++offset) {
        const std::uint64_t key = random.below(offset < 1000 ? 10 : 60'000);
        const LatestRecord record{.offset = Offset(offset), .is_deletion = random.chance(1, 5)};
        table.put(hash_of_number(key), record);
        model[key] = record;
    }
    CHECK(table.size() == model.size());
    for (const auto& [key, record] : model) CHECK(table.find(hash_of_number(key)) == record);
    for (std::uint64_t key = 60'000; key < 61'000; ++key) CHECK(!table.find(hash_of_number(key)));
    CHECK(table.bucket_count() > 8);
}

TEST_CASE("a million keys take 30 bytes each at most") {
    KeyTable table;
    for (std::uint64_t key = 0; key < 1'000'000; ++key) {
        // Mimics the distribution of the real hash at a lower cost.
        table.put({.low = mix_bits(key + 1), .high = mix_bits(~key)}, {.offset = Offset(1)});
    }
    CHECK(table.size() == 1'000'000);
    CHECK(table.memory_bytes() < 30'000'000);
}

TEST_CASE("an older record does not take the place of a newer one") {
    KeyTable table;
    table.put(hash_of_number(1), {.offset = Offset(9)});
    table.put(hash_of_number(1), {.offset = Offset(8), .is_deletion = true});
    CHECK(table.find(hash_of_number(1)) == LatestRecord{.offset = Offset(9)});
}

TEST_CASE("what is forgotten is not found, and gives its room to others") {
    KeyTable table;
    for (std::int64_t offset = 0; offset < 1000; ++offset) {
        table.put(hash_of_number(static_cast<std::uint64_t>(offset)),
                  {.offset = Offset(offset), .is_deletion = offset % 2 == 0});
    }
    table.forget_before(Offset(100), Offset(500));
    CHECK(!table.find(hash_of_number(99)));
    CHECK(table.find(hash_of_number(101)));
    CHECK(!table.find(hash_of_number(498)));
    CHECK(table.find(hash_of_number(500)));
    const std::size_t before = table.memory_bytes();
    // Key churn does not make the table grow.
    for (std::int64_t offset = 1000; offset < 50'000; ++offset) {
        table.put(hash_of_number(static_cast<std::uint64_t>(offset)), {.offset = Offset(offset)});
        table.forget_before(Offset(offset - 900), Offset(0));
    }
    CHECK(table.memory_bytes() < 3 * before);

    KeyTable copy;
    for (std::size_t at = 0; at < table.bucket_count(); ++at) table.copy_bucket(at, copy);
    CHECK(copy.size() == 901);
}

}  // namespace
}  // namespace dlog::storage
