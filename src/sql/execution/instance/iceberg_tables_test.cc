// Tests the files of Iceberg snapshots and their lifetime. tests/sql/files/iceberg_test.py and
// tests/system/spark read the rows with other programs.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "contract/column_maintainer.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

namespace fs = std::filesystem;
using nlohmann::json;

constexpr std::int64_t kSecond = 1'000;
constexpr std::int64_t kMinute = 60 * kSecond;

/// Its topics can change their policy, and partition 0 can drop its oldest records.
class ChangingLog : public TestingLog {
  public:
    Result<std::vector<TopicPtr>> topics() override {
        std::vector<TopicPtr> all = TestingLog::topics().value();
        for (TopicPtr& topic : all) topic = with_policy(topic);
        return all;
    }
    Result<std::vector<std::vector<OffsetRange>>> ranges(
        std::span<const TopicPtr> topics) override {
        auto all = TestingLog::ranges(topics);
        if (all && first > 0) all->at(0).at(0) = all->at(0).at(0).part(first, all->at(0).at(0).end);
        return all;
    }

    ColumnPolicy policy = ColumnPolicy::kAlways;
    std::int64_t first = 0;

  private:
    [[nodiscard]] TopicPtr with_policy(const TopicPtr& topic) const {
        auto changed = std::make_shared<Topic>(*topic);
        changed->columns = policy;
        return changed;
    }
};

std::string contents_of(const fs::path& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
}

/// The paths that an Avro file names.
std::vector<fs::path> paths_in(const fs::path& file, const std::string& ending) {
    const std::string bytes = contents_of(file);
    std::vector<fs::path> paths;
    for (std::size_t at = 0; (at = bytes.find("file://", at)) != std::string::npos;) {
        at += std::string_view("file://").size();
        paths.emplace_back(bytes.substr(at, bytes.find(ending, at) + ending.size() - at));
    }
    return paths;
}

/// A snapshot as seen by a reader that has just loaded the table.
struct Loaded {
    std::string ends;
    std::int64_t row_count = 0;
    std::vector<fs::path> data_files;
    std::vector<fs::path> metadata_files;

    [[nodiscard]] bool is_readable() const {
        const auto exists = [](const fs::path& path) { return fs::exists(path); };
        return std::ranges::all_of(data_files, exists) &&
               std::ranges::all_of(metadata_files, exists);
    }
};

/// An engine that publishes the topic `t`.
class Publisher {
  public:
    explicit Publisher(bool is_keyed, std::int32_t partition_count = 1) {
        std::string name = fs::temp_directory_path() / "iceberg-XXXXXX";
        dir = ::mkdtemp(name.data());
        log->add_topic({.name = "t",
                        .partition_count = partition_count,
                        .fields = {{"id", "BIGINT", is_keyed}, {"word", "VARCHAR"}},
                        .id = "ab",
                        .columns = ColumnPolicy::kAlways});
        restart();
    }
    Publisher(const Publisher&) = delete;
    Publisher& operator=(const Publisher&) = delete;
    ~Publisher() {
        engine.reset();
        fs::remove_all(dir);
    }

    void restart(Options options = {}) {
        engine.reset();
        options.columns_dir = dir;
        options.column_group_rows = kRowGroup;
        engine = open_engine(options).value();
    }
    Result<bool> turn(std::int64_t later_ms) {
        now_ms += later_ms;
        return engine->column_maintainer()->keep({.log = *log, .now_ms = now_ms});
    }
    /// Runs the column maintainer for this long.
    void pass(std::int64_t span_ms) {
        for (const std::int64_t end = now_ms + span_ms; now_ms < end; now_ms += kSecond) {
            for (Result<bool> kept = true; *kept;) {
                kept = turn(0);
                REQUIRE_MESSAGE(kept.has_value(), kept.error().message);
            }
        }
    }
    void add(std::int64_t count, std::int32_t partition = 0) const {
        const NewRecord record{.value = R"({"id":1,"word":"a"})"};
        log->append("t", partition, std::vector(static_cast<std::size_t>(count), record));
    }
    void run(const std::string& sql) const {
        const Answer answer = TestingSession(log).run(sql);
        REQUIRE_MESSAGE(!answer.error, answer.text());
    }

