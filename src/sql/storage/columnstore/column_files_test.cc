#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing_environment.h"
#include "contract/column_maintainer.h"
#include "iceberg/columnar/file_name.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

namespace fs = std::filesystem;

/// A log whose partitions can drop their oldest records, as retention does.
class ShrinkingLog : public TestingLog {
  public:
    Result<std::vector<std::vector<OffsetRange>>> ranges(
        std::span<const TopicPtr> topics) override {
        auto all = TestingLog::ranges(topics);
        if (!all) return all;
        for (auto& partitions : *all) {
            OffsetRange& range = partitions.front();
            range.first = std::min(first, range.end);
            range.record_count.reset();
        }
        return all;
    }
    void charge(std::int64_t bytes) override { charged += bytes; }

    /// The log start offset of partition 0 of each topic.
    std::int64_t first = 0;
    std::atomic<std::int64_t> charged = 0;
};

/// Two engines: one with a directory for column files, and one without.
class Lake {
  public:
    explicit Lake(std::vector<Field> fields, ColumnPolicy policy = ColumnPolicy::kAlways,
                  std::int32_t partition_count = 1) {
        std::string name = fs::temp_directory_path() / "columns-a=b-XXXXXX";
        dir = ::mkdtemp(name.data());
        log->add_topic({.name = "t",
                        .partition_count = partition_count,
                        .fields = std::move(fields),
                        .id = "id-t",
                        .columns = policy});
        restart();
    }
    Lake(const Lake&) = delete;
    Lake& operator=(const Lake&) = delete;
    ~Lake() {
        session.reset();
        engine.reset();
        fs::remove_all(dir);
    }

    void restart(std::int64_t bytes_max = std::int64_t{1} << 30) {
        session.reset();
        engine.reset();
        engine = open_engine({.memory_bytes = memory_bytes,
                              .threads = 2,
                              .columns_dir = dir,
                              .columns_bytes = bytes_max,
                              .column_group_rows = kRowGroup})
                     .value();
        session = std::make_unique<TestingSession>(log, *engine);
        for (TestingSession* const sql : {session.get(), &plain})
            REQUIRE((*sql)("SET time_travel_by = record_time") == "");
    }
    /// Advances the clock by this many milliseconds, and runs the maintainer once.
    Result<bool> turn(
        std::int64_t later_ms = 0, std::function<bool()> pause = [] { return true; }) {
        now_ms += later_ms;
        return engine->column_maintainer()->keep(
            {.log = *log, .now_ms = now_ms, .pause = std::move(pause)});
    }
    /// Runs the maintainer for several simulated minutes.
    void keep() {
        for (int round = 0; round < 3; ++round) {
            now_ms += 600'000;
            for (Result<bool> kept = true; *kept;) {
                kept = turn();
                REQUIRE_MESSAGE(kept.has_value(), kept.error().message);
            }
        }
    }
    /// Appends `{"id": n, "word": "w<n % 7>"}` for the next numbers.
    void add_numbers(std::int64_t count, std::int32_t partition = 0) {
        std::vector<NewRecord> records;
        for (std::int64_t i = 0; i < count; ++i, ++next_number)
            records.push_back({.value = R"({"id":)" + std::to_string(next_number * 7919 % 1000003) +
                                        R"(,"word":"w)" + std::to_string(next_number % 7) + "\"}"});
        log->append("t", partition, std::move(records));
    }

    /// Checks that both engines return the same result. Returns how many records this one read.
    std::int64_t compare(const std::string& sql) {
        const std::string wanted = plain(sql);
        const std::int64_t read_before = log->records_read();
        INFO(sql);
        INFO(plain(
            "SELECT string_agg(data_type) FROM information_schema.columns WHERE table_name = 't'"));
        const std::string found = (*session)(sql);
        const std::int64_t read = log->records_read() - read_before;
        const auto at =
            static_cast<std::size_t>(std::ranges::mismatch(found, wanted).in1 - found.begin());
        const std::size_t from = at - std::min<std::size_t>(at, 200);
        REQUIRE(found.substr(from, 400) == wanted.substr(from, 400));
        return read;
    }
    [[nodiscard]] std::vector<fs::path> files() const {
        std::vector<fs::path> found;
        for (const auto& entry : fs::directory_iterator(dir))
            if (columnar::parse_file_name(entry.path().filename().string()))
                found.push_back(entry.path());
        std::ranges::sort(found);
        return found;
    }
    /// Returns the files' offset ranges, such as "0-2048 2048-4096", without sorted copies.
    [[nodiscard]] std::string stretches() const {
        std::map<std::int64_t, std::int64_t> ends;
        for (const fs::path& file : files()) {
            const auto name = columnar::parse_file_name(file.filename().string()).value();
            ends[name.offsets.first] = name.offsets.end;
        }
        std::string text;
        for (const auto& [first, end] : ends)
            text += (text.empty() ? "" : " ") + std::to_string(first) + '-' + std::to_string(end);
        return text;
    }
    [[nodiscard]] ColumnUsage usage() const { return engine->column_maintainer()->usage(); }

    const std::shared_ptr<ShrinkingLog> log = std::make_shared<ShrinkingLog>();
    TestingSession plain{log};
    std::size_t memory_bytes = Options().memory_bytes;
    std::string dir;
    std::unique_ptr<Engine> engine;
    std::unique_ptr<TestingSession> session;
    std::int64_t now_ms = 0;
    std::int64_t next_number = 0;
};

