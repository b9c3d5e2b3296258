#include "telemetry/promql/sample_cache.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "contract/testing_log.h"
#include "telemetry/promql/samples.h"

namespace dlog::promql {
namespace {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kNow = 1'800'000'000'000;
constexpr BlockSizes kSmallSizes{
    .file_min = 8, .file_max = 128, .memory_max = 32, .request_max = 256};
using Values = std::vector<double>;

/// Keeps its files in memory.
class TestingFiles final : public contract::BlockStore {
  public:
    std::map<std::int32_t, std::map<std::int64_t, contract::BlockPtr>> blocks;
    bool is_full = false;

    Result<std::vector<contract::BlockPtr>> find(contract::Log& log,
                                                 const contract::TopicPtr& topic,
                                                 std::int32_t partition,
                                                 const contract::OffsetRange& cut,
                                                 std::int64_t from) override {
        std::erase_if(blocks[partition], [&](const auto& entry) {
            const contract::ReadMark& mark = entry.second->mark;
            return entry.first < cut.first || mark.end > cut.end ||
                   !log.still_has(topic, partition, mark).value();
        });
        std::vector<contract::BlockPtr> found;
        for (const auto& [first, block] : blocks[partition])
            if (block->mark.end > from) found.push_back(block);
        return found;
    }

    std::unique_ptr<contract::NewBlock> create(const contract::Topic& /*topic*/,
                                               std::int32_t partition, std::int64_t first,
                                               contract::ReadMark mark) override {
        auto file = std::make_unique<NewFile>(*this, partition);
        file->block->first = first;
        file->block->mark = mark;
        return file;
    }

    void discard(const contract::BlockPtr& block) override {
        for (auto& [partition, files] : blocks)
            std::erase_if(files, [&](const auto& entry) { return entry.second == block; });
    }

    /// Replaces the file that begins at `first` in partition 0 by one that cannot be decoded.
    void corrupt(std::int64_t first) {
        auto file = std::make_shared<File>();
        file->first = first;
        file->mark = blocks[0].at(first)->mark;
        blocks[0][first] = file;
    }

  private:
    struct File : contract::Block {
        std::vector<std::uint8_t> storage;
    };
    struct NewFile : contract::NewBlock {
        NewFile(TestingFiles& owner, std::int32_t number) : files(owner), partition(number) {}

        Result<void> append(ByteView bytes) override {
            if (files.is_full) return contract::fail("53100", "the disk is full");
            block->storage.insert(block->storage.end(), bytes.begin(), bytes.end());
            return {};
        }
        Result<contract::BlockPtr> finish() override {
            block->bytes = block->storage;
            std::erase_if(files.blocks[partition], [&](const auto& entry) {
                return entry.first < block->mark.end && block->first < entry.second->mark.end;
            });
            return files.blocks[partition][block->first] = block;
        }

        TestingFiles& files;
        std::int32_t partition;
        std::shared_ptr<File> block = std::make_shared<File>();
    };
};

/// A log whose record keys are metric names, with a SampleCache over it. Of a statement's
/// conditions, it evaluates only those on offsets.
class Fixture final : public api::Source, public SharedSampleCache {
  public:
    contract::TestingLog log;
    TestingFiles files;
    std::optional<SampleCache> cache;
    /// The sample counts of the last call of `select`.
    Samples::Counts counts;
    /// The next statement fails after this many rows.
    int rows_left = -1;
    contract::Error failure{"57014", "cancelled"};

    explicit Fixture(bool has_files = true, std::size_t bytes_max = 1 << 20)
        : has_files_(has_files), bytes_max_(bytes_max) {
        make_topic("first");
        restart();
    }

    void restart() { cache.emplace(bytes_max_, has_files_ ? &files : nullptr, kSmallSizes); }
    void make_topic(const std::string& id) {
        log.add_topic({.name = std::string(kSampleTopic), .partition_count = 2, .id = id});
    }
    contract::TopicPtr topic() { return log.find(kSampleTopic).value(); }
    contract::OffsetRange cut(std::int32_t partition) {
        return log.range_of(topic(), partition).value();
    }

    void write(std::int64_t ms, int value, std::int32_t partition = 0, std::string name = "up") {
        log.append(
            kSampleTopic, partition,
            {{.topic = topic(), .timestamp_ms = ms, .key = name, .value = std::to_string(value)}});
    }
    /// Writes one sample per minute, up to `kNow`.
    void write_minutes(int count) {
        for (int i = 1; i <= count; ++i) write(kNow - (count - i) * kMinute, i);
    }

