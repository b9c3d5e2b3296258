#include <doctest/doctest.h>

#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a row that DO NOTHING skips blocks no later row, and NULL conflicts with nothing") {
    for (const std::string kind : {"TABLE", "TEMP TABLE"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        REQUIRE(sql("CREATE " + kind + " t (id INT PRIMARY KEY, u INT UNIQUE)") == "");
        CHECK(sql("INSERT INTO t VALUES (1, 1)") == "");
        CHECK(sql("INSERT INTO t VALUES (1, 3), (2, 3), (3, 3), (3, 2), (4, 1), (4, NULL), "
                  "(5, NULL), (5, 9) ON CONFLICT DO NOTHING") == "");
        CHECK(sql("FROM t ORDER BY id") == "1|1\n2|3\n3|2\n4|NULL\n5|NULL\n");
        CHECK(sql("INSERT INTO t (u, id) SELECT 10 + i % 2, 10 + i FROM range(5000) r(i) "
                  "ON CONFLICT (u) DO NOTHING") == "");
        CHECK(sql("FROM t WHERE id > 5 ORDER BY id") == "10|10\n11|11\n");
    }
}

TEST_CASE("DO UPDATE and MERGE affect a row once, by any unique key and in temporary tables") {
    for (const std::string kind : {"TABLE", "TEMP TABLE"}) {
        CAPTURE(kind);
        TestingSession sql(std::make_shared<TestingLog>());
        REQUIRE(sql("CREATE " + kind + " t (id INT PRIMARY KEY, u INT UNIQUE, n INT)") == "");
        const std::string upsert = " ON CONFLICT (u) DO UPDATE SET n = t.n + excluded.n";
        const std::string twice = "INSERT INTO t VALUES (1, 1, 1), (2, 1, 2)" + upsert;
        CHECK(sql(twice).substr(0, 5) == "21000");
        CHECK(sql("INSERT INTO t VALUES (1, 1, 1), (3, NULL, 0), (4, NULL, 0)" + upsert) == "");
        CHECK(sql(twice).substr(0, 5) == "21000");
        CHECK(sql(twice + " WHERE excluded.n = 2") == "");
        CHECK(sql("MERGE INTO t USING (VALUES (1), (1)) s(id) ON t.id = s.id "
                  "WHEN MATCHED THEN UPDATE SET n = 0")
                  .substr(0, 5) == "21000");
        CHECK(sql("SELECT id, n FROM t ORDER BY id") == "1|3\n3|0\n4|0\n");
    }
}

TEST_CASE("EXECUTE of an upsert rejects a repeated key, and forgets the keys of earlier runs") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TABLE t (id INT PRIMARY KEY, n INT)") == "");
    REQUIRE(sql("PREPARE p AS INSERT OR REPLACE INTO t VALUES (1, 1), ($1, 2)") == "");
    CHECK(sql("EXECUTE p(1)").substr(0, 5) == "21000");
    CHECK(sql("EXECUTE p(2)") == "");
}

TEST_CASE("the keys of an upsert count against the memory limit until it ends") {
    const auto engine = open_engine({.memory_bytes = 64 << 20, .threads = 1}).value();
    TestingSession sql(std::make_shared<TestingLog>(), *engine);
    REQUIRE(sql("CREATE TABLE t (id TEXT PRIMARY KEY, n INT)") == "");
    const auto upsert = [&](int rows) {
        return sql("INSERT OR REPLACE INTO t SELECT repeat('x', 1000) || range, 1 FROM range(" +
                   std::to_string(rows) + ")");
    };
    const std::string error = upsert(70'000);
    CHECK_MESSAGE((error.starts_with("53200") && error.contains("reserve")), error);
    CHECK(upsert(2'000) == "");
}

}  // namespace
}  // namespace dlog::contract