const std::vector<Field> kNumbers{{"id", "BIGINT"}, {"word", "VARCHAR"}};
constexpr const char* kSumOfIds = "SELECT count(*), sum(id), max(word) FROM t";

void flip_bit(const fs::path& path, std::uint64_t bit) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    const auto at = static_cast<std::streamoff>(bit / 8);
    const int byte = file.seekg(at).get();
    file.seekp(at).put(static_cast<char>(byte ^ (1 << (bit % 8))));
}

TEST_CASE("a bulk load gets its column files at once, without a statement that reads it") {
    Lake lake(kNumbers, ColumnPolicy::kAuto);
    const auto load = [&](const std::string& sql) {
        REQUIRE((*lake.session)(sql) == "");
        while (lake.turn().value()) {
        }
        return lake.stretches();
    };
    CHECK(load("INSERT INTO t (id) FROM range(100)") == "");
    // The second file is smaller than a row group, and does not wait to grow.
    CHECK(load("INSERT INTO t (id) FROM range(17000)") == "0-16384 16384-17100");
    CHECK(lake.compare(kSumOfIds) == 0);
    REQUIRE((*lake.session)("BEGIN") == "");
    REQUIRE((*lake.session)("CREATE TABLE u (id BIGINT)") == "");
    for (int i = 0; i < 3; ++i) REQUIRE((*lake.session)("INSERT INTO u FROM range(1000)") == "");
    (void)load("COMMIT");
    CHECK(lake.compare("SELECT sum(id) FROM u") == 0);
}

TEST_CASE("a statement reads column files for what they cover, and records for the rest") {
    Lake lake(kNumbers);
    lake.add_numbers(5000);
    CHECK(lake.compare(kSumOfIds) == 5000);
    lake.keep();
    CHECK(lake.stretches() == "0-5000");
    CHECK(lake.compare(kSumOfIds) == 0);
    CHECK(lake.log->charged > 0);
    lake.add_numbers(30);
    CHECK(lake.compare(kSumOfIds) == 30);
    CHECK(lake.compare("SELECT _offset, * FROM t") == 30);
    CHECK((*lake.session)("EXPLAIN ANALYZE SELECT sum(id) FROM t").contains("Column files: 1"));
    lake.restart();
    CHECK(lake.compare(kSumOfIds) == 30);
}

