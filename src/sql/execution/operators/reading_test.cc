/// Checks that statements read no more records from the log than they need.
#include <doctest/doctest.h>

#include <atomic>
#include <thread>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Three partitions of 20,000 records, each a second after the one before.
std::shared_ptr<TestingLog> long_log() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "events", .partition_count = 3, .fields = {{"n", "INTEGER"}}});
    for (std::int32_t partition = 0; partition < 3; ++partition) {
        std::vector<NewRecord> records(20000);
        for (std::size_t i = 0; i < records.size(); ++i)
            records[i].value = "{\"n\":" + std::to_string(i) + "}";
        log->append("events", partition, std::move(records));
    }
    return log;
}

/// Returns the result, and how many records were read for it.
std::pair<std::string, std::int64_t> read(TestingLog& log, TestingSession& sql,
                                          std::string_view text) {
    const auto before = log.records_read();
    auto answer = sql(text);
    return {std::move(answer), log.records_read() - before};
}

TEST_CASE("ranges of partition, offset and time reach the log") {
    const auto log = long_log();
    TestingSession sql(log);
    using Read = std::pair<std::string, std::int64_t>;
    CHECK(read(*log, sql,
               "SELECT sum(n) FROM events WHERE _offset BETWEEN 5 AND 6 AND _partition = 1") ==
          Read("11\n", 2));
    CHECK(read(*log, sql, "SELECT sum(n) FROM events WHERE _offset >= 19999") ==
          Read("59997\n", 3));
    CHECK(read(*log, sql,
               "SELECT count(n) FROM events "
               "WHERE _timestamp >= TIMESTAMPTZ '2020-01-01 05:33:10+00'") == Read("30\n", 30));
    CHECK(
        read(*log, sql, "SELECT count(n) FROM events WHERE timestamp > now() - INTERVAL 1 HOUR") ==
        Read("0\n", 0));
    CHECK(read(*log, sql, "SELECT n FROM events WHERE 7 = _offset AND n = 7 AND partition < 1") ==
          Read("7\n", 1));
    auto& session = sql.session();
    auto statement = session.prepare("SELECT n FROM events WHERE _offset = $1 AND _partition = $2");
    REQUIRE(statement.has_value());
    const auto before = log->records_read();
    const std::vector<std::optional<std::string>> values = {"70", "2"};
    auto rows = (*statement)->run(values);
    REQUIRE(rows.has_value());
    const auto chunk = (*rows)->next();
    REQUIRE(chunk.has_value());
    CHECK((*chunk)->columns[0].at<std::int32_t>(0) == 70);
    CHECK(log->records_read() - before == 1);
}

TEST_CASE("tables with the same columns, and parts of one, are read by themselves") {
    const auto log = std::make_shared<TestingLog>();
    for (const std::string name : {"old", "new"}) {
        log->add_topic({.name = name, .fields = {{"n", "BIGINT"}}});
        for (int i = 0; i < 3; ++i)
            log->append(name, 0, "{\"n\":" + std::to_string(name == "old" ? i : 10 * i) + "}");
    }
    TestingSession sql(log);
    CHECK(sql("SELECT 1, sum(n) FROM old UNION ALL SELECT 2, sum(n) FROM new ORDER BY 1") ==
          "1|3\n2|30\n");
    CHECK(sql("SELECT (SELECT max(n) FROM new), (SELECT max(n) FROM new AT (VERSION => 2)), "
              "(SELECT max(n) FROM new WHERE _offset < 1)") == "20|10|0\n");
}

TEST_CASE("a query that is used twice is read twice where that is faster") {
    const auto log = long_log();
    TestingSession sql(log);
    // DuckDB copies the plan of a WITH query below a LIMIT.
    const std::string twice =
        " SELECT a.n FROM e a JOIN e b USING (n) WHERE b.n > 0 ORDER BY n LIMIT 2";
    CHECK(sql("WITH e AS (SELECT n FROM events WHERE _partition = 1 AND _offset < 9)" + twice) ==
          "1\n2\n");
    CHECK(sql("CREATE TABLE t (n BIGINT PRIMARY KEY)") == "");
    CHECK(sql("CREATE TABLE u (n BIGINT PRIMARY KEY)") == "");
    CHECK(sql("INSERT INTO t VALUES (0), (1), (2), (3)") == "");
    CHECK(sql("WITH e AS (SELECT n FROM t)" + twice) == "1\n2\n");
    CHECK(sql("CREATE TEMP TABLE temporary AS SELECT n FROM t") == "");
    CHECK(sql("WITH e AS (SELECT n FROM temporary)" + twice) == "1\n2\n");
    // The transaction's own rows are read as well.
    CHECK(sql("BEGIN") == "");
    CHECK(sql("DELETE FROM t WHERE n = 1") == "");
    CHECK(sql("INSERT INTO u VALUES (7)") == "");
    CHECK(sql("WITH e AS (SELECT n FROM t)" + twice) == "2\n3\n");
    CHECK(sql("SELECT (SELECT sum(n) FROM t), (SELECT sum(n) FROM u)") == "5|7\n");
    CHECK(sql("ROLLBACK") == "");
}

