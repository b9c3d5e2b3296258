/// An index finds the same rows as a scan, however the row store changes meanwhile.
#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <random>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// EXPLAIN shows this operator if an index has found the rows.
constexpr std::string_view kByIndex = "COLUMN_DATA_SCAN";

/// Appending `|| ''` to the column prevents index use.
void compare_with_scan(TestingSession& sql, const std::string& from, const std::string& column,
                       const std::string& value) {
    const std::string select = "SELECT subject, predicate, object, source, _offset FROM " + from;
    const std::string order = "'" + value + "' ORDER BY _offset, subject, predicate, object";
    CAPTURE(from);
    CAPTURE(value);
    const Answer found = sql.run(select + " WHERE " + column + " = " + order);
    REQUIRE_FALSE(found.error.has_value());
    REQUIRE(found.text() == sql(select + " WHERE " + column + " || '' = " + order));
}

TEST_CASE("facts are found by subject and object: now, in the past, and in an old transaction") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 9, .threads = 1});
    TestingSession sql(log, *engine);
    TestingSession old(log, *engine);
    REQUIRE(sql("CREATE FACTS f") == "");
    std::mt19937 random(7);
    const auto name = [&](const char* kind) {
        return "<urn:" + (kind + std::to_string(random() % 4)) + ">";
    };
    for (int step = 0; step < 120; ++step) {
        const std::string fact =
            "'" + name("s") + "', '" + name("p") + "', '" + name("o") + "', ''";
        if (random() % 4 == 0) {
            REQUIRE(sql("DELETE FROM f WHERE subject = '" + name("s") + "' AND object = '" +
                        name("o") + "'") == "");
        } else {
            REQUIRE(sql("INSERT OR REPLACE INTO f (subject, predicate, object, graph, source) "
                        "VALUES (" +
                        fact + ", '" + std::to_string(step) + "')") == "");
        }
        if (step % 25 == 0) {
            if (step > 0) REQUIRE(old("COMMIT") == "");
            REQUIRE(old(kBeginRepeatableRead) == "");
        }
        const std::string end = std::to_string(random() % (log->records("f").size() + 1));
        const bool is_subject = step % 2 == 0;
        const std::string column = is_subject ? "subject" : "object";
        compare_with_scan(sql, "f", column, name(is_subject ? "s" : "o"));
        compare_with_scan(old, "f", column, name(is_subject ? "s" : "o"));
        compare_with_scan(sql, "f AT (VERSION => " + end + ")", column,
                          name(is_subject ? "s" : "o"));
    }
    CHECK(sql("EXPLAIN SELECT * FROM f WHERE subject = '<urn:s1>'").contains(kByIndex));
    CHECK_FALSE(sql("EXPLAIN SELECT * FROM f WHERE subject || '' = '<urn:s1>'").contains(kByIndex));
}

TEST_CASE("a value that many facts have is scanned for, and the transaction's own facts are seen") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE FACTS f") == "");
    REQUIRE(sql("INSERT INTO f (subject, predicate, object, graph) "
                "SELECT '<urn:all>', '<urn:has>', '<urn:o' || range || '>', '' FROM range(500)") ==
            "");
    CHECK_FALSE(sql("EXPLAIN SELECT * FROM f WHERE subject = '<urn:all>'").contains(kByIndex));
    CHECK(sql("SELECT count(*) FROM f WHERE subject = '<urn:all>'") == "500\n");
    CHECK(sql("EXPLAIN SELECT * FROM f WHERE subject = '<urn:all>' AND object = '<urn:o7>'")
              .contains(kByIndex));
    REQUIRE(sql("BEGIN") == "");
    REQUIRE(sql("INSERT INTO f (subject, predicate, object, graph) VALUES ('<urn:x>', '<urn:p>', "
                "'<urn:o7>', '')") == "");
    CHECK(sql("SELECT subject FROM f WHERE object = '<urn:o7>' ORDER BY 1") ==
          "<urn:all>\n<urn:x>\n");
}

TEST_CASE("a key that is no UTF-8 is not taken for the text that it is shown as") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE t (id VARCHAR PRIMARY KEY, n INTEGER)") == "");
    log->append("t", 0, {{.topic = nullptr, .key = "\xFF", .value = R"({"n":1})"}});
    CHECK(sql("SELECT n FROM t WHERE id = $1", {"\\xFF"}) == "");
}

TEST_CASE("rows are found by their keys after DuckDB has moved them in the file") {
    const auto dir =
        std::filesystem::temp_directory_path() / ("dlog-lookup-" + std::to_string(getpid()));
    const auto log = std::make_shared<TestingLog>();
    {
        const auto engine = *open_engine({.tables_dir = dir, .table_tail_records = 1000});
        TestingSession sql(log, *engine);
        TestingSession old(log, *engine);
        // The index is built after a few lookups. `step` is the distance between the remaining ids.
        const auto check = [](TestingSession& session, int step) {
            for (int id = 0; id < 60'000; id += 2'999)
                REQUIRE(session("SELECT n FROM t WHERE id = $1", {std::to_string(id)}) ==
                        (id % step == 0 ? std::to_string(id) + "\n" : ""));
        };
        REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT, filler VARCHAR)") == "");
        // Each merge writes enough for a checkpoint, which combines half-empty row groups.
        REQUIRE(sql("INSERT INTO t SELECT range, range, repeat(md5(range::VARCHAR), 20) "
                    "FROM range(60000)") == "");
        REQUIRE(old(kBeginRepeatableRead) == "");
        check(old, 1);
        REQUIRE(sql("DELETE FROM t WHERE id % 2 <> 0") == "");
        check(sql, 2);
        check(old, 1);
        REQUIRE(old("COMMIT") == "");
        REQUIRE(sql("DELETE FROM t WHERE id % 6 <> 0") == "");
        check(sql, 6);
        REQUIRE(old(kBeginRepeatableRead) == "");
        check(old, 6);
        REQUIRE(sql("INSERT INTO t SELECT range, range, repeat(md5(range::VARCHAR), 20) "
                    "FROM range(60000) WHERE range % 6 <> 0") == "");
        check(sql, 1);
        check(old, 6);
    }
    std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace dlog::contract
