/// The records since a row store's last merge, and how they reach the tail.
#include <doctest/doctest.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "instance/testing_session.h"
#include "rowstore/hash_chains.h"

namespace dlog::contract {
namespace {

constexpr const char* kCreate = "CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)";
constexpr const char* kSum = "SELECT count(*), sum(n) FROM t";

/// Writes like a Kafka producer, without notifying the engine.
void produce(TestingLog& log, int first, int end, int n, const std::string& topic = "t") {
    std::vector<NewRecord> records;
    for (int id = first; id < end; ++id)
        records.push_back(
            {.key = std::to_string(id), .value = "{\"n\":" + std::to_string(n) + "}"});
    log.append(topic, 0, std::move(records));
}

/// Returns whether any table has grown.
bool fold_all(Engine& engine, Log& log) {
    const std::atomic<bool> is_unwanted = false;
    bool has_grown = false;
    for (const TopicPtr& topic : engine.open_tables())
        has_grown |= engine.refresh_table(log, topic, is_unwanted).value();
    return has_grown;
}

TEST_CASE("a bulk load into a new keyed table is replayed before its first query") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.threads = 1, .column_group_rows = 100});
    TestingSession sql(log, *engine);
    for (const char* const text : {"BEGIN", "CREATE TABLE t (id BIGINT PRIMARY KEY)",
                                   "INSERT INTO t FROM range(100)", "COMMIT"})
        REQUIRE(sql(text) == "");
    fold_all(*engine, *log);
    const std::int64_t read_before = log->records_read();
    CHECK(sql("SELECT sum(id) FROM t") == "4950\n");
    CHECK(log->records_read() == read_before);
}

TEST_CASE("the replay of a bulk load does not run a view that has taken the table's name") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.threads = 1, .column_group_rows = 100});
    TestingSession sql(log, *engine);
    for (const char* const text :
         {"CREATE TABLE t (id BIGINT PRIMARY KEY)", "INSERT INTO t FROM range(100)", "DROP TABLE t",
          "CREATE VIEW t AS FROM range(3) AS r(i) WHERE error('ran ' || i) IS NULL"})
        REQUIRE(sql(text) == "");
    const std::atomic<bool> is_unwanted = false;
    REQUIRE(engine->open_tables().size() == 1);
    CHECK(engine->refresh_table(*log, engine->open_tables()[0], is_unwanted).has_value());
}

TEST_CASE("hash chains name the records of a hash, the newest first") {
    duck::HashChains chains;
    // All of these hashes map to the same slot.
    for (std::uint64_t i = 0; i < 3000; ++i)
        i % 7 == 0 ? chains.skip() : chains.add(i % 1000 << 20);
    for (std::int32_t hash = 0; hash < 1001; ++hash) {
        std::int32_t place = chains.newest(static_cast<std::uint64_t>(hash) << 20);
        for (std::int32_t i = hash + 2000; i >= 0 && hash < 1000; i -= 1000) {
            if (i % 7 == 0) continue;
            REQUIRE(place == i);
            place = chains.former(place);
        }
        REQUIRE(place == duck::HashChains::kNone);
    }
}

TEST_CASE("what a statement wrote is not read back, and has its offset and time") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 20});
    TestingSession sql(log, *engine);
    REQUIRE(sql(kCreate) == "");
    produce(*log, 0, 10, 0);
    REQUIRE(sql(kSum) == "10|0\n");
    const auto before = log->records_read();
    for (int i = 0; i < 30; ++i)
        REQUIRE(sql("UPDATE t SET n = n + 1 WHERE id = $1", {std::to_string(i % 3)}) == "");
    REQUIRE(sql(kBeginRepeatableRead) == "");
    REQUIRE(sql("INSERT INTO t SELECT range, 1 FROM range(100, 200)") == "");
    REQUIRE(sql("DELETE FROM t WHERE id IN (5, 150)") == "");
    REQUIRE(sql("COMMIT") == "");
    const std::string all = "SELECT id, n, _offset, _timestamp FROM t ORDER BY id";
    const std::string rows = sql(all);
    CHECK(sql(kSum) == "108|129\n");
    CHECK(log->records_read() == before);
    const auto other = *open_engine({});
    CHECK(TestingSession(log, *other)(all) == rows);
}

TEST_CASE("a commit's records do not hide those that others wrote before them") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql(kCreate) == "");
    produce(*log, 0, 10, 1);
    const auto update_after = [&](const auto& others_write) {
        REQUIRE(sql(kBeginRepeatableRead) == "");
        REQUIRE(sql("UPDATE t SET n = n + 100 WHERE id = 0") == "");
        others_write();
        REQUIRE(sql("COMMIT") == "");
    };
    update_after([&] { produce(*log, 10, 12, 1); });
    CHECK(sql(kSum) == "12|112\n");
    // The log has as many records as the row store, but the last one differs.
    produce(*log, 12, 13, 1);
    update_after([&] {
        log->lose_end("t", 0, 13);
        produce(*log, 12, 13, 7);
    });
    CHECK(sql(kSum) == "13|219\n");
}

