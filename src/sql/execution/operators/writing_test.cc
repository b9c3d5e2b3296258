/// INSERT, CREATE, DROP, ALTER, and transactions around them.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a table is a topic from its creation to its end") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql.run("CREATE TABLE events (user_id BIGINT, made TIMESTAMP, price DECIMAL(18,2)) "
                  "WITH (partitions = 3, \"retention.ms\" = 60000, 'cleanup.policy' = 'delete')")
              .tag == "CREATE TABLE");
    const auto topic = *log->find("events");
    REQUIRE(topic);
    CHECK(topic->partition_count == 3);
    CHECK(topic->fields == std::vector<Field>{{"user_id", "BIGINT"},
                                              {"made", "TIMESTAMP"},
                                              {"price", "DECIMAL(18,2)"}});
    CHECK(log->settings("events") ==
          std::map<std::string, std::string>{
              {"kind", "table"}, {"retention.ms", "60000"}, {"cleanup.policy", "delete"}});
    CHECK(sql("CREATE TABLE events (a INTEGER)").substr(0, 5) == "42P07");
    CHECK(sql("CREATE TABLE IF NOT EXISTS events (a INTEGER)") == "");
    CHECK(sql("ALTER TABLE events ADD COLUMN country VARCHAR") == "");
    CHECK(sql("ALTER TABLE events ADD COLUMN country VARCHAR").substr(0, 5) == "42701");
    CHECK(sql("ALTER TABLE events DROP COLUMN made") == "");
    CHECK((*log->find("events"))->fields.size() == 3);
    CHECK(sql("INSERT INTO events VALUES (1, 2.5, 'CH')") == "");
    CHECK(sql("SELECT * FROM events") == "1|2.50|CH\n");
    CHECK(sql.run("DROP TABLE events").tag == "DROP TABLE");
    CHECK(sql("DROP TABLE events").substr(0, 5) == "42P01");
    CHECK(sql("DROP TABLE IF EXISTS events") == "");
}

TEST_CASE("decimals below one are JSON") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE shares (a DECIMAL(3,3), b DECIMAL(3,3))") == "");
    CHECK(sql("INSERT INTO shares VALUES (0.5, -0.25)") == "");
    CHECK(*log->records("shares")[0].value == R"({"a":0.500,"b":-0.250})");
    CHECK(sql("SELECT a::DOUBLE, b::DOUBLE, _error FROM shares") == "0.5|-0.25|NULL\n");
}

TEST_CASE("settings are constant expressions, or bare words") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE w (id BIGINT) WITH (verification = true, \"retention.ms\" = 7 * 1000, "
              "\"retention.bytes\" = -1, model = log, 'compression.type' = 'lz' || 4)") == "");
    CHECK(log->settings("w") == std::map<std::string, std::string>{{"verification", "true"},
                                                                   {"retention.ms", "7000"},
                                                                   {"retention.bytes", "-1"},
                                                                   {"model", "log"},
                                                                   {"kind", "table"},
                                                                   {"compression.type", "lz4"}});
    CHECK(sql.run("CREATE TABLE v (id BIGINT) WITH (\"retention.ms\" = 1 + one)").error);
}

TEST_CASE("what a topic cannot do is refused in words") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "events", .fields = {{"a", "INTEGER"}}});
    log->append("events", 0, R"({"a":1})");
    TestingSession sql(log);
    for (const auto* text :
         {"CREATE TABLE t (id INTEGER) INHERITS (events)",
          "ALTER TABLE events ADD COLUMN b INTEGER DEFAULT 3",
          "CREATE OR REPLACE TABLE events (b INTEGER)", "UPDATE events SET a = 1",
          "DELETE FROM events WHERE a = 1", "INSERT INTO events (_key) VALUES (1) RETURNING a",
          "INSERT INTO events VALUES (1) ON CONFLICT DO NOTHING"}) {
        const auto answer = sql.run(text);
        REQUIRE_MESSAGE(answer.error.has_value(), text);
        CHECK_MESSAGE(answer.error->sqlstate == "0A000", text << ": " << answer.text());
    }
    // None of these was an internal error, after which DuckDB would reject all statements.
    CHECK(sql("SELECT count(*) FROM events") == "1\n");
}

TEST_CASE("rows become records, and read back as they were") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t",
                    .partition_count = 2,
                    .fields = {{"a", "INTEGER"},
                               {"b", "VARCHAR"},
                               {"c", "DECIMAL(30,2)"},
                               {"d", "DOUBLE"},
                               {"e", "INTEGER[]"},
                               {"f", "TIMESTAMP WITH TIME ZONE"},
                               {"g", "STRUCT(x VARCHAR)"},
                               {"h", "JSON"},
                               {"i", "BOOLEAN"}}});
    TestingSession sql(log);
    const auto answer = sql.run(
        "INSERT INTO t VALUES (1, 'a\"b', 1234567890123456789012345678.25, 'nan', [1, NULL], "
        "'2020-01-01 00:00:00+00', {'x': 'y\"'}, '{\"z\":1}', true)");
    REQUIRE_MESSAGE(!answer.error, answer.text());
    CHECK(answer.affected == 1);
    CHECK(answer.tag == "INSERT");
    CHECK(log->records("t").at(0).value ==
          R"({"a":1,"b":"a\"b","c":"1234567890123456789012345678.25","d":"NaN","e":[1,null],)"
          R"("f":"2020-01-01 00:00:00+00","g":{"x":"y\""},"h":{"z":1},"i":true})");
    CHECK(sql("SELECT * FROM t") ==
          "1|a\"b|1234567890123456789012345678.25|nan|{1,NULL}|1577836800000000|{\"x\":\"y\\\"\"}|{"
          "\"z\":1}|true\n");
}