TEST_CASE("with columns=auto a stretch gets its file when it was read three times") {
    Lake lake(kNumbers, ColumnPolicy::kAuto);
    lake.add_numbers(9000);
    for (int i = 0; i < 5; ++i) {
        lake.compare("SELECT id FROM t ORDER BY _offset DESC LIMIT 3");
        lake.compare("SELECT max(_value) FROM t");
    }
    lake.compare(kSumOfIds);
    lake.compare(kSumOfIds);
    lake.keep();
    CHECK(lake.stretches() == "");
    lake.compare("SELECT sum(id) FROM t WHERE _offset >= 4000");
    lake.keep();
    CHECK(lake.stretches() == "4000-9000");
    CHECK(lake.compare(kSumOfIds) == 4000);
    lake.keep();
    CHECK(lake.stretches() == "0-4000 4000-9000");
}

TEST_CASE("topics with columns=never get no files, and a dropped topic loses them") {
    Lake never(kNumbers, ColumnPolicy::kNever);
    never.add_numbers(3000);
    for (int i = 0; i < 4; ++i) never.compare(kSumOfIds);
    never.keep();
    CHECK(never.files().empty());
    CHECK(never.plain("CREATE INDEX ON t (id)").contains("has no column files"));

    Lake lake(kNumbers);
    lake.add_numbers(3000);
    lake.keep();
    lake.log->forbid("t");
    CHECK((*lake.session)(kSumOfIds).starts_with("42501"));
    const std::string file = lake.files().at(0);
    CHECK(lake.session->run("SELECT * FROM '" + file + "'").error);
    CHECK(lake.session->run("SELECT * FROM parquet_scan('" + file + "')").error);
    lake.keep();
    CHECK(lake.usage().file_count == 0);
}

