/// The expected values are PostgreSQL 15's.
#include <algorithm>

#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Each pair is a statement, and its rows or its SQLSTATE.
void check_statements(TestingSession& sql,
                      std::initializer_list<std::pair<std::string, std::string>> cases) {
    for (const auto& each : cases) {
        CAPTURE(each.first);
        const Answer answer = sql.run(each.first);
        CHECK((answer.error ? answer.error->sqlstate : answer.text()) == each.second);
    }
}

TEST_CASE("char(n) is padded, and its trailing spaces do not count") {
    for (const std::string table : {"TABLE t (c char(4)", "TABLE t (c char(4) PRIMARY KEY",
                                    "TEMP TABLE t (c char(4) PRIMARY KEY"}) {
        CAPTURE(table);
        TestingSession sql(std::make_shared<TestingLog>());
        REQUIRE(sql("CREATE " + table + ", v varchar(4), x text, a char(2)[])") == "");
        check_statements(
            sql,
            {
                {"INSERT INTO t VALUES ('ab     ', 'ab     ', 'ab ', '{\"a \"}') RETURNING c, v",
                 "ab  |ab  \n"},
                {"INSERT INTO t (c) VALUES ('abcde')", "22001"},
                {"INSERT INTO t (c, a) VALUES ('b', '{abc}')", "22001"},
                {"SELECT c, a FROM t WHERE c = 'ab '", "ab  |{\"a \"}\n"},
                {"SELECT length(c), octet_length(c), c || '.', c::text, concat(c, '.') FROM t",
                 "2|4|ab.|ab|ab  .\n"},
                {"SELECT c = v, c = x, c::text = 'ab ', c = 'ab '::text, c IN ('ab ', 'z'), (c, 1) "
                 "= ('ab ', 1), a[1] = 'a ' FROM t",
                 "true|false|false|false|true|true|true\n"},
                {"SELECT c LIKE 'ab', c LIKE 'ab_%', c ~ 'b$', c::text LIKE 'ab', c LIKE ANY "
                 "(ARRAY['ab']) FROM t",
                 "false|true|false|true|false\n"},
                {"SELECT count(*) FROM t JOIN t u ON t.c = u.v", "1\n"},
                {"SELECT v IN (SELECT c FROM t u WHERE u.x = t.x) FROM t", "true\n"},
                {"SELECT c, max(c) FROM (SELECT c FROM t UNION ALL SELECT 'ab'::char(4)) u GROUP "
                 "BY c",
                 "ab  |ab  \n"},
                {"SELECT count(*) FROM (SELECT c FROM t UNION SELECT 'ab ') u", "1\n"},
                {"SELECT coalesce(nullif(c, 'ab '), ' ') = '  ' FROM t", "true\n"},
                {"SELECT to_json(u) FROM (SELECT c FROM t) u", "{\"c\":\"ab  \"}\n"},
                {"SELECT json_agg(u) FROM (SELECT c FROM t) u", "[{\"c\":\"ab  \"}]\n"},
                {"SELECT x::char(5), 'abc'::char(2), 'a '::bpchar, 'abc'::char FROM t",
                 "ab   |ab|a |a\n"},
            });
        if (table.ends_with("KEY")) CHECK(sql("UPDATE t SET c = 'ab ' RETURNING c") == "ab  \n");
        CHECK(sql("SELECT c FROM t WHERE c = $1", {"ab  "}) == "ab  \n");
        CHECK(sql("SELECT c FROM t WHERE c = ANY ($1)", {"{\"ab \"}"}) == "ab  \n");
    }
}

TEST_CASE("an unmatched row of an outer join is NULL, also if it has a char(n)") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2), a char(2)[], n int)") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('a', NULL, 1)") == "");
    const std::string from = " FROM generate_series(1, 2) i LEFT JOIN t ON n = i";
    check_statements(sql, {{"SELECT json_agg(t ORDER BY i)" + from + " WHERE i = 2", "[null]\n"},
                           {"SELECT coalesce(to_json(t)::text, '-')" + from + " ORDER BY i",
                            "{\"c\":\"a \",\"a\":null,\"n\":1}\n-\n"}});
}

