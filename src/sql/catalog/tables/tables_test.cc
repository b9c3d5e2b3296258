/// Topics as tables: their columns, and which data is read.
#include <doctest/doctest.h>

#include <functional>
#include <map>

#include "contract/topic_name.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::shared_ptr<TestingLog> events_log() {
    auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "events",
                    .partition_count = 2,
                    .fields = {{"user_id", "BIGINT"}, {"action", "VARCHAR"}}});
    log->add_topic({.name = "plain"});
    log->add_topic({.name = "__hidden", .is_internal = true});
    log->append("events", 0, R"({"user_id":7,"action":"buy"})");
    log->append("events", 0, R"({"user_id":"eight","action":"look"})");
    log->append("events", 1, R"({"user_id":9})");
    return log;
}

TEST_CASE("SELECT * shows the declared columns, and those of every record if there are none") {
    TestingSession sql(events_log());
    CHECK(sql("SELECT * FROM events WHERE _partition = 0") == "7|buy\nNULL|look\n");
    const auto plain = sql.run("SELECT * FROM plain");
    std::string names;
    for (const auto& column : plain.columns) names += column.name + " ";
    CHECK(names == "partition offset timestamp key value headers ");
    CHECK(sql("SELECT _partition, _offset, _timestamp, _value FROM events WHERE user_id = 9") ==
          "1|0|1577836800000000|{\"user_id\":9}\n");
    CHECK(sql("SELECT count(*) FROM public.events") == "3\n");
    CHECK(sql("SELECT count(*) FROM Events") == "3\n");
}

TEST_CASE("a name also finds the only topic that is the same but for case") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE \"OddQ\" (id BIGINT)") == "");
    CHECK(sql("INSERT INTO oddq VALUES (1)") == "");
    CHECK(sql("SELECT id FROM ODDQ") == "1\n");
    CHECK(sql("SELECT id FROM \"oddq\"").starts_with("42P01"));
    log->add_topic({.name = "ODDQ"});
    CHECK(sql("SELECT id FROM \"OddQ\"") == "1\n");
    CHECK(sql("SELECT id FROM oddq").starts_with("42P01"));

    // A topic that is hidden from the user does not make the name ambiguous.
    const std::map<std::string, int, std::less<>> topics = {{"Ab", 1}, {"aB", 2}};
    const auto is_known = [](std::string_view name) { return name != "aB"; };
    CHECK(name_of_topic(topics, "AB", is_known) == "Ab");
    CHECK(name_of_topic(topics, "aB", is_known) == "Ab");
}

TEST_CASE("a name without quotes never means the topic with capitals if both exist") {
    const auto log = std::make_shared<TestingLog>();
    for (const char* const name : {"Twin", "twin"})
        log->add_topic({.name = name, .fields = {{"id", "INT", true}, {"n", "INT"}}});
    log->add_topic({.name = "v", .view = "FROM Twin"});
    TestingSession sql(log);
    CHECK(sql("INSERT INTO \"Twin\" VALUES (1, 1)") == "");
    for (const std::string statement :
         {"DELETE FROM public.Twin", "EXPLAIN ANALYZE DELETE FROM Twin",
          "MERGE INTO Twin USING range(1) ON true WHEN MATCHED THEN DELETE"}) {
        CAPTURE(statement);
        CHECK(sql("INSERT INTO Twin VALUES (1, 3)") == "");
        std::ignore = sql(statement);
        CHECK(sql("FROM twin") == "");
    }
    CHECK(sql("INSERT INTO Twin VALUES (1, 3)") == "");
    CHECK(sql("UPDATE Twin SET n = 2") == "");
    for (const std::string statement : {"FROM Twin", "FROM Twin WHERE id = 1", "FROM v"})
        CHECK_MESSAGE(sql(statement) == "1|2\n", statement);
    // The argument is a string, and so keeps its case.
    CHECK(sql("FROM query_table('Twin')") == "1|1\n");
    CHECK(sql("SELECT a.n, b.n, c.n FROM \"Twin\" a, twin b, TWIN c") == "1|2|2\n");
}

