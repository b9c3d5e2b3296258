/// DDL that waits for COMMIT, a transaction's own rows in logs, savepoints, locks and SERIALIZABLE.
#include <doctest/doctest.h>

#include <initializer_list>

#include "instance/testing_transactions.h"

namespace dlog::contract {
namespace {

TEST_CASE_FIXTURE(TwoSessions, "only the transaction sees its DDL before COMMIT") {
    for (const std::string end : {"ROLLBACK", "COMMIT"}) {
        run_all(ann,
                {"BEGIN", "CREATE TABLE u (id BIGINT PRIMARY KEY, s VARCHAR)",
                 "INSERT INTO u VALUES (1, 'a')", "CREATE INDEX by_s ON u (s)",
                 "ALTER TABLE t ADD COLUMN m BIGINT", "UPDATE t SET m = n + 1", "DROP TABLE l"});
        CHECK(ann("SELECT * FROM u JOIN t USING (id)") == "1|a|10|11\n");
        CHECK(bob("SELECT * FROM t WHERE id = 1") == "1|10\n");
        CHECK(ann("SELECT * FROM t WHERE id = 2") == "2|20|21\n");
        CHECK(state_after(bob, "SELECT * FROM u") == "42P01");
        CHECK(bob("SELECT count(*) FROM l") == "2\n");
        run_all(ann, {end});
    }
    CHECK(bob("SELECT * FROM u JOIN t USING (id)") == "1|a|10|11\n");
    CHECK(indexes_text((*log->find("u"))->indexes) == "by_s btree (s)");
    CHECK(state_after(bob, "SELECT * FROM l") == "42P01");
}

TEST_CASE_FIXTURE(TwoSessions, "a table is dropped and created again with rows of the old one") {
    run_all(ann, {"BEGIN", "CREATE TEMP TABLE old AS FROM t", "DROP TABLE t",
                  "CREATE TABLE t (n BIGINT PRIMARY KEY, id BIGINT)",
                  "INSERT INTO t SELECT n, id FROM old"});
    CHECK(ann("SELECT * FROM t WHERE n = 20") == "20|2\n");
    CHECK(bob("SELECT * FROM t WHERE n = 20") == "2|20\n");
    run_all(ann, {"COMMIT"});
    CHECK(bob("SELECT * FROM t ORDER BY 1") == "10|1\n20|2\n30|3\n");
    CHECK(log->topics()->size() == 2);
}

TEST_CASE_FIXTURE(TwoSessions, "COMMIT fails if another has changed the same definition") {
    log->disable_locks();
    for (const auto& [own, other] : std::initializer_list<std::pair<std::string, std::string>>{
             {"ALTER TABLE t ADD COLUMN a BIGINT", "ALTER TABLE t ADD COLUMN b BIGINT"},
             {"CREATE TABLE u (a BIGINT)", "CREATE TABLE u (b BIGINT)"},
             {"DROP TABLE u", "ALTER TABLE u ADD COLUMN c BIGINT"},
             {"CREATE INDEX one ON t (n)", "CREATE INDEX two ON t (n)"}}) {
        run_all(ann, {"BEGIN", "CREATE TABLE first AS SELECT 1 AS n", own});
        run_all(bob, {other});
        CHECK_MESSAGE(state_after(ann, "COMMIT") == "40001", own);
        CHECK(*log->find("first") == nullptr);
    }
}

TEST_CASE_FIXTURE(TwoSessions, "a conflict of rows takes the DDL and temporary tables back") {
    log->disable_locks();
    run_all(ann, {"BEGIN", "UPDATE t SET n = 0", "ALTER TABLE l ADD COLUMN m BIGINT",
                  "CREATE TABLE u (n BIGINT)", "CREATE TEMP TABLE mine (n BIGINT)"});
    run_all(bob, {"UPDATE t SET n = 1 WHERE id = 1"});
    CHECK(state_after(ann, "COMMIT") == "40001");
    CHECK(ann("SELECT * FROM l ORDER BY 1") == "1\n2\n");
    CHECK(state_after(ann, "SELECT * FROM u") == "42P01");
    CHECK(state_after(ann, "SELECT * FROM mine") == "42P01");
}

TEST_CASE_FIXTURE(TwoSessions, "a table that was copied is not dropped with newer rows") {
    log->disable_locks();
    run_all(ann, {"BEGIN", "CREATE TABLE renamed AS FROM l", "DROP TABLE l"});
    run_all(bob, {"INSERT INTO l VALUES (3)"});
    CHECK(state_after(ann, "COMMIT") == "40001");
    CHECK(bob("SELECT count(*) FROM l") == "3\n");
}

TEST_CASE_FIXTURE(TwoSessions, "a transaction reads its own rows of a log") {
    run_all(ann, {kBeginRepeatableRead});
    CHECK(ann("INSERT INTO l VALUES (3), (4) RETURNING n * 2") == "6\n8\n");
    CHECK(ann("SELECT count(*), max(_offset) FROM l") == "4|3\n");
    run_all(bob, {"INSERT INTO l VALUES (100)"});
    CHECK(ann.run("INSERT INTO l SELECT n + 4 FROM l UNION ALL SELECT n + 8 FROM l").affected == 8);
    CHECK(ann("SELECT sum(n) FROM l") == "78\n");
    CHECK(ann("SELECT count(*) FROM l WHERE _timestamp > now() - INTERVAL 1 HOUR") == "10\n");
    CHECK(ann("SELECT n FROM l ORDER BY _offset DESC LIMIT 1") != "2\n");
    CHECK(bob("SELECT sum(n) FROM l") == "103\n");
    run_all(ann, {"COMMIT"});
    CHECK(bob("SELECT sum(n) FROM l") == "178\n");
}

TEST_CASE_FIXTURE(TwoSessions, "DELETE without WHERE empties a log up to what it has seen") {
    log->disable_locks();
    run_all(ann, {"BEGIN", "INSERT INTO l VALUES (3)"});
    CHECK(ann.run("DELETE FROM l").affected == 3);
    run_all(ann, {"INSERT INTO l VALUES (4)"});
    run_all(bob, {"INSERT INTO l VALUES (5)"});
    CHECK(ann("SELECT n FROM l") == "4\n");
    CHECK(bob("SELECT count(*) FROM l") == "3\n");
    run_all(ann, {"COMMIT"});
    for (const std::string rest :
         {"WHERE n = 4", "WHERE _offset > 2", "WHERE _partition = 1", "WHERE n IN (SELECT 4)",
          "USING t WHERE t.id = l.n", "RETURNING n"})
        CHECK_MESSAGE(state_after(ann, "DELETE FROM l " + rest) == "0A000", rest);
    CHECK(bob("SELECT n FROM l ORDER BY 1") == "4\n5\n");
}

TEST_CASE_FIXTURE(TwoSessions, "ROLLBACK TO undoes rows and DDL, also after an error") {
    run_all(ann, {"BEGIN", "UPDATE t SET n = 11 WHERE id = 1", "INSERT INTO l VALUES (3)"});
    for (const std::string wrong : {"INSERT INTO t VALUES (1, 0)", "SELECT 'x'::INTEGER FROM t",
                                    "no SQL", "RELEASE nothing"}) {
        run_all(ann, {"SAVEPOINT a", "DELETE FROM t WHERE id = 2", "UPDATE t SET n = 12",
                      "SAVEPOINT b", "DELETE FROM l", "ALTER TABLE t DROP COLUMN n",
                      "ALTER TABLE t ADD COLUMN m INT", "CREATE TABLE u (n BIGINT)", "RELEASE b"});
        CHECK(state_after(ann, wrong) != "ok");
        CHECK(state_after(ann, "SAVEPOINT c") == "25P02");
        CHECK(state_after(ann, "ROLLBACK TO b") == "3B001");
        run_all(ann, {"ROLLBACK TRANSACTION TO SAVEPOINT A"});
        CHECK(ann("SELECT * FROM t ORDER BY 1") == "1|11\n2|20\n3|30\n");
        CHECK(ann("SELECT sum(n) FROM l") == "6\n");
    }
    CHECK(ann.run("COMMIT").tag == "COMMIT");
    CHECK(bob("SELECT (SELECT sum(n) FROM t), sum(n) FROM l") == "61|6\n");
    CHECK(log->topics()->size() == 2);
    CHECK(state_after(ann, "SAVEPOINT a") == "25P01");
}

TEST_CASE_FIXTURE(TwoSessions, "temporary tables go back to a savepoint") {
    run_all(ann,
            {"CREATE TEMP TABLE kept AS SELECT 1 AS n", "CREATE TEMP TABLE gone AS SELECT 2 AS n",
             "CREATE TEMP TABLE p (id INTEGER PRIMARY KEY, s VARCHAR DEFAULT 'd')",
             "CREATE UNIQUE INDEX once ON p (s)", "INSERT INTO p VALUES (1, 'a')", "BEGIN",
             "SAVEPOINT start", "INSERT INTO p VALUES (2, 'b')", "DROP TABLE gone",
             "CREATE TEMP TABLE made AS SELECT [1, 2] AS n", "CREATE TEMP VIEW v AS FROM made",
             "CREATE TEMP MACRO twice(x) AS 2 * x", "SAVEPOINT a"});
    for (int round = 0; round < 2; ++round) {
        run_all(ann, {"DELETE FROM p WHERE id = 1", "UPDATE kept SET n = 5", "DROP VIEW v",
                      "ALTER TABLE made ADD COLUMN m INTEGER", "CREATE TEMP TABLE t (n INTEGER)"});
        CHECK(state_after(ann, "INSERT INTO p VALUES (3, 'c'), (4, 'b')").starts_with("23"));
        run_all(ann, {"ROLLBACK TO a"});
        CHECK(ann("SELECT * FROM p, kept, v ORDER BY 1") == "1|a|1|{1,2}\n2|b|1|{1,2}\n");
        CHECK(ann("SELECT twice(n) FROM t WHERE id = 1") == "20\n");
    }
    CHECK(state_after(ann, "SELECT * FROM gone") == "42P01");
    run_all(ann, {"ROLLBACK TO start"});
    CHECK(ann("SELECT * FROM p, gone") == "1|a|2\n");
    run_all(ann, {"INSERT INTO p (id) VALUES (7)", "SAVEPOINT b", "DELETE FROM p", "ROLLBACK TO b",
                  "COMMIT"});
    CHECK(ann("SELECT * FROM p ORDER BY 1") == "1|a\n7|d\n");
    CHECK(state_after(ann, "INSERT INTO p (id) VALUES (8)").starts_with("23"));
}

TEST_CASE_FIXTURE(TwoSessions, "large temporary tables cannot go back") {
    run_all(ann, {"BEGIN", "CREATE TEMP TABLE big AS FROM range(2000000)", "SAVEPOINT a",
                  "DELETE FROM big WHERE range = 1"});
    CHECK(state_after(ann, "ROLLBACK TO a") == "0A000");
    CHECK(ann.run("COMMIT").tag == "ROLLBACK");
}

TEST_CASE_FIXTURE(TwoSessions,
                  "COMMIT validates the rows that FOR UPDATE returned, and no others") {
    log->disable_locks();
    run_all(ann, {"CREATE TABLE u (id BIGINT PRIMARY KEY)", "INSERT INTO u VALUES (2)"});
    for (const std::string query :
         {"SELECT id FROM t WHERE id = 2 FOR UPDATE",
          "SELECT id FROM t WHERE n = 20 FOR SHARE NOWAIT",
          "SELECT id FROM t ORDER BY n LIMIT 1 OFFSET 1 FOR NO KEY UPDATE",
          "SELECT id FROM t WHERE id > 1 ORDER BY id FOR KEY SHARE LIMIT 1",
          "SELECT a.id FROM t a JOIN u ON a.id = u.id FOR UPDATE OF a",
          "SELECT u.id FROM t, u WHERE t.id = u.id FOR UPDATE OF u FOR SHARE OF t",
          "SELECT id FROM u WHERE id IN (SELECT id FROM t WHERE n = 20 FOR UPDATE)",
          "WITH w AS (SELECT id FROM t WHERE n = 20 FOR UPDATE) SELECT * FROM w",
          "SELECT * FROM (SELECT id FROM t WHERE n = 20) s FOR UPDATE",
          "(SELECT t.id FROM t JOIN l ON l.n = t.id WHERE l.n = 2) FOR UPDATE"})
        for (const std::string write : {"SELECT 1", "INSERT INTO l VALUES (0)"})
            for (const std::string changed : {"id <> 2", "id = 2"}) {
                CAPTURE(query);
                CAPTURE(write);
                run_all(ann, {"BEGIN", write});
                CHECK(ann(query) == "2\n");
                run_all(bob, {"UPDATE t SET n = n WHERE " + changed});
                CHECK(state_after(ann, "COMMIT") == (changed == "id = 2" ? "40001" : "ok"));
            }
    CHECK(ann("SELECT * FROM t ORDER BY 1") == "1|10\n2|20\n3|30\n");
}

TEST_CASE_FIXTURE(TwoSessions, "without locks, one of two that select a row FOR UPDATE commits") {
    log->disable_locks();
    for (TestingSession* const sql : {&ann, &bob})
        run_all(*sql,
                {"BEGIN", "SELECT * FROM t WHERE id = 1 FOR UPDATE", "INSERT INTO l VALUES (9)"});
    CHECK(state_after(ann, "COMMIT") == "ok");
    CHECK(state_after(bob, "COMMIT") == "40001");
    CHECK(ann("UPDATE t SET n = 0 WHERE id = (SELECT id FROM t WHERE n > 10 ORDER BY id LIMIT 1 "
              "FOR UPDATE SKIP LOCKED) RETURNING id") == "2\n");
}

TEST_CASE_FIXTURE(TwoSessions, "a volatile WITH query runs once despite NOT MATERIALIZED") {
    CHECK(ann("WITH w AS NOT MATERIALIZED (SELECT random() r FROM t) "
              "SELECT count(*) FROM w a JOIN w b USING (r)") == "3\n");
    const std::string locking = "SELECT id FROM t LIMIT 1 FOR UPDATE SKIP LOCKED";
    CHECK(ann("EXPLAIN WITH w AS NOT MATERIALIZED (" + locking + ") FROM w a, w b")
              .contains("CTE_SCAN"));
}

TEST_CASE_FIXTURE(TwoSessions, "rows that cannot be locked are refused") {
    run_all(ann, {"CREATE TEMP VIEW v AS FROM t"});
    for (const std::string query : {"SELECT DISTINCT n FROM t", "SELECT n FROM t GROUP BY n",
                                    "SELECT 1 UNION SELECT n FROM t", "SELECT * FROM v",
                                    "CREATE TEMP VIEW w AS SELECT n FROM t"})
        CHECK_MESSAGE(state_after(ann, query + " FOR UPDATE") == "0A000", query);
    for (const std::string query : {"SELECT n FROM l LIMIT 1 FOR UPDATE SKIP LOCKED",
                                    "SELECT t.n FROM t JOIN l ON l.n = t.id FOR SHARE OF l",
                                    "SELECT * FROM (SELECT n FROM l) s FOR UPDATE",
                                    "SELECT ARRAY(SELECT id FROM t FOR UPDATE)"})
        CHECK_MESSAGE(state_after(ann, query) == "0A000", query);
    CHECK(ann("WITH w AS (SELECT id FROM t WHERE id = 1 FOR UPDATE) "
              "SELECT len(ARRAY(SELECT id FROM w)), len(ARRAY[1, 2]) FOR UPDATE") == "1|2\n");
    CHECK(state_after(ann, "SELECT n FROM t FOR UPDATE OF u") == "42P01");
    CHECK(ann("SELECT substring('for update' FROM 1 FOR 3)") == "for\n");
    run_all(ann, {"BEGIN READ ONLY"});
    CHECK(state_after(ann, "SELECT n FROM t FOR UPDATE") == "25006");
}

TEST_CASE_FIXTURE(TwoSessions, "SERIALIZABLE allows no write skew") {
    for (const std::string level : {"REPEATABLE READ", "SERIALIZABLE"})
        for (const bool by_key : {false, true}) {
            for (const auto& [sql, own, other] : {std::tuple(&ann, "1", "2"), {&bob, "2", "1"}})
                run_all(*sql, {"BEGIN ISOLATION LEVEL " + level,
                               by_key ? std::string("SELECT n FROM t WHERE id = ") + other
                                      : "SELECT sum(n) FROM t",
                               std::string("UPDATE t SET n = n + 1 WHERE id = ") + own});
            CHECK(state_after(ann, "COMMIT") == "ok");
            CHECK(state_after(bob, "COMMIT") == (level == "SERIALIZABLE" ? "40001" : "ok"));
        }
}

TEST_CASE_FIXTURE(TwoSessions, "a SERIALIZABLE reader needs no validation") {
    run_all(ann, {"BEGIN ISOLATION LEVEL SERIALIZABLE", "FROM t, l"});
    run_all(bob, {"INSERT INTO l VALUES (3)"});
    CHECK(state_after(ann, "COMMIT") == "ok");
}

/// Reports its topics as encrypted.
struct ErasingLog : TestingLog {
    Result<TopicPtr> find(std::string_view name) override {
        const TopicPtr topic = TestingLog::find(name).value();
        if (!topic) return nullptr;
        auto encrypted = std::make_shared<Topic>(*topic);
        encrypted->secrecy = secrecy;
        return encrypted;
    }
    std::string secrecy = "0";
};

TEST_CASE("a transaction cannot continue with the values that dlog forget has erased") {
    for (const std::string first :
         {"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "INSERT INTO t VALUES (1)"}) {
        const auto log = std::make_shared<ErasingLog>();
        TestingSession sql(log);
        TestingSession other(log);
        run_all(sql, {"CREATE TABLE t (id INT PRIMARY KEY)", "BEGIN", first, "FROM t"});
        run_all(other, {"BEGIN", "FROM t"});
        CHECK(state_after(sql, "FROM t") == "ok");
        log->secrecy = "1";
        CHECK(state_after(sql, "FROM t") == "40001");
        CHECK(state_after(other, "FROM t") == "ok");
    }
}

TEST_CASE_FIXTURE(TwoSessions, "SERIALIZABLE lets transactions insert other keys side by side") {
    run_all(ann, {"BEGIN ISOLATION LEVEL SERIALIZABLE", "INSERT INTO t VALUES (4, 0)"});
    run_all(bob, {"BEGIN ISOLATION LEVEL SERIALIZABLE", "INSERT INTO t VALUES (5, 0)", "COMMIT"});
    CHECK(state_after(ann, "COMMIT") == "ok");
}

TEST_CASE_FIXTURE(TwoSessions, "COMMIT detects writers that LOCK TABLE has not excluded") {
    log->disable_locks();
    CHECK(state_after(ann, "LOCK TABLE t") == "25P01");
    for (const std::string mode :
         {"ACCESS SHARE", "SHARE UPDATE EXCLUSIVE", "SHARE", "EXCLUSIVE"}) {
        run_all(ann,
                {kBeginRepeatableRead, "LOCK TABLE public.t, ONLY l IN " + mode + " MODE NOWAIT"});
        run_all(bob, {"INSERT INTO l VALUES (0)"});
        CHECK(ann("SELECT count(*) FROM l") == bob("SELECT count(*) FROM l"));
        CHECK(state_after(ann, "COMMIT") == (mode.contains(' ') ? "ok" : "40001"));
    }
    run_all(ann, {"BEGIN"});
    CHECK(state_after(ann, "LOCK nowhere") == "42P01");
}

TEST_CASE_FIXTURE(TwoSessions, "AND CHAIN keeps the modes, which are fixed by the first query") {
    CHECK(state_after(ann, "COMMIT AND CHAIN") == "25P01");
    CHECK(state_after(ann, "EXPLAIN ANALYZE BEGIN") == "0A000");
    run_all(ann, {"START TRANSACTION READ ONLY, NOT DEFERRABLE", "COMMIT AND CHAIN"});
    CHECK(state_after(ann, "INSERT INTO l VALUES (0)") == "25006");
    run_all(ann, {"ABORT AND CHAIN", "SET TRANSACTION READ WRITE", "SELECT count(*) FROM l"});
    CHECK(state_after(ann, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE") == "25001");
    run_all(ann, {"END WORK AND NO CHAIN"});
    CHECK(ann.session().transaction() == TransactionState::kNone);
    for (const std::string wrong :
         {"BEGIN READ", "BEGIN READ ONLY,", "SAVEPOINT", "LOCK t IN ROW MODE"})
        CHECK_MESSAGE(state_after(ann, wrong) == "42601", wrong);
}

TEST_CASE("constraint topics reveal nothing about the values of an encrypted table") {
    const auto entries_for = [](const std::string& phone) {
        const auto log = std::make_shared<TestingLog>();
        log->disable_locks();
        TestingSession sql(log);
        REQUIRE(sql("BEGIN") == "");
        REQUIRE(sql("CREATE TABLE people (id INT PRIMARY KEY, phone TEXT UNIQUE) "
                    "WITH (encryption = 'per-key')") == "");
        REQUIRE(sql("INSERT INTO people VALUES (1, $1)", {phone}) == "");
        REQUIRE(sql("COMMIT") == "");
        REQUIRE(sql("CREATE TABLE calls (phone TEXT REFERENCES people (phone))") == "");
        REQUIRE(sql("DELETE FROM people") == "");

        REQUIRE(sql("BEGIN") == "");
        REQUIRE(sql("INSERT INTO people VALUES (2, $1)", {phone}) == "");
        REQUIRE(TestingSession(log)("INSERT INTO people VALUES (3, $1)", {phone}) == "");
        CHECK(sql("COMMIT").contains("40001"));
        std::string entries;
        for (const char* const topic : {"people__constraints", "calls__constraints"})
            for (const NewRecord& record : log->records(topic)) entries += *record.key + '\n';
        return entries;
    };
    CHECK(entries_for("555-0101") == entries_for("555-0199"));
}

}  // namespace
}  // namespace dlog::contract