TEST_CASE("the trailing spaces of an array's char(n) elements do not count") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (a char(2)[])") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('{a}')") == "");
    check_statements(
        sql,
        {{R"(SELECT a @> '{"a "}', a && '{"a "}', '{"a "}' <@ a FROM t)", "true|true|true\n"},
         {"SELECT array_position(a, 'a '), cardinality(array_remove(a, 'a ')) FROM t", "1|0\n"},
         {"SELECT x = 'a ', n FROM t, unnest(a) WITH ORDINALITY u (x, n)", "true|1\n"},
         {"SELECT ARRAY(SELECT a[1] FROM t)", "{\"a \"}\n"}});
}

TEST_CASE("a query that would lose the padding of a result is rejected") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2), d char(3))") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('a', 'a'), (NULL, 'a')") == "");
    for (const std::string query : {
             "SELECT DISTINCT row(coalesce(c, d)) FROM t",
             "SELECT row(c) FROM t WHERE c = d UNION SELECT row(d) FROM t",
             "SELECT greatest(row(c, 7), row(d, 0)) FROM t",
             "SELECT greatest(c, d) FROM t",
             "SELECT row(c) FROM t GROUP BY 1",
             "SELECT row(coalesce(c, d)) FROM t ORDER BY 1",
             "SELECT r, r FROM (SELECT t AS r FROM t) u",
             "SELECT 1 FROM (SELECT row(c) AS r FROM t) u WHERE r = row('a ')",
             "SELECT c FROM t INTERSECT SELECT d FROM t",
             "SELECT coalesce(c, d) FROM t EXCEPT SELECT 'z'",
             "SELECT coalesce(c, d) FROM t GROUP BY ROLLUP (coalesce(c, d))",
             "SELECT lag(coalesce(c, d)) OVER () FROM t",
             "SELECT mode(coalesce(c, d)) FROM t",
             "SELECT row(max(coalesce(c, d), 2)) FROM t",
             "SELECT ((w).r).c = 'a ' FROM (SELECT u AS w FROM (SELECT t AS r FROM t) u) v",
             "SELECT to_json(r) FROM (SELECT row(c) AS r FROM t UNION SELECT row(d) FROM t) u",
             "SELECT to_json(r), count(*) OVER (PARTITION BY r) FROM (SELECT t AS r FROM t) u",
             "CREATE TABLE u AS SELECT t AS r FROM t",
             "SELECT (ARRAY[c, d])[1] FROM t",
             "SELECT x FROM t, unnest(ARRAY[c, d]) u (x)",
             "SELECT (SELECT x) FROM (SELECT coalesce(c, d) AS x FROM t) u",
             "WITH RECURSIVE u (x) AS (SELECT coalesce(c, d) FROM t UNION SELECT x FROM u) "
             "SELECT x FROM u",
             "CREATE TABLE u AS SELECT coalesce(c, d) AS x FROM t",
             "CREATE MATERIALIZED VIEW u AS SELECT coalesce(c, d) AS x FROM t",
             "CREATE TABLE u (x bpchar)",
         })
        check_statements(sql, {{query, "0A000"}});
    check_statements(sql, {{"SELECT DISTINCT row(d::text) FROM t", "(a)\n"},
                           {"SELECT d FROM t INTERSECT SELECT d FROM t", "a  \n"},
                           {"SELECT d FROM t EXCEPT SELECT 'z'", "a  \n"},
                           {"SELECT max(coalesce(c, '')), min(coalesce(c, '')) FROM t", "a |\n"},
                           {"SELECT coalesce(c, 'x '::text) FROM t ORDER BY 1", "a \nx \n"},
                           {"SELECT c FROM t WHERE c IN ('a '::text, 'b'::text)", "a \n"},
                           {"SELECT greatest(c, d)::text FROM t", "a\na\n"}});
}