TEST_CASE("names without an underscore mean the record's, unless the statement has its own") {
    const auto log = events_log();
    log->add_topic({.name = "prices", .fields = {{"key", "INTEGER"}, {"value", "DOUBLE"}}});
    log->append("prices", 0, R"({"key":1,"value":2.5})");
    TestingSession sql(log);
    CHECK(sql("SELECT user_id, COUNT(*) AS event_count FROM events "
              "WHERE timestamp > NOW() - INTERVAL '1 hour' GROUP BY user_id") == "");
    CHECK(sql("SELECT offset, partition FROM events WHERE action = 'look'").substr(0, 5) ==
          "42601");
    CHECK(sql("SELECT \"offset\", partition FROM events WHERE action = 'look'") == "1|0\n");
    CHECK(sql("SELECT key, value FROM prices") == "1|2.5\n");
    CHECK(sql("SELECT value FROM prices JOIN events ON user_id = 7") == "2.5\n");
    CHECK(sql("SELECT upper(action) AS key, count(*) FROM events GROUP BY key ORDER BY key") ==
          "BUY|1\nLOOK|1\nNULL|1\n");
}

TEST_CASE("_error says why a column is NULL") {
    const auto log = events_log();
    log->append("events", 1, "no JSON");
    log->append("events", 1, "[1]");
    TestingSession sql(log);
    CHECK(sql("SELECT _offset, _error FROM events WHERE _partition = 0") ==
          "0|NULL\n1|user_id: \"eight\" is not a valid BIGINT\n");
    CHECK(
        sql("SELECT action, _error FROM events WHERE _error LIKE 'the value%' ORDER BY _offset") ==
        "NULL|the value is not valid JSON: invalid literal\nNULL|the value is not a JSON object\n");
}

TEST_CASE("_error names the first column that does not fit, whatever else is read") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"a", "BIGINT"}, {"b", "BIGINT"}, {"c", "BIGINT"}}});
    log->append("t", 0, R"({"a":1,"b":"x","c":"y"})");
    TestingSession sql(log);
    for (const std::string columns : {"", "a, ", "b, ", "c, ", "c, b, ", "_value, c, "}) {
        CAPTURE(columns);
        CHECK(sql("SELECT " + columns + "_error FROM t")
                  .ends_with("b: \"x\" is not a valid BIGINT\n"));
    }
}

TEST_CASE("bytes that are no UTF-8 show as escapes") {
    const auto log = events_log();
    log->append("plain", 0, {{.key = "k\xFF", .value = std::string("a\0b", 3)}});
    TestingSession sql(log);
    CHECK(sql("SELECT key, length(value) FROM plain") == "k\\xFF|3\n");
}

TEST_CASE("headers are a map") {
    const auto log = events_log();
    log->append("plain", 0, {{.headers = {{"a", "1"}, {"b", std::nullopt}, {"a", "2"}}}, {}});
    TestingSession sql(log);
    CHECK(sql("SELECT headers['a'], headers, key, value FROM plain") ==
          "2|{\"a\":\"2\",\"b\":null}|NULL|NULL\nNULL|{}|NULL|NULL\n");
}

TEST_CASE("every type that a column can have is read from JSON") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t",
                    .fields = {{"a", "SMALLINT"},
                               {"b", "BOOLEAN"},
                               {"c", "DECIMAL(18,2)"},
                               {"d", "DATE"},
                               {"e", "TIMESTAMP WITH TIME ZONE"},
                               {"f", "INTEGER[]"},
                               {"g", "STRUCT(x INTEGER)"},
                               {"h", "JSON"},
                               {"i", "UUID"},
                               {"j", "VARCHAR"}}});
    log->append("t", 0,
                R"({"a":12.0,"b":true,"c":1.25,"d":"1970-01-03","e":"1970-01-01 00:00:01+00",
                    "f":[1,null,3],"g":{"x":5},"h":{"y":"z"},
                    "i":"00000000-0000-0000-0000-000000000001","j":"text"})");
    log->append("t", 0, R"({"a":40000,"b":1,"c":"x","f":["a"]})");
    TestingSession sql(log);
    CHECK(sql("SELECT * FROM t LIMIT 1") ==
          "12|true|1.25|2|1000000|{1,NULL,3}|{\"x\":5}|{\"y\":\"z\"}|"
          "00000000-0000-0000-0000-000000000001|text\n");
    CHECK(sql("SELECT a, c, f, _error FROM t WHERE _offset = 1") ==
          "NULL|NULL|NULL|a: 40000 is not a valid SMALLINT\n");
}