TEST_CASE("an INSERT may name a record's own columns") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .partition_count = 2, .fields = {{"a", "INTEGER"}}});
    log->add_topic({.name = "plain"});
    TestingSession sql(log);
    CHECK(
        sql("INSERT INTO t (key, a, _partition, timestamp, headers) VALUES "
            "('k', 5, 1, '1970-01-01 00:00:01+00', MAP {'h': 'v'}), ('k', NULL, 1, NULL, NULL)") ==
        "");
    CHECK(
        sql("SELECT _key, a, _partition, _timestamp, _headers, _value FROM t WHERE _offset = 0") ==
        "k|5|1|1000000|{\"h\":\"v\"}|{\"a\":5}\n");
    CHECK(sql("SELECT key, a, value FROM t WHERE _offset = 1") == "k|NULL|NULL\n");
    CHECK(sql("INSERT INTO plain (key, value) VALUES ('x', 'y')") == "");
    CHECK(sql("INSERT INTO plain (value) SELECT 'z'") == "");
    CHECK(sql("SELECT key, value FROM plain") == "x|y\nNULL|z\n");
    CHECK(sql("INSERT INTO t (_partition, a) VALUES (2, 1)").substr(0, 5) == "22023");
    CHECK(sql("INSERT INTO t (_offset, a) VALUES (2, 1)").substr(0, 5) == "428C9");
    CHECK(sql("INSERT INTO t (value, a) VALUES ('{}', 1)").substr(0, 5) == "42601");
    CHECK(sql("INSERT INTO t (nothing) VALUES (1)").substr(0, 5) == "42703");
    CHECK(log->records("t").size() == 2);
}

TEST_CASE("a large INSERT goes to the log in pieces, and is seen at once") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .partition_count = 3, .fields = {{"n", "BIGINT"}}});
    TestingSession sql(log);
    const auto answer = sql.run("INSERT INTO t SELECT range FROM range(100000)");
    REQUIRE_MESSAGE(!answer.error, answer.text());
    CHECK(answer.affected == 100000);
    CHECK(log->greatest_write() <= 10000);
    CHECK(sql("SELECT count(*), sum(n) FROM t") == "100000|4999950000\n");
    CHECK(sql("INSERT INTO t SELECT n FROM t WHERE n < 10") == "");
    CHECK(sql("SELECT count(*) FROM t") == "100010\n");
    CHECK(sql.run("CREATE TABLE copy WITH (partitions = 2) AS SELECT n, n::VARCHAR AS s FROM t")
              .affected == 100010);
    CHECK(sql("SELECT count(*), count(DISTINCT s) FROM copy") == "100010|100000\n");
    CHECK(sql("CREATE TABLE half AS SELECT error('no') FROM t").substr(0, 5) != "");
    CHECK(!*log->find("half"));
}

TEST_CASE("a transaction is PostgreSQL's") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"n", "BIGINT"}}});
    TestingSession sql(log);
    auto& session = sql.session();
    CHECK(session.transaction() == TransactionState::kNone);
    CHECK(sql.run("COMMIT").tag == "COMMIT");  // an empty COMMIT is no error
    CHECK(sql.run("BEGIN").tag == "BEGIN");
    CHECK(session.transaction() == TransactionState::kOpen);
    CHECK(sql("BEGIN") == "");
    CHECK(sql("INSERT INTO t VALUES (1)") == "");
    CHECK(log->records("t").empty());
    CHECK(sql("COMMIT") == "");
    CHECK(log->records("t").size() == 1);
    CHECK(session.transaction() == TransactionState::kNone);

    for (const auto* wrong :
         {"SELECT absent", "no SQL", "SELECT 'x'::INTEGER FROM t", "SELECT * FROM nowhere"}) {
        CHECK(sql("BEGIN") == "");
        CHECK(sql("INSERT INTO t VALUES (2)") == "");
        CHECK(sql.run(wrong).error.has_value());
        CHECK(session.transaction() == TransactionState::kFailed);
        CHECK(sql("SELECT 1").substr(0, 5) == "25P02");
        CHECK(sql.run("COMMIT").tag == "ROLLBACK");
        CHECK(session.transaction() == TransactionState::kNone);
        CHECK(log->records("t").size() == 1);
    }
    CHECK(sql("BEGIN") == "");
    CHECK(sql("INSERT INTO t VALUES (3)") == "");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql("SELECT n FROM t") == "1\n");
    // A failure outside a transaction has no lasting effect.
    CHECK(sql.run("SELECT absent").error.has_value());
    CHECK(sql("SELECT 1") == "1\n");
}

TEST_CASE("a read-only transaction refuses every write") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    for (const auto* mode : {"BEGIN READ ONLY", "SET default_transaction_read_only = true"})
        for (const auto* write : {"INSERT INTO t VALUES (1, 2)", "UPDATE t SET n = 3",
                                  "DELETE FROM t WHERE id = 1", "CREATE TABLE u AS SELECT 1 AS n",
                                  "ALTER TABLE t ADD COLUMN m BIGINT", "DROP TABLE t"}) {
            CHECK(sql(mode) == "");
            CHECK(sql("SELECT count(*) FROM t") == "0\n");
            CHECK_MESSAGE(sql(write).starts_with("25006 cannot execute "), write);
            CHECK(sql("ROLLBACK") == "");
        }
    CHECK(sql("BEGIN READ WRITE") == "");
    CHECK(sql("INSERT INTO t VALUES (1, 2)") == "");
}

}  // namespace
}  // namespace dlog::contract