TEST_CASE("a char(n) that is selected from a row is still a char(n)") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2), x text)") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('a', 'a')") == "");
    const std::string json = R"({"c":"a ","x":"a"})";
    for (const std::string rows :
         {"SELECT t AS r FROM t", "SELECT t AS r FROM t UNION ALL SELECT t FROM t WHERE x = ''"}) {
        const std::string from = " FROM (" + rows + ") u";
        check_statements(
            sql, {{"SELECT (r).c, (r).c = 'a ', (r).x = 'a '" + from, "a |true|false\n"},
                  {"SELECT to_json(r), (r).c = 'a', length((r).c)" + from, json + "|true|1\n"},
                  {"SELECT r" + from, json + "\n"}});
    }
    // Each of these fields depends on all others.
    std::string arms;
    for (int n = 0; n < 30; ++n)
        arms += " WHEN " + std::to_string(n) + " THEN struct_pack(c := (r).c)";
    CHECK(sql("WITH RECURSIVE w (r, n) AS (SELECT struct_pack(c := c), 1 FROM t UNION ALL "
              "SELECT CASE n" +
              arms + " END, n + 1 FROM w WHERE n < 2) SELECT max(n) FROM w") == "2\n");
}

TEST_CASE("a literal of the same length does not make the length of a char(n) unknown") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2))") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('a'), (NULL)") == "");
    const std::string from = " FROM (SELECT coalesce(c, 'no') AS c FROM t) u ORDER BY c";
    check_statements(sql, {{"SELECT c, c LIKE '_ ', to_json(u)" + from,
                            "a |true|{\"c\":\"a \"}\nno|false|{\"c\":\"no\"}\n"}});
}

TEST_CASE("a result that mixes lengths keeps the padding of each value") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (n int PRIMARY KEY, c char(2), d char(3), a char(2)[])") == "");
    REQUIRE(sql("INSERT INTO t VALUES (1, 'a', 'a', '{a}'), (2, NULL, 'b', NULL)") == "");
    const std::string mixed = "(SELECT n, coalesce(c, d) AS x FROM t)";
    check_statements(
        sql,
        {
            {"SELECT coalesce(c, ''), coalesce(c, ' '), nullif(d, 'b') FROM t ORDER BY n",
             "a |a |a  \n| |NULL\n"},
            {"SELECT CASE n WHEN 1 THEN c ELSE d END AS x FROM t ORDER BY x DESC", "b  \na \n"},
            {"SELECT c FROM t WHERE n = 1 UNION ALL SELECT d FROM t WHERE n = 2 ORDER BY 1",
             "a \nb  \n"},
            {"SELECT d FROM t UNION SELECT 'b  ' UNION SELECT 'c' ORDER BY 1", "a  \nb  \nc\n"},
            {"SELECT count(*), x FROM " + mixed + " u GROUP BY x HAVING x = 'b'", "1|b  \n"},
            {"SELECT DISTINCT x FROM " + mixed + " u ORDER BY 1", "a \nb  \n"},
            {"SELECT x, length(x), x || '.' FROM " + mixed + " u WHERE x = 'a'", "a |1|a.\n"},
            {"WITH u AS " + mixed + " SELECT u.x FROM u, u v WHERE u.x = v.x AND v.x = 'b'",
             "b  \n"},
            {"SELECT x FROM " + mixed + " u WHERE x IN (SELECT d FROM t WHERE n = u.n) ORDER BY n",
             "a \nb  \n"},
            {"SELECT x FROM " + mixed +
                 " u JOIN LATERAL (SELECT d FROM t WHERE n = u.n) v ON x = d ORDER BY n",
             "a \nb  \n"},
            {"SELECT (SELECT coalesce(c, '') FROM t WHERE n = 1), (SELECT coalesce(c, d) FROM t "
             "WHERE n = u.n) FROM t u ORDER BY n",
             "a |a \na |b  \n"},
            {"SELECT array_agg(x ORDER BY x) FROM " + mixed + " u", "{\"a \",\"b  \"}\n"},
            {"SELECT array_append(a, d), a || a, a || d FROM t WHERE n = 1",
             "{\"a \",\"a  \"}|{\"a \",\"a \"}|{\"a \",\"a  \"}\n"},
            {"SELECT x FROM t, unnest(a) u (x)", "a \n"},
            {"SELECT x, (SELECT d) FROM t, LATERAL (SELECT c AS x) u WHERE n = 1", "a |a  \n"},
            {"SELECT unnest(ARRAY[c, d]) FROM t WHERE n = 1", "a \na  \n"},
            {"SELECT x FROM (VALUES ('a'::char(2)), ('b'::char(3))) u (x)", "a \nb  \n"},
            {"SELECT row(c, coalesce(d, '')), (c || ' ')::bpchar FROM t WHERE n = 1",
             "(\"a \",\"a  \")|a \n"},
            {"UPDATE t SET d = 'b' WHERE n = 2 RETURNING coalesce(c, d)", "b  \n"},
        });
    CHECK(sql("SELECT coalesce(c, $1) FROM t ORDER BY n", {"no"}) == "a \nno\n");
    // Which of two equal values stays is not defined.
    const std::string once = sql("SELECT c FROM t WHERE n = 1 UNION SELECT d FROM t WHERE n = 1");
    CHECK((once == "a \n" || once == "a  \n"));
}