TEST_CASE("the catalog lists topics, not those of the nodes") {
    TestingSession sql(events_log());
    CHECK(sql("SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' "
              "ORDER BY 1") == "events\nplain\n");
    CHECK(sql("SELECT table_schema, table_name FROM information_schema.tables WHERE table_name = "
              "'plain'") == "public|plain\n");
    CHECK(sql("SELECT count(*) FROM __hidden") == "0\n");
    CHECK(sql("SELECT 1 FROM absent").substr(0, 5) == "42P01");
    CHECK(sql("SELECT absent FROM events").substr(0, 5) == "42703");
}

TEST_CASE("a STRUCT ignores undeclared members and reads absent ones as NULL, at any depth") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t",
                    .fields = {{"s", "STRUCT(a INTEGER, b STRUCT(c INTEGER, d VARCHAR))"},
                               {"l", "STRUCT(a INTEGER)[]"},
                               {"m", "MAP(VARCHAR, STRUCT(a INTEGER, b BLOB))"}}});
    log->append("t", 0, R"({"s":{"x":1,"b":{"d":1.50,"y":[]}},"l":[{},null,{"z":0,"a":2}],
                            "m":{"k":{"a":3,"z":0}}})");
    log->append("t", 0, R"({"s":{"a":1.5,"x":1},"l":[7]})");
    TestingSession sql(log);
    CHECK(sql("SELECT s.a, s.b.c, s.b.d, l[3].a, m['k'].a, _error FROM t WHERE _offset = 0") ==
          "NULL|NULL|1.50|2|3|NULL\n");
    CHECK(sql("SELECT s, l, _error FROM t WHERE _offset = 1")
              .starts_with(R"(NULL|NULL|s: {"a":1.5,"x":1} is not a valid STRUCT)"));
}

TEST_CASE("an UPDATE keeps the undeclared members of a STRUCT that it does not change") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE t (id INT PRIMARY KEY, n INT, s STRUCT(a INT, b INT))") == "");
    log->append("t", 0, {{.key = "1", .value = R"({"s":{"a":1,"x":2},"y":3})"}});
    CHECK(sql("UPDATE t SET n = 5 WHERE id = 1") == "");
    const std::string kept = R"({"id":1,"n":5,"s":{"a":1,"x":2},"y":3})";
    CHECK(*log->records("t").back().value == kept);
    CHECK(sql("SELECT dlog_row(t, _rest) FROM t") == kept + '\n');
    CHECK(sql("ALTER TABLE t RENAME s TO r") == "");
    CHECK(sql("ALTER TABLE t ALTER r TYPE STRUCT(a INT, x INT)").contains("would lose them"));
    CHECK(sql("UPDATE t SET r = NULL") == "");
    CHECK(*log->records("t").back().value == R"({"id":1,"n":5,"y":3})");
}

TEST_CASE("a table copy does not mistake a column for the record part of the same name") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE a AS SELECT 1 AS id, 'x' AS _value") == "");
    CHECK(sql("ALTER TABLE a ADD PRIMARY KEY (id)").contains("shadows the system column"));
    REQUIRE(sql("CREATE TABLE b AS SELECT 1 AS id, 'x' AS _Timestamp, 2 AS _headers") == "");
    CHECK(sql("ALTER TABLE b RENAME TO c") == "");
    CHECK(sql("FROM c") == "1|x|2\n");
}

TEST_CASE("RENAME TO and ADD PRIMARY KEY keep undeclared members") {
    for (const std::string key : {"PRIMARY KEY (n)", "COLUMN id SERIAL PRIMARY KEY"}) {
        const auto log = std::make_shared<TestingLog>();
        TestingSession sql(log);
        REQUIRE(sql("CREATE TABLE t (n INT, s STRUCT(a INT))") == "");
        const std::string members = R"("s":{"a":1,"x":2},"y":3})";
        log->append("t", 0, R"({"n":7,)" + members);
        REQUIRE(sql("ALTER TABLE t RENAME TO u") == "");
        REQUIRE(sql("ALTER TABLE u ADD " + key) == "");
        REQUIRE(sql("ALTER TABLE u RENAME TO v") == "");
        CHECK(*log->records("v").back().value ==
              (key.contains("id") ? R"({"n":7,"id":1,)" : R"({"n":7,)") + members);
    }
}

}  // namespace
}  // namespace dlog::contract