    [[nodiscard]] bool is_published() const { return fs::exists(dir / "ab.catalog.json"); }
    [[nodiscard]] json entry() const { return json::parse(contents_of(dir / "ab.catalog.json")); }
    [[nodiscard]] Loaded load() const {
        const json all = entry();
        const json& snapshot = all["metadata"]["snapshots"].back();
        const auto path_of = [](const std::string& location) { return location.substr(7); };
        const fs::path list = path_of(snapshot["manifest-list"]);
        const fs::path manifest = paths_in(list, ".avro").at(0);
        return {
            .ends = json::parse(std::string(snapshot["summary"]["dlog.end-offsets"]))["t"].dump(),
            .row_count = std::stoll(std::string(snapshot["summary"]["total-records"])),
            .data_files = paths_in(manifest, ".parquet"),
            .metadata_files = {path_of(all["metadata-location"]), list, manifest}};
    }
    [[nodiscard]] std::int64_t file_count() const {
        return std::distance(fs::directory_iterator(dir), {});
    }

    const std::shared_ptr<ChangingLog> log = std::make_shared<ChangingLog>();
    fs::path dir;
    std::unique_ptr<Engine> engine;
    std::int64_t now_ms = 0;
};

TEST_CASE("an Iceberg table ends where the files of each partition do") {
    Publisher lake(false, 3);
    lake.pass(kSecond);
    CHECK(lake.load().ends == R"({"0":0,"1":0,"2":0})");
    lake.add(kRowGroup);
    lake.add(5, 2);
    lake.pass(9 * kSecond);
    CHECK(lake.load().ends == R"({"0":2048,"1":0,"2":0})");
    lake.pass(kMinute);
    CHECK(lake.load().ends == R"({"0":2048,"1":0,"2":5})");
    CHECK(lake.load().row_count == kRowGroup + 5);

    const json settled = lake.entry();
    lake.pass(6 * kMinute);
    CHECK(lake.entry() == settled);
    // Two data files, three snapshot files and the catalog entry.
    CHECK(lake.file_count() == 6);
}

TEST_CASE("an Iceberg snapshot can be read for some minutes after its files were merged") {
    Publisher lake(false);
    for (int i = 0; i < 7; ++i) {
        lake.add(kRowGroup);
        lake.pass(9 * kSecond);
    }
    const Loaded before = lake.load();
    REQUIRE(before.data_files.size() == 7);
    lake.add(kRowGroup);
    lake.pass(4 * kMinute);
    CHECK(lake.load().data_files.size() == 1);
    CHECK(lake.load().row_count == 8 * kRowGroup);
    CHECK(before.is_readable());
    lake.pass(2 * kMinute);
    CHECK(lake.file_count() == 5);
}

TEST_CASE("an Iceberg table stops before a damaged file, until that is made again") {
    Publisher lake(false);
    for (int i = 0; i < 3; ++i) {
        lake.add(kRowGroup);
        lake.pass(9 * kSecond);
    }
    std::ofstream(lake.load().data_files.at(1), std::ios::app) << 'x';
    REQUIRE(lake.turn(9 * kSecond));
    CHECK(lake.load().ends == R"({"0":2048})");
    CHECK(lake.load().row_count == kRowGroup);
    lake.pass(9 * kSecond);
    CHECK(lake.load().row_count == 3 * kRowGroup);
}

TEST_CASE("Iceberg snapshots let go of records that the log has dropped or lost") {
    Publisher lake(false);
    lake.add(kRowGroup);
    lake.pass(9 * kSecond);
    const Loaded whole = lake.load();
    lake.log->first = 48;
    lake.pass(20 * kSecond);
    CHECK(lake.load().row_count == 2000);
    CHECK(whole.is_readable());
    lake.pass(kMinute);
    CHECK(!fs::exists(whole.data_files.at(0)));

    const Loaded trimmed = lake.load();
    lake.log->lose_end("t", 0, 100);
    lake.add(kRowGroup);
    REQUIRE(lake.turn(9 * kSecond));
    CHECK(lake.load().ends == R"({"0":48})");
    CHECK(!fs::exists(trimmed.metadata_files.at(0)));
    CHECK(!fs::exists(trimmed.data_files.at(0)));
}

TEST_CASE("an Iceberg table has no file that was made for other columns") {
    Publisher lake(false);
    lake.add(kRowGroup);
    lake.pass(9 * kSecond);
    lake.run("ALTER TABLE t ADD COLUMN more INTEGER");
    REQUIRE(lake.turn(0));
    CHECK(lake.load().ends == R"({"0":0})");
    CHECK(lake.entry()["metadata"]["snapshots"].size() == 1);
    lake.pass(9 * kSecond);
    CHECK(lake.load().row_count == kRowGroup);
    CHECK(lake.entry()["metadata"]["schemas"][0]["fields"].back()["name"] == "more");
}

