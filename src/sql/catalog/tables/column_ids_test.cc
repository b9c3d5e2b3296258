/// A column keeps its id and its JSON member when SQL renames it (decision 0043).
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "contract/testing_log.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

struct ColumnIds {
    void must(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }
    std::string sqlstate(const std::string& statement) { return sql(statement).substr(0, 5); }

    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
};

TEST_CASE_FIXTURE(ColumnIds, "a renamed column of a log keeps its member") {
    must("CREATE TABLE t (cost INT)");
    must("INSERT INTO t VALUES (1)");
    must("ALTER TABLE t RENAME cost TO price");
    must("ALTER TABLE t ADD cost INT");
    must("INSERT INTO t VALUES (2, 3)");
    CHECK(sql("SELECT _value FROM t WHERE cost IS NULL AND price = 1") == "{\"cost\":1}\n");
    CHECK(sql("SELECT _value FROM t WHERE cost = 3") == "{\"cost\":2,\"cost_2\":3}\n");
    CHECK(sql("SELECT count(*) FROM t AS r WHERE dlog_has_undeclared(r, _value)") == "0\n");
}

TEST_CASE_FIXTURE(ColumnIds, "columns of a keyed table can swap names without a new record") {
    must("CREATE TABLE t (id INT PRIMARY KEY, a INT UNIQUE, b INT)");
    must("INSERT INTO t VALUES (1, 10, 20)");
    for (const std::string change : {"a TO c", "b TO a", "c TO b", "id TO k"})
        must("ALTER TABLE t RENAME " + change);
    CHECK(sql("SELECT a + _offset FROM t WHERE b = 10") == "20\n");
    CHECK(sqlstate("INSERT INTO t (k, b) VALUES (2, 10)") == "23505");
    must("UPDATE t SET a = a + 1 WHERE k = 1");
    must("ALTER TABLE t ALTER b TYPE TEXT");
    must("ALTER TABLE t RENAME TO u");
    CHECK(sql("SELECT dlog_row(u, _rest) FROM u") == "{\"id\":1,\"a\":\"10\",\"b\":21}\n");
}

TEST_CASE_FIXTURE(ColumnIds, "only MEMBER shows the values of a dropped column") {
    must("CREATE TABLE t (id INT PRIMARY KEY, note TEXT, n INT)");
    must("INSERT INTO t VALUES (1, 'old', 0)");
    must("ALTER TABLE t DROP note, DROP n, ADD note TEXT, ADD back TEXT MEMBER 'note'");
    CHECK(sql("SELECT back FROM t WHERE note IS NULL") == "old\n");
    CHECK((*log->find("t"))->fields.at(1).member() == "note_4");
    CHECK((*log->find("t"))->dropped == DroppedColumns{{2, "note"}, {3, "n"}});
    CHECK(sqlstate("ALTER TABLE t ADD other TEXT MEMBER 'note'") == "42701");
    CHECK(sqlstate("ALTER TABLE t ADD other INT DEFAULT 1 MEMBER 'n'") == "0A000");
}

TEST_CASE_FIXTURE(ColumnIds, "a view keeps the columns that its stars had") {
    must("CREATE TABLE t (id INT, \"Order\" INT)");
    must("INSERT INTO t VALUES (1, 2)");
    must(
        "CREATE VIEW v AS WITH a AS (SELECT*FROM t), b AS (SELECT a.*, 2 * id AS n FROM a) "
        "SELECT * FROM b UNION SELECT *, 2 FROM t WHERE EXISTS (SELECT * FROM t)");
    must("CREATE VIEW w AS SELECT count(*) FROM (SELECT * FROM t, t AS twice) AS pairs");
    const std::string before = sql("FROM v");
    must("ALTER TABLE t ADD more INT");
    CHECK(sql("FROM v") == before);
    CHECK(sql("FROM w") == "1\n");
    CHECK(sqlstate("ALTER TABLE t DROP id") == "2BP01");
}

}  // namespace
}  // namespace dlog::contract