TEST_CASE("a table that is created from a query keeps char(n)") {
    for (const std::string kind : {"TABLE", "TEMP TABLE", "MATERIALIZED VIEW"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        check_statements(sql, {{"CREATE TABLE t (c char(2), a char(2)[])", ""},
                               {"INSERT INTO t VALUES ('a', '{a}')", ""},
                               {"CREATE " + kind + " u AS SELECT c, a, c::text AS x FROM t", ""},
                               {"SELECT c, a, x FROM u WHERE c = 'a '", "a |{\"a \"}|a\n"}});
    }
}

TEST_CASE("CREATE TABLE AS keeps lengths and precisions") {
    for (const std::string kind : {"TABLE", "TEMP TABLE"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        check_statements(
            sql,
            {{"CREATE TABLE t (v varchar(2), m time(0))", ""},
             {"CREATE " + kind + " u AS SELECT v, m, v::varchar(1) AS w, v || v AS x FROM t", ""},
             {"INSERT INTO u (v) VALUES ('abc')", "22001"},
             {"INSERT INTO u (w) VALUES ('ab')", "22001"},
             {"INSERT INTO u (m, x) VALUES ('1:00:00.6', 'abcde')", ""},
             {"SELECT m::text, x FROM u", "01:00:01|abcde\n"}});
    }
}

TEST_CASE("a parameter that is cast to text keeps its trailing spaces beside a char(n)") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2) PRIMARY KEY)") == "");
    REQUIRE(sql("INSERT INTO t VALUES ('a')") == "");
    CHECK(sql("SELECT c FROM t WHERE c = $1::text", {"a "}) == "");
    CHECK(sql("SELECT c FROM t WHERE c = $1::text", {"a"}) == "a \n");
    CHECK(sql("SELECT c FROM t WHERE c = $1::varchar", {"a "}) == "a \n");
    CHECK(sql("SELECT c = CAST($1 AS text), $1::text FROM t", {"a "}) == "false|a \n");
}

TEST_CASE("a change from char(n) to text does not show the padding of records") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE TABLE t (k char(2) PRIMARY KEY, c char(3))") == "");
    log->append("t", 0, {{.topic = nullptr, .key = "k", .value = R"({"c":"a  "})"}});
    check_statements(
        sql,
        {{"ALTER TABLE t ALTER c TYPE text", ""},
         {"ALTER TABLE t ALTER k TYPE text", ""},
         {"SELECT k, c FROM t", "k|a\n"},
         {"CREATE STREAM l (c char(3), d char(3), a char(3)[])", ""},
         {R"(INSERT INTO l (_value) VALUES ('{"c":"a  ","d":"b","a":["x ", "y"]}'), ('?'))", ""},
         {"ALTER TABLE l ALTER d TYPE text", ""},
         // The records of a table without a key cannot be rewritten.
         {"ALTER TABLE l ALTER c TYPE text", "0A000"},
         {"ALTER TABLE l ALTER a TYPE text[]", "0A000"}});
}