    Result<Values> select(std::int64_t first_ms, std::int64_t last_ms, std::int64_t now,
                          bool uses_cache = true) {
        Samples samples(*this, log, uses_cache ? this : nullptr, {now});
        SeriesSet found(SIZE_MAX);
        DLOG_TRY(samples.select({Filter(), first_ms, last_ms}, found));
        counts = samples.counts();
        Values all;
        for (const Series& series : std::move(found).finish())
            for (const Point& point : points_between(series.points, first_ms, last_ms))
                all.push_back(point.value);
        return all;
    }
    Values values(std::int64_t first_ms = 0, std::int64_t now = kNow) {
        return select(first_ms, INT64_MAX, now).value();
    }

    Result<void> query(std::string_view sql, const api::TakeRows& take) override {
        const std::size_t at = sql.find("_partition");
        if (at == std::string_view::npos) {
            DLOG_TRY(scan({.topic = topic(), .partition = 0, .range = cut(0)}, take));
            return scan({.topic = topic(), .partition = 1, .range = cut(1)}, take);
        }
        Offsets offsets;
        REQUIRE(std::sscanf(std::string(sql.substr(at)).c_str(),
                            "_partition = %d AND _offset >= %ld AND _offset < %ld",
                            &offsets.partition, &offsets.first, &offsets.end) == 3);
        return scan(
            {topic(), offsets.partition, cut(offsets.partition).part(offsets.first, offsets.end)},
            take);
    }
    bool is_cancelled() const override { return false; }
    Result<void> with_lock(const api::Source& /*source*/,
                           const std::function<Result<void>(SampleCache&)>& use) override {
        return use(*cache);
    }

  private:
    Result<void> scan(const contract::Scan& scan, const api::TakeRows& take) {
        const auto cursor = log.read(scan);
        while (const contract::RecordsPtr records = cursor->next().value()) {
            for (const contract::Record& record : records->all()) {
                if (rows_left-- == 0) return std::unexpected(failure);
                const std::string_view labels = "{}";
                const std::int64_t us = record.timestamp_ms * 1000;
                const double value = std::stod(std::string(record.value));
                const bool is_stale = false;
                const bool is_null = true;
                const contract::Values null{nullptr, &is_null};
                DLOG_TRY(take(
                    {1, {{&record.key}, {&labels}, {&us}, {&value}, {&is_stale}, null, null}}));
            }
        }
        return {};
    }