TEST_CASE("a new process publishes Iceberg tables anew, and removes old snapshots later") {
    Publisher lake(false);
    lake.add(kRowGroup);
    lake.pass(9 * kSecond);
    const Loaded before = lake.load();
    lake.restart();
    CHECK(!lake.is_published());
    lake.pass(kMinute);
    CHECK(before.is_readable());
    lake.pass(5 * kMinute);
    CHECK(lake.load().data_files == before.data_files);
    CHECK(lake.file_count() == 5);

    lake.restart({.serves_always = false});
    lake.pass(kMinute);
    CHECK(!lake.is_published());
}

TEST_CASE("an Iceberg table goes with its topic, or with columns=always") {
    for (const bool is_keyed : {false, true}) {
        Publisher lake(is_keyed);
        lake.run("INSERT INTO t SELECT range, 'a' FROM range(3000)");
        lake.pass(9 * kSecond);
        REQUIRE(lake.load().row_count == 3000);
        lake.log->policy = ColumnPolicy::kAuto;
        lake.pass(kSecond);
        CHECK(lake.file_count() == (is_keyed ? 0 : 1));
        lake.log->policy = ColumnPolicy::kAlways;
        lake.pass(kSecond);
        CHECK(lake.load().row_count == 3000);
        lake.run("DROP TABLE t");
        lake.pass(kSecond);
        CHECK(lake.file_count() == 0);
    }
}

TEST_CASE("the Iceberg table of a keyed table has its rows as of one offset, and follows it") {
    Publisher lake(true);
    lake.pass(kSecond);
    CHECK(lake.load().ends == R"({"0":0})");
    lake.run("INSERT INTO t SELECT range, 'a' FROM range(10)");
    lake.pass(9 * kSecond);
    const Loaded first = lake.load();
    CHECK(first.row_count == 10);
    lake.run("UPDATE t SET word = 'b' WHERE id < 3");
    lake.run("DELETE FROM t WHERE id = 9");
    lake.pass(20 * kSecond);
    CHECK(lake.load().ends == R"({"0":14})");
    CHECK(lake.load().row_count == 9);
    CHECK(first.is_readable());

    const Loaded second = lake.load();
    lake.restart();
    lake.pass(kSecond);
    CHECK(lake.load().data_files == second.data_files);
    lake.log->lose_end("t", 0, 4);
    lake.run("INSERT INTO t SELECT range, 'c' FROM range(100, 110)");
    lake.pass(20 * kSecond);
    CHECK(lake.load().ends == R"({"0":14})");
    CHECK(lake.load().row_count == 14);
    CHECK(!second.is_readable());

    lake.run("DELETE FROM t");
    lake.pass(20 * kSecond);
    CHECK(lake.load().ends == R"({"0":28})");
    CHECK(lake.load().row_count == 0);
}

TEST_CASE("the Iceberg table of a keyed table with several partitions names the end of each") {
    Publisher lake(true, 3);
    const auto ends = [&] {
        const TopicPtr topic = *lake.log->find("t");
        json all;
        const auto ranges = lake.log->ranges({&topic, 1});
        for (const OffsetRange& range : ranges->at(0))
            all.emplace(std::to_string(all.size()), range.end);
        return all.dump();
    };
    lake.run("INSERT INTO t VALUES (0, 'a')");
    lake.pass(9 * kSecond);
    CHECK(lake.load().ends == ends());
    lake.run("INSERT INTO t SELECT range, 'a' FROM range(1, 30)");
    lake.restart();
    lake.pass(9 * kSecond);
    const Loaded first = lake.load();
    CHECK(first.ends == ends());
    CHECK(first.row_count == 30);

    lake.log->lose_end("t", 2, 1);
    lake.pass(20 * kSecond);
    CHECK(lake.load().ends == ends());
    CHECK(lake.load().row_count == std::ssize(lake.log->records("t")));
    CHECK(!first.is_readable());
}

TEST_CASE("a keyed table that outgrows the bound of column files keeps its last Iceberg snapshot") {
    Publisher lake(true);
    lake.restart({.columns_bytes = 4'000});
    lake.run("INSERT INTO t VALUES (-1, 'a')");
    lake.pass(kSecond);
    lake.run("INSERT INTO t SELECT range, md5(range::VARCHAR) FROM range(3000)");
    const Result<bool> failed = lake.turn(9 * kSecond);
    REQUIRE(!failed);
    CHECK(failed.error().sqlstate == "53100");
    CHECK(lake.load().ends == R"({"0":1})");
    CHECK(lake.file_count() == 5);
}

}  // namespace
}  // namespace dlog::contract