TEST_CASE("a CHECK constraint of a temporary table knows that its column is a char(n)") {
    TestingSession sql(std::make_shared<TestingLog>());
    check_statements(
        sql, {{"CREATE TEMP TABLE t (n int PRIMARY KEY, c char(2) CHECK (c <> ' ' AND c LIKE '__') "
               "CHECK (c::text LIKE '_'))",
               ""},
              {"INSERT INTO t VALUES (1, 'a')", ""},
              {"UPDATE t SET c = 'b'", ""},
              {"INSERT INTO t VALUES (1, 'c') ON CONFLICT (n) DO UPDATE SET c = excluded.c", ""},
              {"SELECT c FROM t", "c \n"},
              {"CREATE TEMP TABLE u (c char(2) CHECK (c <> ' '))", ""}});
    CHECK(sql.run("INSERT INTO u VALUES ('')").error);
    check_statements(sql,
                     {{"CREATE TEMP TABLE v (c char(2) CHECK (c::text <> '' AND c <> 'b '))", ""},
                      {"INSERT INTO v VALUES ('b')", "0A000"},
                      {"CREATE TEMP TABLE x (c char(2) CHECK (c IS NULL OR c::int > 0))", ""},
                      {"INSERT INTO x VALUES ('1')", ""},
                      {"CREATE TEMP TABLE w (c char(2) CHECK (c <> 'b '::text))", ""},
                      {"INSERT INTO w VALUES ('b')", "0A000"}});
}

TEST_CASE("a function that needs the padding of a bpchar of unknown length is rejected") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"c", "CHAR"}}});
    TestingSession sql(log);
    CHECK(sql("INSERT INTO t VALUES ('') RETURNING c") == "\n");
    check_statements(
        sql, {{"SELECT c LIKE 'a' FROM t", "0A000"}, {"SELECT c LIKE 'a%' FROM t", "false\n"}});
}

TEST_CASE("keys and constraints compare values as their columns store them") {
    struct Key {
        std::string type, first, same;
    };
    for (const Key& key :
         {Key{"char(3)", "'a '", "'a  '::text"}, Key{"varchar(2)", "'a  '", "'a   '::text"},
          Key{"numeric(3,1)", "1.21", "1.24"}, Key{"time(0)", "'1:00:00.6'", "time '1:00:01.2'"},
          Key{"timestamp(1)", "'2024-01-02 3:04:05.67'", "timestamptz '2024-01-02 3:04:05.71Z'"}})
        for (const std::string kind : {"", "TEMP"}) {
            CAPTURE(key.type);
            CAPTURE(kind);
            TestingSession sql(std::make_shared<TestingLog>());
            const std::string row = key.same + ", " + key.same;
            check_statements(
                sql, {
                         {"SET TimeZone = 'UTC'", ""},
                         {"CREATE " + kind + " TABLE t (a " + key.type + " PRIMARY KEY, b " +
                              key.type + " UNIQUE)",
                          ""},
                         {"INSERT INTO t VALUES (" + key.first + ", " + key.first + ")", ""},
                         {"INSERT INTO t (a) VALUES (" + key.same + ")",
                          kind.empty() ? "23505" : "23000"},
                         {"INSERT INTO t VALUES (" + row + ") ON CONFLICT (a) DO NOTHING", ""},
                         {"INSERT INTO t SELECT " + row + " ON CONFLICT (b) DO NOTHING", ""},
                         {"INSERT INTO t SELECT " + row + " ON CONFLICT DO NOTHING", ""},
                         {"UPDATE t SET b = " + key.same, ""},
                         {"SELECT a = b FROM t", "true\n"},
                         {"CREATE " + kind + " TABLE f (a " + key.type + " DEFAULT " + key.same +
                              " REFERENCES t, n int)",
                          ""},
                         {"INSERT INTO f (n) VALUES (1)", ""},
                         {"SELECT count(*) FROM t JOIN f USING (a)", "1\n"},
                     });
        }
}

TEST_CASE("a CHECK constraint knows that its column is a char(n)") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (c char(2) CHECK (c <> ' ' AND c LIKE '__'))") == "");
    check_statements(sql,
                     {{"INSERT INTO t VALUES ('')", "23514"}, {"INSERT INTO t VALUES ('a')", ""}});
}

