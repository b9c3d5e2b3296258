/// The expected values are PostgreSQL 15's. tests/sql/differential/catalog_test.py compares many
/// more.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Each pair is an expression, and its value as text or its SQLSTATE.
void check_in_new_york(std::initializer_list<std::pair<std::string, std::string>> cases) {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("SET TimeZone = 'America/New_York'") == "");
    for (const auto& each : cases) {
        CAPTURE(each.first);
        const std::string result = sql("SELECT (" + each.first + ")::text");
        CHECK(result.substr(0, result.ends_with('\n') ? result.size() - 1 : 5) == each.second);
    }
}

TEST_CASE("a malformed date is rejected wherever text becomes a date") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id INT PRIMARY KEY, d DATE, raw TEXT)") == "");
    REQUIRE(sql("INSERT INTO t VALUES (1, NULL, '2024-01-02 junk')") == "");
    for (const std::string statement :
         {"INSERT INTO t VALUES (2, '2024-01-02x', '')", "UPDATE t SET d = raw",
          "SELECT '{2024-01-02x}'::date[]", "SELECT ARRAY[raw]::date[] FROM t",
          "WITH c AS NOT MATERIALIZED (SELECT raw::date FROM t) FROM c a, c b"}) {
        CAPTURE(statement);
        CHECK(sql(statement).substr(0, 5) == "22007");
    }
    CHECK(sql("UPDATE t SET d = $1 WHERE id = 1", {"2024-01-02x"}).substr(0, 5) == "22007");
    CHECK(sql("SELECT $1::date[]", {"{24-01-02}"}).substr(0, 5) == "22008");
    CHECK(sql("SELECT TRY_CAST(raw AS date) FROM t") == "NULL\n");
}

TEST_CASE("records keep DuckDB's formats of bytes, dates and intervals") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (b BYTEA[], d DATE[], i INTERVAL)") == "");
    REQUIRE(
        sql(R"(INSERT INTO t VALUES (['\xff4142'::bytea], ['0044-03-15 BC'::date], '1 mon'))") ==
        "");
    CHECK(sql("SELECT b[1]::text, d[1]::text, i::text, _value ->> 'i' FROM t") ==
          "\\xff4142|0044-03-15 BC|1 mon|1 month\n");
}

TEST_CASE("abbreviations are fixed offsets, and POSIX offsets count westwards") {
    check_in_new_york({
        {"'2024-07-01 12:00 PST'::timestamptz", "2024-07-01 16:00:00-04"},
        {"'2024-07-01 12:00 cest'::timestamptz", "2024-07-01 06:00:00-04"},
        {"'2005-07-01 12:00 MSK'::timestamptz", "2005-07-01 05:00:00-04"},
        {"'2024-07-01 12:00 SGT'::timestamptz", "2024-07-01 00:00:00-04"},
        {"'2024-07-01 12:00Z'::timestamptz AT TIME ZONE 'BST'", "2024-07-01 13:00:00"},
        {"'2024-07-01 12:00Z'::timestamptz AT TIME ZONE 'UTC+3'", "2024-07-01 09:00:00"},
        {"now() AT TIME ZONE 'AET'", "22023"},
        {"SELECT utc_offset FROM pg_timezone_abbrevs WHERE abbrev = 'CEST' AND is_dst", "02:00:00"},
    });
}

TEST_CASE("times are computed as in PostgreSQL") {
    check_in_new_york({
        {"'2024-03-11'::timestamptz - '2024-03-10'::timestamptz", "23:00:00"},
        {"'2024-11-03 05:30Z'::timestamptz + '1 day -25 hours'::interval",
         "2024-11-03 01:30:00-04"},
        {"greatest('1 day'::interval, '36 hours')", "36:00:00"},
        {"'-1 day 23:59:59'::interval = '-1 second'", "true"},
        {"'1 day -1 hour'::interval BETWEEN '22:30' AND '23:30'", "true"},
        {"ARRAY['1 mon -1 day'::interval] = ARRAY['29 days'::interval]", "true"},
        {"greatest('1 day -1 hour'::interval, '23:30')", "23:30:00"},
        {"SELECT concat_ws('|', min(a), max(a), count(DISTINCT a), median(a)) FROM (VALUES ('1 day "
         "-2 hours'::interval), ('1 day -1 hour'), ('23:00'), ('23:30')) t(a)",
         "1 day -02:00:00|23:30:00|3|23:00:00"},
        {"SELECT a FROM (VALUES ('1 day -1 hour'::interval), ('23:30')) t(a) ORDER BY a DESC LIMIT "
         "1",
         "23:30:00"},
        {"(xpath('2 > true()', '<a/>'))[1]", "true"},
        {"extract(year FROM '0044-03-15 BC'::date)", "-44"},
        {"SELECT date_part(u, to_timestamp(1.5)) FROM (VALUES ('epoch')) t(u)", "1.5"},
        {"date_trunc('c', '2000-06-01'::timestamp)", "1901-01-01 00:00:00"},
        {"date_trunc('hour', '2024-11-03 05:30Z'::timestamptz)", "2024-11-03 01:00:00-04"},
        {"age(current_date::timestamp)", "00:00:00"},
        {"max('10:00+02'::timetz)", "0A000"},
        {"'2024-01/02'::date", "22007"},
        {"make_timestamptz(2024, 13, 1, 0, 0, 0)", "22008"},
        {"'infinity'::date - current_date", "22008"},
        {"(time '1:00', NULL::time) OVERLAPS (time '2:00', time '3:00')", "NULL"},
        {"'1 day 1 day'::interval", "22007"},
        {"'10:11 Mon'::time", "22007"},
        {"to_char('2024-01-01'::timestamptz, 'TZ tz')", "EST est"},
        {"to_char('2024-07-01'::timestamptz, 'TZ')", "EDT"},
        {"to_char('1944-07-01'::timestamptz, 'TZ')", "0A000"},
    });
}