TEST_CASE("a time is a filter for records, whatever their order") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t"});
    log->append("t", 0,
                {{.timestamp_ms = 5000},
                 {.timestamp_ms = 1000},
                 {.timestamp_ms = 7000},
                 {.timestamp_ms = 2000}});
    TestingSession sql(log);
    CHECK(sql("SELECT \"offset\" FROM t WHERE timestamp > TIMESTAMPTZ '1970-01-01 00:00:03+00'") ==
          "0\n2\n");
    CHECK(sql("SELECT \"offset\" FROM t WHERE timestamp <= TIMESTAMPTZ '1970-01-01 00:00:02+00'") ==
          "1\n3\n");
    CHECK(sql("SELECT count(*) FROM t WHERE timestamp > TIMESTAMPTZ '1970-01-01 00:00:03+00'") ==
          "2\n");
    CHECK(sql("SELECT max(timestamp) FROM t") == "7000000\n");
    CHECK(sql("SELECT \"offset\" FROM t ORDER BY timestamp DESC LIMIT 2") == "2\n0\n");
    log->append("t", 0, {{.timestamp_ms = INT64_MAX}, {.timestamp_ms = INT64_MIN}});
    CHECK(sql("SELECT timestamp::VARCHAR FROM t WHERE \"offset\" > 3") == "infinity\n-infinity\n");
}

TEST_CASE("count, min and max need few records or none") {
    const auto log = long_log();
    TestingSession sql(log);
    using Read = std::pair<std::string, std::int64_t>;
    CHECK(read(*log, sql, "SELECT count(*) FROM events") == Read("60000\n", 0));
    CHECK(read(*log, sql, "SELECT count(*) FROM events WHERE _offset < 10 AND _partition = 2") ==
          Read("10\n", 0));
    CHECK(read(*log, sql, "SELECT min(_offset), max(_offset) FROM events") == Read("0|19999\n", 0));
    CHECK(read(*log, sql, "SELECT _partition, count(*) FROM events GROUP BY ALL ORDER BY ALL") ==
          Read("0|20000\n1|20000\n2|20000\n", 0));
    log->erase("events", 1, 4);
    CHECK(read(*log, sql, "SELECT count(*) FROM events") == Read("59999\n", 0));
    // The log knows the number of records, but not their offsets.
    CHECK(read(*log, sql, "SELECT count(*) FROM events WHERE _offset < 10 AND _partition = 1") ==
          Read("9\n", 9));
    log->erase("events", 0, 0);
    log->erase("events", 0, 19999);
    for (const auto& [text, expected] :
         {std::pair("SELECT min(_offset), max(_offset) FROM events WHERE _partition = 0",
                    "1|19998\n"),
          std::pair("SELECT max(_timestamp) FROM events", "1577856799000000\n"),
          std::pair("SELECT max(_offset) FROM events", "19999\n")}) {
        const auto [answer, count] = read(*log, sql, text);
        CHECK(answer == expected);
        CHECK_MESSAGE(count < 5000, text);
    }
}

TEST_CASE("the newest records are read from the end") {
    const auto log = long_log();
    TestingSession sql(log);
    for (const auto& [text, expected] :
         {std::pair("SELECT n FROM events ORDER BY _timestamp DESC, _partition LIMIT 2",
                    "19999\n19999\n"),
          std::pair(
              "SELECT n, _partition FROM events ORDER BY _offset DESC, _partition LIMIT 1 OFFSET 3",
              "19998|0\n"),
          std::pair("SELECT n FROM events WHERE _partition = 1 ORDER BY timestamp DESC LIMIT 3",
                    "19999\n19998\n19997\n")}) {
        const auto [answer, count] = read(*log, sql, text);
        CHECK(answer == expected);
        CHECK_MESSAGE(count < 100, text);
    }
    // With another filter, all records may have to be read.
    CHECK(sql("SELECT n FROM events WHERE n < 3 ORDER BY _timestamp DESC LIMIT 1") == "2\n");
}