TEST_CASE("ALTER COLUMN TYPE applies the new length or precision") {
    for (const std::string kind : {"", "TEMP"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        check_statements(
            sql,
            {
                {"CREATE " + kind + " TABLE t (id int PRIMARY KEY, a time, b text, n numeric(5,2))",
                 ""},
                {"INSERT INTO t VALUES (1, '1:00:00.6', 'ab   ', 1.25)", ""},
                {"ALTER TABLE t ALTER a TYPE time(0)", ""},
                {"ALTER TABLE t ALTER b TYPE varchar(1)", "22001"},
                {"ALTER TABLE t ALTER b TYPE varchar(3)", ""},
                {"ALTER TABLE t ALTER n TYPE numeric(5,1)", ""},
                {"ALTER TABLE t ADD c char(2) DEFAULT 'x '", ""},
                {"ALTER TABLE t RENAME c TO d", ""},
                {"SELECT a::text, b, n, d, length(d) FROM t", "01:00:01|ab |1.3|x |1\n"},
            });
    }
}

TEST_CASE("a record's date does not fit if its column would lose a part of it") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    REQUIRE(sql("CREATE STREAM t (d date, s timestamp, m time, a date[], c char(3))") == "");
    const auto read = [&](const std::string& json) {
        REQUIRE(sql("INSERT INTO t (_value) VALUES ($1)", {json}) == "");
        return sql(
            "SELECT coalesce(d::text, s::text, m::text, a::text, c || '.'), _error IS NULL "
            "FROM t ORDER BY _offset DESC LIMIT 1");
    };
    for (const std::string json :
         {R"({"d":"2024-01-02x"})", R"({"d":"2024-01-02 BC"})", R"({"d":"24-01-02"})",
          R"({"d":"2024-01-02T23:00:00-05:00"})", R"({"s":"2024-01-02T23:00:00-05:00"})",
          R"({"m":"10:11:12 PM"})", R"({"m":"10:11:12+05"})", R"({"a":["2024-01-02x"]})"}) {
        CAPTURE(json);
        CHECK(read(json) == "NULL|false\n");
    }
    CHECK(read(R"({"d":"2024-01-02T00:00:00.000Z"})") == "2024-01-02|true\n");
    CHECK(read(R"({"s":"2024-01-02T23:00:00+00:00"})") == "2024-01-02 23:00:00|true\n");
    CHECK(read(R"({"c":"a  "})") == "a.|true\n");
}

TEST_CASE("bit(n) and varbit(n) columns check the length of their values") {
    for (const std::string table :
         {"TABLE t (k int", "TABLE t (k int PRIMARY KEY", "TEMP TABLE t (k int"}) {
        CAPTURE(table);
        TestingSession sql(std::make_shared<TestingLog>());
        REQUIRE(sql("CREATE " + table + ", b bit(3), v varbit(2), o bit, x varbit, a bit(2)[])") ==
                "");
        check_statements(sql,
                         {{"INSERT INTO t (k, b) VALUES (1, '10')", "22026"},
                          {"INSERT INTO t (k, v) VALUES (1, '101')", "22001"},
                          {"INSERT INTO t (k, o) VALUES (1, '10')", "22026"},
                          {"INSERT INTO t (k, a) VALUES (1, '{10,1}')", "22026"},
                          {"INSERT INTO t VALUES (1, '101', '1', '0', '10101', '{10,NULL}')", ""},
                          {"SELECT b, v, o, x, a FROM t", "101|1|0|10101|{10,NULL}\n"}});
        if (table != "TABLE t (k int")
            check_statements(sql, {{"UPDATE t SET b = '1010' WHERE k = 1", "22026"}});
    }
}

TEST_CASE("a BIT column that a topic setting declares takes any length") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"b", "BIT"}}});
    TestingSession sql(log);
    check_statements(sql, {{"INSERT INTO t (b) VALUES ('101')", ""}, {"SELECT b FROM t", "101\n"}});
}