    const bool has_files_;
    const std::size_t bytes_max_;
};

TEST_CASE("the cache reads each record once, and none that is much too old") {
    Fixture test;
    for (int i = 0; i < kSmallSizes.file_min; ++i) test.write(kNow - 2 * kMinute, 9);
    test.write(kNow - 2, 2);
    CHECK(test.values(kNow - kMinute) == Values{2});
    test.write(kNow - 3, 1, 1);
    test.write(kNow - 2, 2);
    test.write(kNow - 1, 3);
    CHECK(test.values(kNow - kMinute) == Values{1, 2, 3});
    CHECK(test.values(kNow - kMinute) == Values{1, 2, 3});
    CHECK(test.log.records_read() == 4);
}

TEST_CASE("the cache shows nothing that the log has lost") {
    Fixture test;
    for (const int value : {1, 2, 3}) test.write(kNow + value, value);
    REQUIRE(test.values() == Values{1, 2, 3});
    SUBCASE("its start") {
        REQUIRE(test.log.delete_before({test.topic(), {2, 0}}));
        CHECK(test.values() == Values{3});
    }
    SUBCASE("its end") {
        test.log.lose_end(kSampleTopic, 0, 1);
        CHECK(test.values() == Values{1});
    }
    SUBCASE("its end, and has grown again") {
        test.log.lose_end(kSampleTopic, 0, 1);
        for (const int value : {4, 5, 6}) test.write(kNow + value, value);
        CHECK(test.values() == Values{1, 4, 5, 6});
    }
    SUBCASE("records that a cancelled update has read") {
        for (const int value : {4, 5}) test.write(kNow + value, value);
        test.rows_left = 1;
        REQUIRE(!test.select(0, INT64_MAX, kNow));
        test.log.lose_end(kSampleTopic, 0, 3);
        for (const int value : {6, 7}) test.write(kNow + value, value);
        CHECK(test.values() == Values{1, 2, 3, 6, 7});
    }
    SUBCASE("the whole topic") {
        REQUIRE(test.log.drop(test.topic()));
        test.make_topic("second");
        for (const int value : {4, 5, 6}) test.write(kNow + value, value);
        CHECK(test.values() == Values{4, 5, 6});
    }
    CHECK(test.counts.from_sql == 0);
}

TEST_CASE("a remembered start offset is not used after the log was truncated") {
    Fixture test;
    test.write_minutes(40);
    REQUIRE(test.values(kNow) == Values{40});
    test.log.lose_end(kSampleTopic, 0, 1);
    for (int i = 0; i < 50; ++i) test.write(kNow + i, i);
    CHECK(test.values(kNow).size() == 50);
}

TEST_CASE("retention invalidates only the block that it cuts, and a restart no file") {
    Fixture test;
    test.write_minutes(256);
    REQUIRE(test.values().size() == 256);
    REQUIRE(test.log.delete_before({test.topic(), {100, 0}}));
    CHECK(test.values().size() == 156);
    CHECK(test.counts.into_view == 28);
    test.restart();
    CHECK(test.values().size() == 156);
    CHECK(test.counts.into_view == 0);
}

TEST_CASE("the cache does not serve a user who may not read the topic") {
    Fixture test;
    test.write(kNow, 1);
    REQUIRE(test.values() == Values{1});
    test.log.forbid(kSampleTopic);
    SampleCache::Request request{test.log, test, {kNow}};
    CHECK(!test.cache->cover(request, 0, INT64_MAX).value_or(std::nullopt));
}

TEST_CASE("a request packs a bounded number of records, and reads the others by SQL") {
    Fixture test;
    test.write_minutes(600);
    for (const std::size_t left : {344U, 88U, 0U}) {
        CHECK(test.values().size() == 600);
        CHECK(test.counts.from_sql == left);
    }
}

TEST_CASE("a query of the distant past packs only its own range") {
    Fixture test;
    test.write_minutes(600);
    CHECK(test.select(kNow - 599 * kMinute, kNow - 590 * kMinute, kNow).value().size() == 10);
    CHECK(test.counts.into_view == 10);
}

TEST_CASE("small blocks are merged") {
    Fixture test;
    for (int i = 1; i <= 300; ++i) {
        test.write(kNow + i, i);
        REQUIRE(std::ssize(test.values()) == i);
    }
    SampleCache::Request request{test.log, test, {kNow}};
    CHECK(test.cache->cover(request, 0, INT64_MAX).value()->blocks.size() < 12);
    CHECK(test.log.records_read() == 300);
}

TEST_CASE("without files, a full cache keeps the newest samples and does not thrash") {
    Fixture test(false, 2'000);
    for (int i = 1; i <= 1000; ++i) {
        test.write(kNow + i * 1000, i * i);
        if (i % 20 != 0) continue;
        CHECK(std::ssize(test.values()) == i);
        CHECK(test.counts.into_view == 20);
        CHECK(test.cache->bytes() <= 2'000);
    }
    CHECK(test.counts.from_sql > 0);
    CHECK(test.values(kNow + 951'000).size() == 50);
    CHECK(test.counts.from_sql == 0);
}

TEST_CASE("the cache uses memory while the disk is full") {
    Fixture test;
    test.write_minutes(50);
    test.files.is_full = true;
    CHECK(test.values().size() == 50);
    CHECK(test.values().size() == 50);
    CHECK(test.counts.from_view == 50);
    CHECK(test.cache->bytes() > 0);
}

TEST_CASE("queries use SQL for a while if the cache's statement runs out of memory") {
    Fixture test;
    test.write(kNow, 1);
    test.rows_left = 0;
    test.failure.sqlstate = "53200";
    for (const std::int64_t now : {kNow, kNow + kMinute, kNow + kPauseMs}) {
        CHECK(test.values(0, now) == Values{1});
        CHECK(test.counts.from_view == (now == kNow + kPauseMs ? 1 : 0));
    }
}

TEST_CASE("the samples of an open transaction appear when it commits") {
    Fixture test;
    test.log.append(kSampleTopic, 0,
                    {{.topic = test.topic(), .timestamp_ms = kNow - 2, .key = "up", .value = "1"}},
                    7);
    test.write(kNow - 1, 2);
    CHECK(test.values() == Values{2});
    test.log.commit(7);
    CHECK(test.values() == Values{1, 2});
    CHECK(test.counts.from_view == 2);
}

TEST_CASE("a selector that looks further back does not see a later block") {
    Fixture test;
    test.write_minutes(40);
    Samples samples(test, test.log, &test, {kNow});
    const auto count_from = [&](std::int64_t first_ms) {
        SeriesSet found(SIZE_MAX);
        REQUIRE(samples.select({Filter(), first_ms, INT64_MAX}, found));
        return std::move(found).finish().at(0).points.size();
    };
    CHECK(count_from(kNow) == 1);
    test.write(kNow + 1, 41);
    SUBCASE("that another request has built") {
        REQUIRE(test.values().size() == 41);
    }
    SUBCASE("and builds none") {}
    CHECK(count_from(0) == 40);
    CHECK(test.values().size() == 41);
}

TEST_CASE("a TRUNCATE outdates the snapshot of a request") {
    Fixture test;
    test.write_minutes(2);
    SampleSnapshot snapshot;
    REQUIRE(snapshot.take(test.log, test.topic()));
    const auto truncated = std::make_shared<contract::Topic>(*test.topic());
    truncated->start_offsets = {2, 0};
    CHECK(!snapshot.latest_cuts(test.log, truncated));
    CHECK(snapshot.is_outdated());
}

TEST_CASE("a block that cannot be decoded is built again") {
    Fixture test;
    test.write_minutes(20);
    REQUIRE(test.values().size() == 20);
    test.files.corrupt(0);
    std::size_t count = 20;
    SUBCASE("after a read") {
        CHECK(!test.select(0, INT64_MAX, kNow));
    }
    SUBCASE("after a merge") {
        for (; count < 60; ++count) test.write(kNow + static_cast<std::int64_t>(count), 1);
        SampleCache::Request request{test.log, test, {kNow}};
        for (const std::int64_t first : {20, 40}) {
            auto file = test.files.create(*test.topic(), 0, first, {first + 10, test.cut(0).epoch});
            REQUIRE(file->finish());
        }
        CHECK(test.cache->cover(request, 0, INT64_MAX).value()->blocks.empty());
    }
    CHECK(test.values().size() == count);
    CHECK(test.counts.into_view == count);
}

/// Writes mostly current samples, and sometimes deletes records or disturbs the cache.
void change_at_random(Fixture& test, Random& random, std::int64_t now) {
    const auto partition = static_cast<std::int32_t>(random.below(2));
    for (std::int64_t left = random.between(0, random.chance(1, 20) ? 300 : 6); left > 0; --left) {
        test.write(now - random.between(0, random.chance(1, 10) ? 300 * kMinute : 10),
                   static_cast<int>(random.below(1000)), partition,
                   "m" + std::to_string(random.below(9)));
    }
    const contract::OffsetRange cut = test.cut(0);
    const std::int64_t offset = random.between(cut.first, cut.end);
    if (random.chance(1, 40))
        REQUIRE(test.log.delete_before({test.topic(), {offset, 0}}));
    else if (random.chance(1, 40))
        test.log.lose_end(kSampleTopic, 0, offset);
    if (random.chance(1, 30)) test.restart();
    if (random.chance(1, 30)) test.files.blocks[partition].clear();
    test.files.is_full = random.chance(1, 10);
}

TEST_CASE("the cache equals SQL in random histories") {
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Fixture test(seed % 4 != 0, seed % 2 == 0 ? 4'000 : 1 << 20);
        std::size_t from_cache = 0;
        for (std::int64_t now = kNow; now < kNow + 600 * kMinute; now += 4 * kMinute) {
            change_at_random(test, random, now);
            const std::int64_t first_ms = now - random.between(0, 400 * kMinute);
            const std::int64_t last_ms = first_ms + random.between(0, 400 * kMinute);
            const Values expected = test.select(first_ms, last_ms, now, false).value();
            REQUIRE(test.select(first_ms, last_ms, now).value() == expected);
            from_cache += test.counts.from_view;
        }
        CHECK(from_cache > 1000);
    }
}

}  // namespace
}  // namespace dlog::promql