TEST_CASE("a table that was asked for is folded without a statement, until it is dropped") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 1000});
    TestingSession sql(log, *engine);
    REQUIRE(sql(kCreate) == "");
    REQUIRE(sql("CREATE TABLE unasked (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    CHECK(engine->open_tables().empty());
    REQUIRE(sql(kSum) == "0|NULL\n");
    produce(*log, 0, 70'000, 1);
    produce(*log, 0, 10, 1, "unasked");
    CHECK(fold_all(*engine, *log));
    CHECK(log->records_read() == 70'000);
    CHECK(engine->table_memory().tail_bytes == 0);
    produce(*log, 69'990, 70'010, 2);
    CHECK(fold_all(*engine, *log));
    CHECK_FALSE(fold_all(*engine, *log));
    CHECK(engine->table_memory().tail_bytes > 0);
    CHECK(sql(kSum) == "70010|70030\n");
    CHECK(log->records_read() == 70'020);

    log->drop(*log->find("t")).value();
    CHECK_FALSE(fold_all(*engine, *log));
    CHECK(engine->open_tables().empty());
    CHECK(engine->table_memory() == TableMemory{});
}

TEST_CASE("statements see whole changes while another thread merges") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 10});
    TestingSession sql(log, *engine);
    REQUIRE(sql(kCreate) == "");
    produce(*log, 0, 40, 0);
    REQUIRE(sql(kSum) == "40|0\n");
    std::atomic<bool> is_done = false;
    std::thread keeper([&] {
        while (!is_done) fold_all(*engine, *log);
    });
    for (int n = 1; n <= 60; ++n) {
        if (n % 2 == 0) produce(*log, 0, 40, n);
        if (n % 2 == 1) CHECK(sql("UPDATE t SET n = n + 1") == "");
        CHECK(sql("SELECT n FROM t WHERE id = $1", {"7"}) == std::to_string(n) + "\n");
        CHECK(sql(kSum) == "40|" + std::to_string(40 * n) + "\n");
    }
    is_done = true;
    keeper.join();
}

TEST_CASE("large records are merged before they are many, in one table and in several") {
    constexpr std::size_t kMemory = std::size_t{128} << 20;
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.memory_bytes = kMemory});
    TestingSession sql(log, *engine);
    const std::string value = R"({"v":")" + std::string(2000, 'x') + "\"}";
    for (const int count : {9000, 3001, 3002, 3003, 3004}) {
        const std::string name = "t" + std::to_string(count);
        REQUIRE(sql("CREATE TABLE " + name + " (id BIGINT PRIMARY KEY, v VARCHAR)") == "");
        for (int id = 0; id < count; ++id)
            log->append(name, 0, {{.key = std::to_string(id), .value = value}});
        CHECK(sql("SELECT count(*) FROM " + name) == std::to_string(count) + "\n");
        CHECK(engine->table_memory().tail_bytes <= kMemory / 8);
    }
}

TEST_CASE("a key or value that is too long spoils its own row only") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.memory_bytes = std::size_t{128} << 20});
    TestingSession sql(log, *engine);
    REQUIRE(sql("CREATE TABLE t (id VARCHAR PRIMARY KEY, n BIGINT, s VARCHAR)") == "");
    const std::string text(std::size_t{17} << 20, 'x');
    log->append("t", 0, {{.key = "a", .value = R"({"n":1})"}});
    log->append("t", 0, {{.key = "b", .value = R"({"n":2,"s":")" + text + "\"}"}});
    log->append("t", 0, {{.key = text, .value = R"({"n":3})"}});
    CHECK(sql("SELECT id, n, _error LIKE '%long%' FROM t ORDER BY _offset") ==
          "a|1|NULL\nb|NULL|true\nNULL|3|true\n");
    CHECK(sql("DELETE FROM t WHERE id = 'b'") == "");
    log->append("t", 0, {{.key = text}});
    CHECK(sql(kSum) == "1|1\n");
}

TEST_CASE("no statement waits while the log holds up the thread that folds") {
    /// The next cursor calls `while_waiting` before it returns records.
    struct SlowLog : TestingLog {
        struct SlowCursor : Cursor {
            Result<RecordsPtr> next() override {
                while_waiting();
                return cursor->next();
            }
            std::unique_ptr<Cursor> cursor;
            std::function<void()> while_waiting;
        };
        std::unique_ptr<Cursor> read(Scan scan) override {
            auto slow = std::make_unique<SlowCursor>();
            slow->cursor = TestingLog::read(std::move(scan));
            slow->while_waiting = std::exchange(while_waiting, [] {});
            return slow;
        }
        std::function<void()> while_waiting = [] {};
    };
    const auto log = std::make_shared<SlowLog>();
    const auto engine = *open_engine({});
    TestingSession sql(log, *engine);
    REQUIRE(sql(kCreate) == "");
    REQUIRE(sql(kSum) == "0|NULL\n");
    produce(*log, 0, 10, 1);
    std::string seen;
    log->while_waiting = [&] {
        produce(*log, 10, 11, 1);
        seen = sql(kSum);
    };
    CHECK(fold_all(*engine, *log));
    CHECK(seen == "11|11\n");
    CHECK(sql(kSum) == seen);
}

TEST_CASE("keys that are empty or no UTF-8 have one row each, before a merge and after it") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 4});
    TestingSession sql(log, *engine);
    REQUIRE(sql("CREATE TABLE t (id VARCHAR PRIMARY KEY, n BIGINT)") == "");
    for (int n = 1; n <= 5; ++n) {
        for (const char* const key : {"", "\xFF"})
            log->append("t", 0, {{.key = key, .value = "{\"n\":" + std::to_string(n) + "}"}});
        CHECK(sql(kSum) == "2|" + std::to_string(2 * n) + "\n");
        CHECK(sql("SELECT n FROM t WHERE id = $1", {""}) == std::to_string(n) + "\n");
    }
}

TEST_CASE("times in lists do not depend on the zone of the session that reads them first") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, times TIMESTAMPTZ[])") == "");
    log->append("t", 0, {{.key = "1", .value = R"({"times":["1970-01-01 00:00:01"]})"}});
    REQUIRE(sql("SET TimeZone = 'Asia/Tokyo'") == "");
    CHECK(sql("SELECT times[1] FROM t") == "1000000\n");
}

}  // namespace
}  // namespace dlog::contract