TEST_CASE("equal jsonb values are never two keys") {
    for (const std::string kind : {"", "TEMP"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        check_statements(
            sql, {{"CREATE " + kind + " TABLE t (k jsonb PRIMARY KEY, j jsonb)", ""},
                  {R"(INSERT INTO t VALUES ('1', '1.0'), ('[10, 1.05, "\"1.0"]', '1'))", ""},
                  {"INSERT INTO t VALUES ('1.0', '1')", "0A000"},
                  {R"(INSERT INTO t VALUES ('{"a": [1.50]}', '1'))", "0A000"},
                  {"UPDATE t SET k = '2.0' WHERE k = '1'", "0A000"},
                  {"SELECT j FROM t WHERE k = '1.00'", "1.0\n"}});
    }
}

TEST_CASE("a record whose jsonb key has trailing zeros is reported, and is no second key") {
    TestingSession sql([] {
        const auto log = std::make_shared<TestingLog>();
        log->add_topic({.name = "t", .fields = {{"k", "JSONB", true}, {"n", "INT"}}});
        log->append("t", 0, {{.key = "1.0", .value = R"({"n":1})"}});
        return log;
    }());
    check_statements(sql, {{"SELECT k, n, _error LIKE '%trailing zeros%' FROM t", "NULL|1|true\n"},
                           {"INSERT INTO t VALUES ('1', 2)", ""},
                           {"SELECT n FROM t WHERE k = '1.0'", "2\n"},
                           {"CREATE TEMP TABLE u (j jsonb)", ""},
                           {"CREATE INDEX plain ON u (j)", ""},
                           {"CREATE UNIQUE INDEX one ON u (j)", "0A000"},
                           {"ALTER TABLE u ADD PRIMARY KEY (j)", "0A000"}});
}

TEST_CASE("a foreign key compares jsonb by value") {
    TestingSession sql(std::make_shared<TestingLog>());
    check_statements(sql, {{"CREATE TABLE t (k int PRIMARY KEY, j jsonb UNIQUE)", ""},
                           {"CREATE TABLE f (k int PRIMARY KEY, j jsonb REFERENCES t (j))", ""},
                           {"INSERT INTO t VALUES (1, '[1.0]')", ""},
                           {"INSERT INTO t VALUES (2, '[1]')", "23505"},
                           {"INSERT INTO f VALUES (1, '[1.00]')", ""},
                           {"DELETE FROM t", "23503"}});
}

TEST_CASE("casts to json[] and TRY_CAST to json take only JSON") {
    TestingSession sql(std::make_shared<TestingLog>());
    check_statements(
        sql, {{"SELECT ARRAY['[1,]']::json[]", "22P02"},
              {"SELECT '{NaN}'::json[]", "22P02"},
              {"SELECT '[1,]'::json[]", "22P02"},
              {"SELECT a::json[] FROM (VALUES (ARRAY['1', 'NaN'])) t(a)", "22P02"},
              {"SELECT ARRAY['[1]', NULL]::json[], '{1,true}'::json[]", "[[1],null]|[1,true]\n"},
              {"SELECT TRY_CAST(x AS json) FROM (VALUES ('[1,]'), ('NaN'), ('[1]')) t(x)",
               "NULL\nNULL\n[1]\n"},
              {"SELECT TRY_CAST('[1,]' AS json), TRY_CAST(ARRAY['NaN', '1'] AS json[])",
               "NULL|[null,1]\n"}});
    CHECK(sql("SELECT $1::json[]", {"{NaN}"}).starts_with("22P02"));
}

TEST_CASE("GROUP BY with a subquery never outputs a sort key") {
    TestingSession sql(std::make_shared<TestingLog>());
    check_statements(
        sql,
        {{"SELECT (SELECT interval '36 hours'), count(*) FROM range(2) GROUP BY 1", "36:00:00|2\n"},
         {"SELECT (SELECT '10:00+02'::timetz) GROUP BY 1", "0A000"},
         {"SELECT (SELECT '101'::varbit) GROUP BY 1", "0A000"},
         {"SELECT b, b::text, t FROM (SELECT '101'::varbit AS b, '10:00+02'::timetz AS t) "
          "GROUP BY 1, 2, 3",
          "101|101|10:00:00+02\n"}});
}

TEST_CASE("covariances and regressions report an overflow") {
    TestingSession sql(std::make_shared<TestingLog>());
    const std::string from = " FROM (VALUES (1e200::float8), (-1e200::float8), (3)) t(x)";
    check_statements(sql, {{"SELECT covar_pop(x, x)" + from, "22003"},
                           {"SELECT regr_sxy(x, x)" + from + " GROUP BY x = 3", "22003"},
                           {"SELECT covar_samp(x, x) OVER ()" + from, "22003"},
                           {"SELECT regr_avgx(x, x) FILTER (WHERE x = 3)" + from, "3\n"},
                           {"SELECT regr_avgx(CASE x WHEN 3 THEN x END, x)" + from, "3\n"}});
}

}  // namespace
}  // namespace dlog::contract
