#include <doctest/doctest.h>

#include "graphs/engine/testing_graphs.h"

namespace dlog::contract {
namespace {

TEST_CASE("Cypher's writes satisfy the constraints of a graph") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    REQUIRE(sql("CREATE GRAPH g") == "");
    const auto cypher = [&](const std::string& query) {
        return sql("CALL cypher('g', '" + query + "')");
    };
    const std::string unique = "CREATE CONSTRAINT IF NOT EXISTS FOR (u:U) REQUIRE (u.n) IS UNIQUE";
    REQUIRE(cypher("CREATE (:U {n: 1}), (:U {n: 1, twin: true}), (:U), (:U), (:V {n: 1})") == "");
    CHECK(cypher(unique).starts_with("23505"));
    CHECK(cypher("MATCH (u {twin: true}) SET u.n = 2") == "");
    CHECK(cypher(unique) == "");
    CHECK(cypher(unique) == "");
    CHECK(cypher("CREATE CONSTRAINT ON (u:U) ASSERT u.n IS UNIQUE").starts_with("42710"));
    CHECK(cypher("CREATE INDEX ON :U(n)") == "");
    for (const char* const duplicate :
         {"CREATE (:U {n: 1.0})", "CREATE (:U {n: 3}), (:U {n: 3})", "MATCH (v:V) SET v:U",
          "MATCH (u:U {n: 2}) SET u.n = 1", "MERGE (:U {n: 1, other: 1})"}) {
        CAPTURE(duplicate);
        CHECK(cypher(duplicate).starts_with("23505"));
    }
    CHECK(cypher("MATCH (u:U) SET u.n = 3 - u.n") == "");
    CHECK(cypher("MATCH (u:U {n: 1}) DELETE u CREATE (:U {n: 1}), (:U {n: \"1\"})") == "");
    CHECK(cypher("DROP CONSTRAINT g_U_n_key") == "");
    CHECK(cypher("DROP CONSTRAINT g_U_n_key").starts_with("42704"));
    CHECK(cypher("CREATE (:U {n: 1})") == "");
    REQUIRE(sql("ALTER TABLE g ADD CHECK (type <> 'HATES')") == "");
    CHECK(cypher("CREATE ()-[:HATES]->()").starts_with("23514"));
}

TEST_CASE("Cypher makes and drops an index of a property") {
    const auto log = std::make_shared<TestingLog>();
    GraphSession sql(log);
    REQUIRE(sql("CREATE GRAPH g") == "");
    const auto cypher = [&](const std::string& query) {
        return sql("CALL cypher('g', '" + query + "', $1)", {"{}"});
    };
    REQUIRE(cypher("CREATE (:User {name: \"Ada\"})") == "");
    CHECK(cypher("CREATE INDEX FOR (u:User) ON (u.name)") == "");
    CHECK(cypher("CREATE INDEX IF NOT EXISTS FOR (n:User) ON (n.name);") == "");
    CHECK(cypher("CREATE INDEX other FOR (u:User) ON (u.name)") ==
          "42P07 index \"g_User_name_idx\" already covers these properties of :User");
    CHECK(cypher("CREATE RANGE INDEX IF NOT EXISTS FOR (u:User) ON (u.name)") == "");
    CHECK(cypher("CREATE INDEX FOR (u:User) ON (x.name)").contains("`x` is not defined"));
    REQUIRE(sql("CREATE TABLE sales (id BIGINT PRIMARY KEY, city VARCHAR)") == "");
    REQUIRE(sql("CREATE INDEX taken ON sales (city)") == "");
    CHECK(cypher("CREATE INDEX taken FOR (u:User) ON (u.age)").starts_with("42P07"));
    CHECK(cypher("CREATE INDEX taken IF NOT EXISTS FOR (u:User) ON (u.age)").starts_with("42P07"));
    CHECK(cypher("create index `a b` if not exists for (t:Tag) on (t.a, t.b)") == "");
    CHECK(indexes_text((*log->find("g"))->indexes) ==
          "\"g_User_name_idx\" property \"User\" (name)\n\"a b\" property \"Tag\" (a, b)");
    CHECK(cypher("MATCH (u:User {name: \"Ada\"}) RETURN count(u)") == "1\n");
    CHECK(cypher("CREATE INDEX FOR ()-[r:KNOWS]-() ON (r.since)").starts_with("0A000"));
    CHECK(cypher("DROP INDEX `a b`") == "");
    CHECK(cypher("DROP INDEX `a b` IF EXISTS") == "");
    CHECK(cypher("DROP INDEX `a b`").starts_with("42704"));

    const Answer listed = sql.run("SELECT indexdef FROM pg_indexes WHERE indexname ~ '.*idx'");
    REQUIRE(sql("DROP INDEX \"g_User_name_idx\"") == "");
    CHECK(sql(listed.rows.at(0).at(0)) == "");
    CHECK(indexes_text((*log->find("g"))->indexes) ==
          "\"g_User_name_idx\" property \"User\" (name)");
}

}  // namespace
}  // namespace dlog::contract
