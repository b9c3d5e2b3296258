#include "tablefiles/tablefile/table.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "codec/crc32c.h"
#include "tablefiles/tablefile/atomic_words.h"
#include "tablefiles/tablefile/writer.h"

namespace dlog::tablefile {
namespace {

constexpr Owner kOwnerHere{7};
constexpr Owner kOwnerElsewhere{8};
using Bytes = std::vector<std::uint8_t>;
using Model = std::map<std::string, std::string>;

struct Record {
    std::string key;
    std::optional<std::string> value;
    std::uint32_t partition = 0;
    std::int64_t ms = 0;
    Rank rank = kLowestRank;

    [[nodiscard]] Row row() const {
        return {key, value, Origin::of(partition, Timestamp{ms}), rank};
    }
};

Rows rows_of(const std::vector<Record>& records) {
    return {records.size(), [&records](std::size_t i) { return records[i].row(); }};
}

Description description(std::size_t partition_count = 1) {
    const Position position{.start = Offset{1}, .next = Offset{5}, .end = Offset{7}};
    return {.topic = "users",
            .topic_id = {1, 2},
            .progress = {Timestamp{1000}, std::vector(partition_count, position)},
            .secret = {3, 4}};
}

Bytes written(const Rows& rows, const Description& described = description()) {
    const auto writer = TableWriter::plan(described, rows, hashing::one_by_one);
    REQUIRE(writer);
    Bytes bytes;
    writer->write([&](std::string_view piece) {
        bytes.insert(bytes.end(), as_bytes(piece).begin(), as_bytes(piece).end());
        return true;
    });
    return bytes;
}

Table opened(ByteView bytes, Owner owner = kOwnerHere) {
    auto table = Table::open(bytes, owner);
    REQUIRE(table);
    return *std::move(table);
}

TailWriter tail_of(Bytes& bytes) {
    const Header header = read_header(bytes).value();
    bytes.resize(Layout(header).end);
    return TailWriter::open(bytes, header, kOwnerHere).value();
}

void append(TailWriter& tail, const Record& record) {
    REQUIRE(tail.append(record.row(), hashing::hash_key(record.key, description().secret)));
}

/// Records with keys below 300 and widely varying value sizes. One in five is a tombstone.
std::vector<Record> random_records(std::size_t count, Random& random, Model& model) {
    std::vector<Record> records(count);
    for (Record& record : records) {
        record.key = std::to_string(random.below(300));
        model.erase(record.key);
        if (random.chance(1, 5)) continue;
        record.value = std::string(random.below(random.chance(1, 30) ? 5000 : 20),
                                   static_cast<char>(random.next()));
        model[record.key] = *record.value;
    }
    return records;
}

Result<Model> all_of(Table& table) {
    Model model;
    for (int number = 0; number < 300; ++number) {
        const auto value = table.get(std::to_string(number));
        if (!value) return std::unexpected(value.error());
        if (*value) model.emplace(std::to_string(number), **value);
    }
    return model;
}

TEST_CASE("a file, its tail, and the file made of both have the latest value of each key") {
    for (const hashing::Builder builder : hashing::kBuilders) {
        Random random(std::to_underlying(builder));
        Model model;
        Description described = description();
        described.builder = builder;
        Bytes bytes = written(rows_of(random_records(1000, random, model)), described);
        TailWriter tail = tail_of(bytes);
        Table table = opened(bytes);
        CHECK(table.topic() == "users");
        CHECK(table.header().key_count == model.size());
        CHECK(table.header().stride == 0);
        CHECK((all_of(table) == model));

        for (const Record& record : random_records(200, random, model)) append(tail, record);
        CHECK((all_of(table) == model));
        CHECK(table.verify() == 200);
        const Bytes merged = written(table.checked_rows().value(), described);
        Table next = opened(merged);
        CHECK(next.header().key_count == model.size());
        CHECK((all_of(next) == model));
    }
}

TEST_CASE("empty tables, keys and values are what they are") {
    const Bytes none = written({});
    CHECK_FALSE(opened(none).get("").value());
    const Bytes some = written(rows_of({{"", "x"}, {"y", ""}}));
    CHECK((opened(some).get("").value() == "x"));
    CHECK((opened(some).get("y").value() == ""));
}

TEST_CASE("values of one size lie at their index") {
    std::vector<Record> records;
    for (int i = 0; i < 1000; ++i) records.push_back({std::to_string(i), "8 bytes!"});
    const Bytes bytes = written(rows_of(records));
    Table table = opened(bytes);
    CHECK(table.header().stride == 2 + 3 + 8);
    CHECK(Layout(table.header()).entries - Layout(table.header()).offsets < 64);
    CHECK((table.get("7").value() == "8 bytes!"));
}

TEST_CASE("the same rows in another order give the same bytes, and another secret gives others") {
    std::vector<Record> records;
    for (int i = 0; i < 100; ++i) records.push_back({std::to_string(i), std::to_string(i * i)});
    const Bytes first = written(rows_of(records));
    std::ranges::reverse(records);
    CHECK(written(rows_of(records)) == first);
    Description other = description();
    ++other.secret.low;
    CHECK(opened(written(rows_of(records), other)).checksum() != opened(first).checksum());
}

TEST_CASE("between partitions the later timestamp wins, and within one the later offset") {
    std::vector<Record> records{{"a", "new", 0, 9}, {"a", "old", 1, 8}, {"b", "old", 0, 1},
                                {"b", {}, 1, 2},    {"c", "tie", 0, 5}, {"c", "won", 1, 5}};
    for (int order = 0; order < 2; ++order) {
        std::ranges::reverse(records);
        const Bytes bytes = written(rows_of(records), description(2));
        Table table = opened(bytes);
        CHECK((table.get("a").value() == "new"));
        CHECK_FALSE(table.get("b").value());
        CHECK((table.get("c").value() == "won"));
        CHECK(table.row_of("c").value()->origin.bits == Origin::of(1, Timestamp{5}).bits);
    }
    CHECK(find_latest(rows_of(records), {}, hashing::one_by_one)->spread_keys == 3);
    const Bytes bytes =
        written(rows_of({{"a", "first", 1, 9}, {"a", "last", 1, 8}}), description(2));
    CHECK((opened(bytes).get("a").value() == "last"));
}

TEST_CASE("the best rank behind the last deletion wins, and entries and changes keep their ranks") {
    Description ranked = description();
    ranked.has_ranks = true;
    Bytes bytes = written(rows_of({{"a", "best", 0, 0, 9},
                                   {"a", "late", 0, 0, 8},
                                   {"b", "old", 0, 0, 9},
                                   {"b", {}},
                                   {"b", "new", 0, 0, 1}}),
                          ranked);
    TailWriter tail = tail_of(bytes);
    append(tail, {"c", "change", 0, 0, 5});
    append(tail, {"d", "without a rank"});
    Table table = opened(bytes);
    CHECK(table.verify().value() == 2);
    const Bytes merged = written(table.checked_rows().value(), ranked);
    for (Table one : {opened(bytes), opened(merged)}) {
        CHECK((one.get("a").value() == "best"));
        CHECK((one.get("b").value() == "new"));
        CHECK(one.row_of("a").value()->rank == 9);
        CHECK(one.row_of("c").value()->rank == 5);
        CHECK(one.row_of("d").value()->rank == kLowestRank);
    }
}

TEST_CASE("the tail of another owner counts as empty, and so does its progress") {
    Bytes bytes = written(rows_of({{"a", "old"}}));
    TailWriter tail = tail_of(bytes);
    append(tail, {"a", "new"});
    const Position later{Offset{1}, Offset{6}, Offset{9}, Offset{5}, LeaderEpoch{2}};
    tail.set_position(0, later);
    tail.set_as_of(Timestamp{2000});

    Table here = opened(bytes);
    CHECK((here.get("a").value() == "new"));
    CHECK((here.tail().progress() == Progress{Timestamp{2000}, {later}}));
    CHECK(here.tail().progress()->lag() == 3);
    CHECK_FALSE(here.tail().is_foreign().value());
    Table elsewhere = opened(bytes, kOwnerElsewhere);
    CHECK((elsewhere.get("a").value() == "old"));
    CHECK((elsewhere.tail().progress() == description().progress));
    CHECK(elsewhere.tail().is_foreign().value());
}

TEST_CASE("a tail is full by its keys or by its bytes, also for the next writer") {
    Bytes bytes = written({});
    TailWriter tail = tail_of(bytes);
    CHECK_FALSE(tail.file_bytes_for(Record{"large", std::string(16 << 20, 'x')}.row()));
    std::size_t count = 0;
    for (Record next{"0", "v"}; tail.file_bytes_for(next.row());
         next.key = std::to_string(++count)) {
        append(tail, next);
    }
    CHECK(count == 1 << 15);
    CHECK_FALSE(tail_of(bytes).file_bytes_for(Record{"one more", "v"}.row()));
    CHECK((opened(bytes).get("32767").value() == "v"));
}

TEST_CASE("a file that is cut, newer, or no table says so") {
    const Bytes whole = written(rows_of({{"a", "b"}}));
    for (std::size_t size = 4; size < whole.size(); size += 97) {
        CHECK(Table::open(ByteView(whole).first(size), kOwnerHere).error() == Error::kCut);
    }
    Bytes other = whole;
    other[4] = 3;
    CHECK(Table::open(other, kOwnerHere).error() == Error::kNewer);
    other[0] = 'x';
    CHECK(Table::open(other, kOwnerHere).error() == Error::kNoTable);

    other = whole;
    TailWriter tail = tail_of(other);
    append(tail, {"a", "c"});
    other.resize(tail.file_bytes().value() - 1);
    CHECK(opened(other).get("a").error() == Error::kCut);
}

TEST_CASE("a word of zeros or of ones does not bring old values back") {
    Bytes bytes = written(rows_of({{"a", "old"}}));
    TailWriter tail = tail_of(bytes);
    append(tail, {"a", "new"});
    bytes.resize(tail.file_bytes().value());
    const Layout layout(read_header(bytes).value());
    const std::size_t slot = hashing::hash_key("a", description().secret) % (1 << 16);
    for (const std::size_t at :
         {layout.status + kOwner * kWordBytes, layout.status + kTailEnd * kWordBytes,
          layout.slots + slot * kWordBytes}) {
        for (const std::uint64_t word : {std::uint64_t{0}, UINT64_MAX}) {
            Bytes other = bytes;
            store_little_endian(&other[at], word);
            CHECK_FALSE(opened(other).get("a"));
            CHECK_FALSE(opened(other).verify());
        }
    }
}

TEST_CASE("a file with true checksums is not sound if its keys cannot be found") {
    Random random(1);
    Model model;
    Bytes bytes = written(rows_of(random_records(100, random, model)));
    Header header = read_header(bytes).value();
    ++header.secret.low;
    std::ranges::copy(write_header(header), bytes.begin());
    store_little_endian(&bytes[Layout(header).sums],
                        codec::crc32c(ByteView(bytes).first(kBlockBytes)));
    CHECK(opened(bytes).checked_rows());
    CHECK_FALSE(opened(bytes).verify());
}

TEST_CASE("no flipped byte changes an answer, and checking finds each") {
    Random random(1);
    Model model;
    Bytes bytes = written(rows_of(random_records(120, random, model)), description(2));
    TailWriter tail = tail_of(bytes);
    for (const Record& record : random_records(20, random, model)) append(tail, record);
    bytes.resize(tail.file_bytes().value());
    const Layout layout(read_header(bytes).value());

    // Covers the header, the status, the used slots, and a sample of all other bytes.
    std::vector<std::size_t> places;
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        const bool is_slot = at >= layout.slots && at < layout.changes;
        const bool is_small = at < kHeaderBytes || (at >= layout.status && at < layout.slots);
        if (is_slot ? bytes[at] != 0 && at % 8 < 2 : is_small || at % 151 == 0)
            places.push_back(at);
    }
    places.insert(places.end(), {layout.offsets, layout.origins, layout.sums, layout.slots});
    for (const std::size_t at : places) {
        INFO(at);
        const auto flip = static_cast<std::uint8_t>(1 + random.below(255));
        bytes[at] ^= flip;
        if (auto table = Table::open(bytes, kOwnerHere)) {
            CHECK((all_of(*table).value_or(model) == model));
            CHECK_FALSE(table->checked_rows());
        }
        bytes[at] ^= flip;
    }
}

}  // namespace
}  // namespace dlog::tablefile
