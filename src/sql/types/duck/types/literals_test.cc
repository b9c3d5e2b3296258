/// String literals that are cast to other types.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a text with a fraction is no integer") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n SMALLINT)") == "");
    REQUIRE(sql("INSERT INTO t VALUES (1, '1'), (2, ' 2 ')") == "");
    // A condition on the whole key bypasses the planner, and other conditions use it.
    CHECK(sql("DELETE FROM t WHERE id = '1.5'") ==
          "22P02 invalid input syntax for type bigint: \"1.5\"");
    CHECK(sql("DELETE FROM t WHERE id = '1.5' AND true") ==
          "22P02 invalid input syntax for type bigint: \"1.5\"");
    CHECK(sql("UPDATE t SET n = '15e-1'").substr(0, 5) == "22P02");
    CHECK(sql("SELECT id FROM t WHERE n IN ('1', '1.5')").substr(0, 5) == "22P02");
    CHECK(sql("SELECT id, n FROM t WHERE id > 1.5 AND id < '3'") == "2|2\n");
    CHECK(sql("SELECT count(*) FROM t") == "2\n");
}

TEST_CASE("bytes are read in the form that PostgreSQL writes") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, b BYTEA)") == "");
    CHECK(sql(R"(INSERT INTO t VALUES (1, '\x616263'))") == "");
    CHECK(sql(R"(INSERT INTO t VALUES (2, '\x616263'::bytea), (3, '\x'::BYTEA), (4, '\x6a6B'))") ==
          "");
    CHECK(sql(R"(INSERT INTO t VALUES (5, '\x61\x62'))") == "");
    CHECK(sql(R"(INSERT INTO t VALUES (6, '\x61z'))").starts_with("22023"));
    CHECK(sql("SELECT b FROM t ORDER BY id") == "abc\nabc\n\njk\nab\n");
    CHECK(sql(R"(SELECT id FROM t WHERE b = '\x6a6b')") == "4\n");
    CHECK(sql(R"(SELECT '\x6162', '\x6162'::bytea)") == "\\x6162|ab\n");
    // Because of its alias, the first statement looks like a CALL until it is parsed.
    CHECK(sql(R"(SELECT '\x'::bytea AS calls)") == "\n");
    CHECK(sql(R"(SELECT '\x'::bytea AS cypher_key)") == "\n");
}

TEST_CASE("a time with a zone needs no seconds") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, seen TIMESTAMPTZ)") == "");
    CHECK(sql("INSERT INTO t VALUES (1, '1970-01-01 03:01+03')") == "");
    CHECK(sql("INSERT INTO t VALUES (2, $1)", {"1970-01-01T00:02Z"}) == "");
    CHECK(sql("INSERT INTO t VALUES (3, '1970-01-01 03:03:05+03')") == "");
    CHECK(sql("SELECT seen FROM t ORDER BY id") == "60000000\n120000000\n185000000\n");
    CHECK(sql("SELECT id FROM t WHERE seen > '1970-01-01 01:02+01' ORDER BY id") == "3\n");
}

}  // namespace
}  // namespace dlog::contract