TEST_CASE("a cast applies the length or precision of its type") {
    check_in_new_york({
        {"'abc'::varchar(2)", "ab"},
        {"'10:00:00.5'::time(0)", "10:00:01"},
        {"'2024-01-02 03:04:05.6749'::timestamp(2)", "2024-01-02 03:04:05.67"},
        {"'1.5 s'::interval(0)", "00:00:02"},
        {"'{abc,NULL}'::varchar(2)[]", "{ab,NULL}"},
        {"'{10:00:00.6}'::time(0)[]", "{10:00:01}"},
        {"5::bit(4)", "0101"},
        {"B'101'::bit", "1"},
        {"'{101,1,NULL}'::bit(2)[]", "{10,10,NULL}"},
        {"ARRAY[5]::bit(4)[]", "{0101}"},
        {R"('abc'::"char" || 66::"char")", "aB"},
    });
}

TEST_CASE("a written time is rounded to the precision of its column") {
    for (const std::string key : {"", " PRIMARY KEY"}) {
        CAPTURE(key);
        TestingSession sql(std::make_shared<TestingLog>());
        REQUIRE(sql("CREATE TABLE t (id INT" + key + ", a time(0), b timestamp(2))") == "");
        CHECK(sql("INSERT INTO t (id, a, b) VALUES (1, '1:00:00.6', '2024-01-02 3:04:05.678') "
                  "RETURNING a::text") == "01:00:01\n");
        CHECK(sql("SELECT a::text, b::text FROM t") == "01:00:01|2024-01-02 03:04:05.68\n");
        if (key.empty()) continue;
        CHECK(sql("UPDATE t SET a = '2:00:00.4' WHERE id = 1") == "");
        CHECK(sql("SELECT a::text FROM t") == "02:00:00\n");
    }
}

TEST_CASE("a cast to text keeps the name of its column in a derived table") {
    check_in_new_york({
        {"SELECT u.i || k FROM (SELECT 1 i) t, LATERAL (SELECT 2 k, i::text) u", "12"},
        {"SELECT u.i FROM (SELECT z.*, i::text FROM (SELECT 1 i) t, (SELECT 2, 3) z) u", "1"},
        {"SELECT min(i) FROM (SELECT i::text FROM (SELECT 1 i) t UNION SELECT '2') u", "1"},
        {"WITH u AS (SELECT i::text FROM (SELECT 1 i) t) SELECT i FROM u", "1"},
    });
}

TEST_CASE("strings are computed as in PostgreSQL") {
    check_in_new_york({
        {"initcap('straße')", "Straße"},
        {"B'10' || X'a'", "101010"},
        {R"('a'::bytea || '\x62')", R"(\x6162)"},
        {"string_agg('a'::bytea, ',')", "0A000"},
        {R"(regexp_replace('ab', '\m', 'X', 'g'))", "0A000"},
        {R"('a b' ~ '\mb\M')", "true"},
        {R"('a bc' ~ '\m(?:x|[a-c]+?)\d*\M')", "true"},
        {R"('a b' ~ '\m[ b]')", "0A000"},
        {R"('a b' ~ '\m(b| )')", "0A000"},
        {R"('a b' ~ 'a ?\M')", "0A000"},
        {R"('a b' ~ '\mx{0,2} ')", "0A000"},
        {R"('a b' ~ 'a(\M )+')", "0A000"},
        {"SELECT x::json FROM (VALUES ('[1,]')) t(x)", "22P02"},
        {"SELECT x::json FROM (VALUES ('[1]'), ('NaN')) t(x)", "22P02"},
        {"SELECT x::json FROM (VALUES ('[1, 2]')) t(x)", "[1, 2]"},
        {"upper('straße')", "STRAßE"},
        {"length(trim(chr(160) || ' '))", "1"},
        {"split_part('abc', '', 1)", "abc"},
        {"split_part('a,b,c', ',', -3)", "a"},
        {R"(SELECT length(x::bytea) FROM (VALUES ('\x6162')) t(x))", "2"},
        {"'1010'::varbit < '1'::varbit", "false"},
    });
}

}  // namespace
}  // namespace dlog::contract
