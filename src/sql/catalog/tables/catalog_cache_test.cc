#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "contract/testing_log.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("a session sees what another one has made of a table that it has used") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(other("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT DEFAULT 1)") == "");
    CHECK(sql("INSERT INTO t (id) VALUES (1)") == "");
    CHECK(other("ALTER TABLE t ADD COLUMN name VARCHAR") == "");
    CHECK(sql("SELECT * FROM t WHERE id = 1") == "1|1|NULL\n");
    CHECK(other("DROP TABLE t") == "");
    CHECK(other("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT DEFAULT 2)") == "");
    CHECK(sql("INSERT INTO t (id) VALUES (1)") == "");
    CHECK(sql("SELECT * FROM t") == "1|2\n");
}

TEST_CASE("a temporary table hides a table that the session has used, until it is dropped") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    CHECK(sql("INSERT INTO t VALUES (1, 1)") == "");
    const std::string get = "SELECT n FROM t WHERE id = 1";
    CHECK(sql(get) == "1\n");
    CHECK(sql("CREATE TEMP TABLE t AS SELECT 1 AS id, 2 AS n") == "");
    CHECK(sql(get) == "2\n");
    CHECK(sql("BEGIN") == "");
    CHECK(sql("DROP TABLE temp.t") == "");
    CHECK(sql(get) == "1\n");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql(get) == "2\n");
}

TEST_CASE("a statement may name more tables than a session keeps") {
    const auto log = std::make_shared<TestingLog>();
    std::string all = "SELECT count(*) FROM (SELECT _offset FROM t0";
    for (int i = 0; i < 70; ++i) {
        const std::string name = "t" + std::to_string(i);
        log->add_topic({.name = name});
        log->append(name, 0, "value");
        all += " UNION ALL SELECT _offset FROM " + name;
    }
    CHECK(TestingSession(log)(all + ")") == "71\n");
}

}  // namespace
}  // namespace dlog::contract