TEST_CASE("rows come in the order of the log") {
    TestingSession sql(long_log());
    const auto answer = sql.run("SELECT _partition, _offset FROM events");
    REQUIRE(answer.rows.size() == 60000);
    std::size_t misplaced = 0;
    for (std::size_t i = 0; i < answer.rows.size(); ++i)
        if (answer.rows[i] != std::vector{std::to_string(i / 20000), std::to_string(i % 20000)})
            ++misplaced;
    CHECK(misplaced == 0);
}

TEST_CASE("all tables of a statement are read as of one moment, beside a writer") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "a"});
    log->add_topic({.name = "b"});
    const auto a = *log->find("a");
    const auto b = *log->find("b");
    std::atomic<bool> is_done = false;
    std::atomic<std::int64_t> commit_count = 0;
    std::thread writer([&] {
        while (!is_done) {
            auto transaction = log->write();
            (void)transaction->add({{.topic = a}, {.topic = b}});
            (void)transaction->commit();
            ++commit_count;
        }
    });
    TestingSession sql(log);
    std::size_t wrong = 0;
    for (int i = 0; i < 50; ++i) {
        const auto before = log->calls_of_ranges();
        const auto answer = sql.run(
            "SELECT (SELECT count(value IS NULL) FROM a), (SELECT count(value IS NULL) FROM b), "
            "(SELECT count(*) FROM a)");
        REQUIRE(!answer.error);
        const auto& row = answer.rows.at(0);
        if (row[0] != row[1] || row[0] != row[2]) ++wrong;
        CHECK(log->calls_of_ranges() - before == 1);
    }
    CHECK(wrong == 0);

    CHECK(sql(kBeginRepeatableRead) == "");
    const auto first = sql("SELECT count(*) FROM a");
    // The next commit to be counted may precede the snapshot, but the one after it cannot.
    for (const auto wanted = commit_count + 2; commit_count < wanted;) std::this_thread::yield();
    for (int i = 0; i < 20; ++i) CHECK(sql("SELECT count(*) FROM a") == first);
    CHECK(sql("COMMIT") == "");
    is_done = true;
    writer.join();
    CHECK(sql("SELECT count(*) FROM a") != first);
}

TEST_CASE("AT reads a topic as it was") {
    TestingSession sql(long_log());
    CHECK(sql("SELECT count(*) FROM events AT (VERSION => 10)") == "30\n");
    REQUIRE(sql("SET time_travel_by = record_time") == "");
    CHECK(sql("SELECT max(n) FROM events AT (TIMESTAMP => TIMESTAMPTZ '2020-01-01 00:00:04+00')") ==
          "4\n");
    CHECK(sql("SELECT count(*) FROM events AT (TIMESTAMP => now() - INTERVAL 1 DAY)") == "60000\n");
    CHECK(sql("SELECT count(*) FROM events AT (COLOUR => 1)").substr(0, 5) == "42601");
}

TEST_CASE("what the log refuses is refused, however the statement says it") {
    const auto log = long_log();
    log->forbid("events");
    TestingSession sql(log);
    for (const auto* text :
         {"SELECT * FROM events", "SELECT count(*) FROM events", "INSERT INTO events VALUES (1)",
          "DROP TABLE events", "SELECT 1 WHERE EXISTS (FROM events)"})
        CHECK_MESSAGE(sql(text).substr(0, 5) == "42501", text);
}

TEST_CASE("the search for the last offset ends if compaction empties the partition meanwhile") {
    struct CompactingLog : TestingLog {
        std::unique_ptr<Cursor> read(Scan scan) override {
            if (++read_count == 2) erase("t", 0, 1);
            return TestingLog::read(std::move(scan));
        }
        int read_count = 0;
    };
    const auto log = std::make_shared<CompactingLog>();
    log->add_topic({.name = "t"});
    for (int i = 0; i < 3; ++i) log->append("t", 0, "{}");
    for (const int offset : {0, 2}) log->erase("t", 0, offset);
    TestingSession sql(log);
    // Outside a transaction, the session retries the statement by itself.
    REQUIRE(sql("BEGIN") == "");
    CHECK(sql("SELECT min(_offset), max(_offset) FROM t").substr(0, 5) == "40001");
}

}  // namespace
}  // namespace dlog::contract