TEST_CASE("a small gap waits, and eight neighbours become one file") {
    Lake lake(kNumbers);
    lake.add_numbers(100);
    CHECK(lake.turn() == false);
    CHECK(lake.turn(5'000) == false);
    CHECK(lake.turn(5'000) == true);
    for (int i = 0; i < 6; ++i) {
        lake.add_numbers(100);
        lake.keep();
    }
    CHECK(lake.usage().file_count == 7);
    lake.add_numbers(100);
    lake.keep();
    CHECK(lake.usage().file_count == 1);
    CHECK(lake.usage().merged_rows == 800);
    CHECK(lake.compare("SELECT _offset, * FROM t") == 0);
}

TEST_CASE("no record lives on in a file after the log has dropped or lost it") {
    Lake lake(kNumbers);
    lake.add_numbers(20'000);
    lake.keep();
    CHECK(lake.stretches() == "0-16384 16384-20000");
    lake.log->first = 10'000;
    CHECK(lake.compare(kSumOfIds) == 0);
    lake.keep();
    lake.restart();
    CHECK(lake.stretches() == "10000-16384 16384-20000");

    lake.log->lose_end("t", 0, 17'000);
    lake.add_numbers(5000);
    CHECK(lake.compare(kSumOfIds) > 0);
    lake.keep();
    CHECK(lake.compare(kSumOfIds) == 0);
    lake.log->first = 22'000;
    lake.keep();
    CHECK(lake.usage().file_count == 0);
}

TEST_CASE("each flipped bit of a file is found before its first use") {
    Lake lake(kNumbers);
    lake.add_numbers(300);
    Random random(1);
    for (int i = 1; i <= 100; ++i) {
        lake.keep();
        const fs::path file = lake.files().at(0);
        flip_bit(file, random.below(8 * fs::file_size(file)));
        REQUIRE(lake.compare(kSumOfIds) == 300);
        REQUIRE(lake.usage().corrupt_files == i);
    }
}

TEST_CASE("a job that is given up leaves nothing, and a start tidies up after a crash") {
    Lake lake(kNumbers);
    lake.add_numbers(5000);
    CHECK(!lake.turn(0, [] { return false; }).has_value());
    CHECK(lake.files().empty());
    lake.keep();
    const fs::path whole = lake.files().at(0);
    const fs::path kept = lake.dir + "/kept";
    fs::copy_file(whole, kept);
    lake.log->first = 1000;
    lake.keep();
    // Simulates a crash between renaming the new file and removing the old one.
    lake.log->first = 0;
    lake.session.reset();
    lake.engine.reset();
    fs::rename(kept, whole);
    std::ofstream(whole.string() + "~") << "half";
    lake.restart();
    CHECK(lake.stretches() == "0-5000");
    CHECK(!fs::exists(whole.string() + "~"));
    CHECK(lake.compare(kSumOfIds) == 0);
}

TEST_CASE("files stay within their bound") {
    Lake lake(kNumbers);
    lake.add_numbers(20'000);
    lake.keep();
    const std::int64_t bound = lake.usage().bytes - 1;
    lake.restart(bound);
    CHECK(lake.usage().file_count == 1);
    const Result<bool> refused = lake.turn(600'000);
    REQUIRE(!refused.has_value());
    CHECK(refused.error().sqlstate == "53100");
    CHECK(lake.usage().bytes <= bound);
    CHECK(lake.turn(1) == false);
    lake.compare(kSumOfIds);

    // Even while jobs fail, records that the log deletes are removed from the files.
    for (int i = 0; i < 5; ++i) CHECK(!lake.turn(600'000).has_value());
    lake.log->first = 19'000;
    CHECK(lake.turn(5'000) == false);
    CHECK(lake.usage().file_count == 0);
}

TEST_CASE("files serve the columns that they have when the schema changes") {
    Lake lake(kNumbers, ColumnPolicy::kAuto);
    lake.add_numbers(3000);
    for (int i = 0; i < 3; ++i) lake.compare(kSumOfIds);
    lake.keep();
    REQUIRE(lake.plain("ALTER TABLE t ADD COLUMN more INTEGER") == "");
    CHECK(lake.compare("SELECT sum(id), count(more) FROM t") == 0);
    CHECK(lake.compare("SELECT count(_error) FROM t") == 3000);

    REQUIRE(lake.plain("ALTER TABLE t DROP COLUMN word") == "");
    for (int i = 0; i < 3; ++i) lake.compare("SELECT count(_error) FROM t");
    lake.keep();
    CHECK(lake.compare("SELECT count(_error) FROM t") == 0);
    // The records already had this member before the column was added.
    REQUIRE(lake.plain("ALTER TABLE t ADD COLUMN word VARCHAR MEMBER 'word'") == "");
    CHECK(lake.compare(kSumOfIds) == 3000);
}

TEST_CASE("files serve a renamed column, but not after its type has changed") {
    Lake lake(kNumbers);
    lake.add_numbers(3000);
    REQUIRE(lake.plain("ALTER TABLE t RENAME id TO first") == "");
    for (int i = 0; i < 3; ++i) lake.compare("SELECT sum(first) FROM t");
    lake.keep();
    REQUIRE(lake.plain("ALTER TABLE t RENAME first TO second") == "");
    CHECK(lake.compare("SELECT sum(second) FROM t") == 0);
    REQUIRE(lake.plain("ALTER TABLE t ALTER second TYPE INTEGER") == "");
    CHECK(lake.compare("SELECT sum(second) FROM t") == 3000);
}

TEST_CASE("a filter finds the offsets in the file, and only their records are read") {
    Lake lake(kNumbers);
    lake.add_numbers(40'000);
    lake.keep();
    CHECK(lake.compare("SELECT _value, _headers, rowid FROM t WHERE id = 7919") == 1);
    CHECK(lake.compare("SELECT _value FROM t WHERE id = -1") == 0);
    lake.compare("SELECT _offset, _value FROM t WHERE word = 'w3' AND _offset > 77");
}

TEST_CASE("an index of a topic is a sorted copy beside each file") {
    Lake lake(kNumbers, ColumnPolicy::kAuto);
    lake.add_numbers(40'000);
    REQUIRE(lake.plain("CREATE INDEX ON t (id)") == "");
    lake.keep();
    CHECK(lake.usage().file_count == 6);
    CHECK(lake.plain("SELECT relhasindex FROM pg_class WHERE relname = 't'") == "true\n");
    const std::string plan = (*lake.session)("EXPLAIN ANALYZE SELECT * FROM t WHERE id = 7919");
    CHECK(plan.contains("Sorted copies: 3"));
    const auto rows_where = [&](const std::string& where) {
        return lake.compare("SELECT _offset, * FROM t WHERE " + where);
    };
    CHECK(rows_where("id = 7919") == 1);
    CHECK(rows_where("id = 7919 AND _offset > 1") == 0);
    CHECK(rows_where("id IN (7919, 15838, 5)") == 2);
    // With more matches, the rows are read from their row groups.
    for (const char* const where : {"id = 5", "id < 2000", "id > 100", "id IS NULL"})
        CHECK(rows_where(where) == 0);
    REQUIRE(lake.plain("DROP INDEX t_id_idx") == "");
    lake.keep();
    CHECK(lake.usage().file_count == 3);
}

TEST_CASE("odd columns and records keep no topic from its files") {
    const std::string deep(40, '[');
    std::string deep_type = "INTEGER";
    for (std::size_t i = 0; i < deep.size(); ++i) deep_type += "[]";
    Lake lake({{"id", "BIGINT"},
               {"m", "MAP(INTEGER, INTEGER)"},
               {"n", "MAP(DOUBLE, INTEGER)"},
               {"v", "VARCHAR"},
               {"__duckdb_field_id", "INTEGER"},
               {"deep", deep_type}});
    lake.log->append("t", 0, R"({"id":1,"m":{"z":1},"v":1,"__duckdb_field_id":2})");
    lake.log->append(
        "t", 0,
        R"({"id":2,"n":{"0":1,"-0.0":2},"deep":)" + deep + std::string(deep.size(), ']') + '}');
    lake.keep();
    CHECK(lake.plain("SELECT count(m), count(n), count(_error), max(v) FROM t") == "0|0|2|1\n");
    CHECK(lake.compare("SELECT id, m, n, v, _error FROM t") == 0);
    CHECK(lake.compare("SELECT deep IS NULL, __duckdb_field_id FROM t") == 2);
}

TEST_CASE("a topic of hundreds of columns gets its files in little memory") {
    std::vector<Field> fields = kNumbers;
    while (fields.size() < 600) fields.push_back({"c" + std::to_string(fields.size()), "VARCHAR"});
    Lake lake(fields);
    lake.memory_bytes = 256 << 20;
    lake.restart();
    lake.add_numbers(2100);
    lake.keep();
    CHECK(lake.compare(kSumOfIds) == 0);
}

// ---- Random records and queries

struct TypeSamples {
    const char* type;
    /// JSON values. Some are invalid for the type.
    std::vector<const char*> values;
    /// SQL literals.
    std::vector<const char*> constants;
};

const std::vector<TypeSamples> kKinds{
    {"BIGINT",
     {"1", "-9223372036854775808", "9223372036854775807", "7", "1.5", "\"8\""},
     {"7", "0"}},
    {"UTINYINT", {"0", "255", "256", "3"}, {"3", "255"}},
    {"UBIGINT", {"0", "18446744073709551615", "9223372036854775808"}, {"9223372036854775808"}},
    {"HUGEINT", {"170141183460469231731687303715884105727", "5"}, {"5"}},
    {"DOUBLE",
     {"0.0", "-0.0", "\"NaN\"", "\"-NaN\"", "\"-inf\"", "1e300", "2.5"},
     {"0", "2.5", "'NaN'::DOUBLE"}},
    {"FLOAT", {"0.0", "-0.0", "\"NaN\"", "1.25"}, {"1.25", "'NaN'::FLOAT"}},
    {"DECIMAL(4,1)", {"-999.9", "0.05", "12", "1e9"}, {"12", "0.1"}},
    {"DECIMAL(38,4)", {"-1234567890123456789012345678901234.5", "3"}, {"3"}},
    {"NUMERIC", {"1.50", "-7", "0.0000000000000000001"}, {"1.5"}},
    {"BOOLEAN", {"true", "false", "\"perhaps\""}, {"true"}},
    {"VARCHAR",
     {"\"\"", "\"a\"", "\"a\\u0000b\"", "\"grüß dich, lieber Leser\"", "[1]"},
     {"'a'", "''"}},
    {"JSON", {"{\"a\":1.50}", "\"text\"", "[]"}, {"'[]'"}},
    {"BLOB", {"\"\\\\xFF\\\\x00\"", "\"ab\""}, {"'ab'::BLOB"}},
    {"UUID",
     {"\"00000000-0000-0000-0000-000000000001\"", "\"ffffffff-0000-4000-8000-000000000001\"",
      "\"x\""},
     {"'80000000-0000-0000-0000-000000000000'::UUID",
      "'00000000-0000-0000-0000-000000000001'::UUID"}},
    {"DATE",
     {"\"2026-01-02\"", "\"infinity\"", "\"0001-01-01 (BC)\"", "\"2026-02-30\""},
     {"DATE '2026-01-02'"}},
    {"TIME", {"\"01:02:03.5\"", "\"24:00:00\""}, {"TIME '01:02:03.5'"}},
    {"TIMESTAMP",
     {"\"2026-01-02T03:04:05.678\"", "\"-infinity\"", "\"1960-01-01 00:00:00+02\""},
     {"TIMESTAMP '2026-01-02 03:04:05.678'"}},
    {"TIMESTAMPTZ",
     {"\"2026-01-02T03:04:05+01\"", "\"infinity\"", "\"now\""},
     {"TIMESTAMPTZ '2026-01-02 02:04:05+00'"}},
    {"INTERVAL", {"\"1 day 0.000001 seconds\"", "\"-3 months\""}, {"INTERVAL 1 DAY"}},
    {"INTEGER[]", {"[1,null,3]", "[]", "[\"x\"]"}, {"[]::INTEGER[]"}},
    {"STRUCT(a INTEGER, b VARCHAR[])",
     {"{\"a\":1,\"b\":[\"x\"]}", "{\"a\":null,\"b\":null}", "5"},
     {"NULL"}},
    {"MAP(VARCHAR, DOUBLE)", {"{\"k\":-0.0,\"l\":0}", "{}"}, {"NULL"}},
};

TEST_CASE("a sorted copy finds the rows of each type") {
    std::vector<Field> fields;
    for (const TypeSamples& kind : kKinds)
        fields.push_back({"c" + std::to_string(fields.size()), kind.type});
    Lake lake(fields);
    for (std::size_t i = 0; i < kKinds.size(); ++i)
        for (const char* const value : kKinds[i].values)
            lake.log->append("t", 0, "{\"" + fields[i].name + "\":" + value + '}');
    std::int64_t copy_count = 0;
    for (std::size_t i = 0; i < kKinds.size(); ++i) {
        const std::string& name = fields[i].name;
        REQUIRE(lake.log->alter(lake.log->find("t").value(),
                                {.settings = {{"indexes", "i btree (" + name + ")"}}}));
        lake.keep();
        copy_count += lake.usage().file_count - 1;
        for (const char* const sign : {" = ", " < ", " >= ", " IS DISTINCT FROM "})
            for (const char* const constant : kKinds[i].constants)
                lake.compare("SELECT _offset FROM t WHERE " + name + sign + constant);
    }
    CHECK(copy_count == 16);
    CHECK(lake.usage().corrupt_files == 0);
}

class RandomLake {
  public:
    explicit RandomLake(std::uint64_t seed)
        : random_(seed), lake_(choose_fields(), ColumnPolicy::kAlways, 2) {}

    void step() {
        const std::uint64_t what = random_.below(20);
        if (what < 7 || what == 9) add_records();
        if (what == 7) lake_.log->first += random_.between(0, 1500);
        if (what == 8)
            lake_.log->lose_end("t", 1,
                                std::max<std::int64_t>(end_of(1) - random_.between(0, 3000), 0));
        if (what == 10)
            REQUIRE(lake_.log->alter(topic(),
                                     {.fields = choose_fields(), .dropped = topic()->dropped}));
        if (what == 11)
            REQUIRE(lake_.log->alter(topic(),
                                     {.settings = {{"indexes", "i btree (" + column() + ")"}}}));
        if (what == 12 || what == 13) corruption();
        if (what == 14 && random_.chance(1, 3)) lake_.restart();
        for (std::uint64_t turns = random_.below(6); turns > 0; --turns) {
            const Result<bool> kept = lake_.turn(20'000);
            REQUIRE_MESSAGE(kept.has_value(), kept.error().message);
        }
        for (int i = 0; i < 4; ++i) spared_ += lake_.compare(question()) == 0 ? 1 : 0;
        // A file wrongly treated as corrupt changes no result, and could hide a bug.
        REQUIRE(lake_.usage().corrupt_files <= corrupt_);
    }
    /// The number of queries that read no records.
    [[nodiscard]] int spared() const { return spared_; }

  private:
    static constexpr std::size_t kColumnCount = 5;

    template <class List>
    const auto& one_of(const List& list) {
        return *(std::begin(list) + random_.below(std::size(list)));
    }
    TopicPtr topic() { return lake_.log->find("t").value(); }
    std::int64_t end_of(std::size_t partition) {
        const TopicPtr known = topic();
        return lake_.log->ranges({&known, 1}).value().at(0).at(partition).end;
    }
    std::string column() { return "c" + std::to_string(random_.below(kColumnCount)); }

    /// Changes some types. A column may be left out for a while.
    std::vector<Field> choose_fields() {
        std::vector<Field> fields;
        for (std::size_t i = 0; i < kColumnCount; ++i) {
            if (kinds_[i] == nullptr || random_.chance(1, 5)) kinds_[i] = &one_of(kKinds);
            if (i == 0 || !random_.chance(1, 8))
                fields.push_back({"c" + std::to_string(i), kinds_[i]->type});
        }
        return fields;
    }

    void add_records() {
        const bool is_tidy = random_.chance(1, 2);
        std::vector<NewRecord> records(static_cast<std::size_t>(random_.between(1, 3000)));
        for (NewRecord& record : records) {
            std::string value = "{";
            for (std::size_t i = 0; i < kColumnCount; ++i) {
                if (random_.chance(1, 6)) continue;
                const char* const member =
                    is_tidy ? kinds_[i]->values[random_.below(2)] : one_of(kinds_[i]->values);
                value += (value.size() > 1 ? ",\"c" : "\"c") + std::to_string(i) + "\":" + member;
            }
            if (is_tidy || !random_.chance(1, 50))
                record.value = value + (is_tidy || !random_.chance(1, 50) ? "}" : "\xFF");
            if (random_.chance(1, 2)) record.key = one_of(std::array{"", "k", "\xFE"});
            if (random_.chance(1, 40)) record.headers = {{"h", "v"}, {"none", std::nullopt}};
            record.timestamp_ms = TestingLog::kStartMs + (time_ += 10) + random_.between(-500, 500);
        }
        lake_.log->append("t", static_cast<std::int32_t>(random_.below(2)), std::move(records));
    }

    void corruption() {
        const std::vector<fs::path> files = lake_.files();
        if (files.empty()) return;
        ++corrupt_;
        const fs::path file = one_of(files);
        const std::uint64_t how = random_.below(3);
        if (how == 0) fs::remove(file);
        if (how == 1) fs::resize_file(file, fs::file_size(file) / 2);
        if (how != 2 || fs::file_size(file) == 0) return;
        flip_bit(file, random_.below(8 * fs::file_size(file)));
        // The file system's clock may not have moved since the file was checked.
        fs::last_write_time(file, fs::last_write_time(file) + std::chrono::seconds(1));
    }

    std::string moment() {
        return "to_timestamp(" +
               std::to_string(TestingLog::kStartMs / 1000 + random_.between(0, time_ / 1000)) + ")";
    }

    std::string condition() {
        const std::size_t i = random_.below(kColumnCount);
        const std::string name = "c" + std::to_string(i);
        const std::string sign = one_of(std::array{" = ", " < ", " >= ", " > ", " <> "});
        const auto constant = [&] { return std::string(one_of(kinds_[i]->constants)); };
        return one_of(std::array<std::string, 10>{
            "true", name + sign + constant(), name + sign + constant(),
            name + " IN (" + constant() + ", " + constant() + ")", name + " IS NULL",
            "_offset" + sign + std::to_string(random_.below(9000)), "_timestamp" + sign + moment(),
            "_error IS NOT NULL", "_key" + sign + "'k'", "_partition = 1"});
    }

    std::string question() {
        const std::string from = one_of(std::array<std::string, 6>{
            "t", "t", "t", "t", "t AT (VERSION => 4000)", "t AT (TIMESTAMP => " + moment() + ")"});
        const std::string rest = " FROM " + from + " WHERE " + condition() + " AND " + condition();
        const std::string other = one_of(
            std::array{"_value", "_error", "_key", "key", "_headers", "rowid", "_timestamp"});
        const std::string one = column();
        return one_of(std::array<std::string, 7>{
            "SELECT count(*)" + rest, "SELECT count(" + one + "), count(" + other + ")" + rest,
            "SELECT _partition, _offset, *" + rest + " LIMIT 300 OFFSET " +
                std::to_string(random_.below(4000)),
            "SELECT md5(string_agg(t::VARCHAR || _offset, '' ORDER BY _partition, _offset))" + rest,
            "SELECT _offset, " + other + ", " + one + rest + " LIMIT 500",
            "SELECT _offset, " + other + rest + " ORDER BY " + one +
                " DESC NULLS LAST, _partition, _offset LIMIT 9",
            "SELECT count(*), sum(_offset) FROM t WHERE " + one + " IN (SELECT " + one + rest +
                " LIMIT 2)"});
    }

    Random random_;
    std::array<const TypeSamples*, kColumnCount> kinds_{};
    Lake lake_;
    std::int64_t time_ = 0;
    int spared_ = 0;
    int corrupt_ = 0;
};

TEST_CASE("column files never show a transaction that the snapshot excludes") {
    constexpr std::int64_t kProducer = 7;
    Lake lake({{.name = "id", .type = "BIGINT"}, {.name = "word", .type = "VARCHAR"}});
    const std::string open_rows = "SELECT count(*) FROM t WHERE word = 'open'";
    lake.add_numbers(kRowGroup);
    lake.log->append("t", 0, R"({"word":"open"})", kProducer);
    lake.add_numbers(2 * kRowGroup);
    lake.keep();
    CHECK(lake.stretches() == "0-" + std::to_string(kRowGroup));
    TestingSession old(lake.log, *lake.engine);
    REQUIRE(old(kBeginRepeatableRead) == "");
    CHECK(old(open_rows) == "0\n");
    const std::string then = std::to_string(lake.log->now_ns() / 1000);
    lake.log->commit(kProducer);
    lake.keep();
    CHECK((*lake.session)(open_rows) == "1\n");
    CHECK(old(open_rows) == "0\n");
    REQUIRE(old("COMMIT") == "");
    CHECK(old("SELECT count(*) FROM t AT (TIMESTAMP => make_timestamptz(" + then +
              ")) WHERE word = 'open'") == "0\n");
}

TEST_CASE("random questions have the same answers with files that are made, cut and damaged") {
    const std::uint64_t first = number_from_environment("DLOG_SEED", 1);
    for (std::uint64_t seed = first; seed < first + number_from_environment("DLOG_COLUMN_SEEDS", 1);
         ++seed) {
        CAPTURE(seed);
        RandomLake lake(seed);
        for (int step = 0; step < 30; ++step) lake.step();
        CHECK(lake.spared() > 0);
    }
}

}  // namespace
}  // namespace dlog::contract
