#include <doctest/doctest.h>

#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("equal values cannot be two primary keys") {
    TestingSession sql(std::make_shared<TestingLog>());
    struct Forms {
        std::string type, canonical, other;
    };
    for (const Forms& key : {Forms{"interval", "'1 day'", "'24 hours'"},
                             {"interval", "'23 hours'", "'1 day -1 hour'"},
                             {"interval[]", "'{1 mon}'", "'{30 days}'"},
                             {"float8", "'0'", "'-0'"},
                             {"real", "'NaN'", "'-NaN'"}}) {
        CAPTURE(key.other);
        REQUIRE(sql("CREATE TABLE p (k " + key.type + " PRIMARY KEY)") == "");
        REQUIRE(sql("CREATE TABLE c (id int PRIMARY KEY, k " + key.type + " REFERENCES p)") == "");
        CHECK(sql("INSERT INTO p VALUES (" + key.canonical + ")") == "");
        CHECK(sql("INSERT INTO p VALUES (" + key.other + ")").starts_with("0A000"));
        CHECK(sql("UPDATE p SET k = " + key.other).starts_with("0A000"));
        CHECK(sql("INSERT INTO c VALUES (1, " + key.other + ")") == "");
        CHECK(sql("DELETE FROM p").starts_with("23503"));
        REQUIRE(sql("DROP TABLE c, p") == "");
    }
}

TEST_CASE("equal values keep their own results in correlated subqueries") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE c (id int PRIMARY KEY, i interval, x float8)") == "");
    REQUIRE(sql("INSERT INTO c VALUES (1, '1 mon', '0'), (2, '30 days', '-0')") == "");
    const std::string day = "extract(day FROM date '2026-02-01' + a.i)::int";
    for (const std::string& from :
         {"(SELECT " + day + " FROM c b WHERE b.id = 1) FROM c a",
          "d FROM c a, LATERAL (SELECT " + day + " AS d FROM c b WHERE b.id = 1) l",
          "(SELECT (SELECT max(" + day + " * d.id) FROM c d WHERE d.id = b.id) FROM c b " +
              "WHERE b.id = 1) FROM c a",
          "CASE WHEN 1 IN (SELECT " + day + " FROM c b) THEN 1 ELSE 3 END FROM c a"})
        CHECK(sql("SELECT " + from + " ORDER BY a.id") == "1\n3\n");
    CHECK(sql("SELECT (SELECT a.x::text FROM c b WHERE b.id = 1) FROM c a ORDER BY id") ==
          "0\n-0\n");
}

TEST_CASE("equal values of intervals satisfy inequalities with ANY and ALL") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE c (id int, i interval)") == "");
    REQUIRE(sql("INSERT INTO c VALUES (1, '1 day -1 hour'), (2, '23:00'), (3, '23:30')") == "");
    CHECK(sql("SELECT id FROM c WHERE i <= ALL (SELECT i FROM c) ORDER BY id") == "1\n2\n");
    CHECK(sql("SELECT id FROM c WHERE i <> ANY (SELECT i FROM c WHERE id < 3)") == "3\n");
    CHECK(sql("SELECT id FROM c WHERE i <= ALL (SELECT i FROM c UNION SELECT NULL)") == "");
}

}  // namespace
}  // namespace dlog::contract
