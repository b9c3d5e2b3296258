/// READ COMMITTED: a snapshot for each statement, and locks that wait.
#include <doctest/doctest.h>

#include <future>
#include <thread>

#include "contract/testing_locks.h"
#include "instance/testing_transactions.h"

namespace dlog::contract {
namespace {

struct LockingSessions : TwoSessions {
    /// Runs Bob's statement, which must wait until Ann has run `end`. Returns its rows or SQLSTATE.
    std::string after_wait(const std::string& statement, const std::string& end = "COMMIT") {
        auto result = std::async(std::launch::async, [&] { return bob.run(statement); });
        log->locks().await_waiters(1);
        run_all(ann, {end});
        const Answer answer = result.get();
        return answer.error ? answer.error->sqlstate : answer.text();
    }

    /// Returns the ids of the rows of `t` that nobody has locked.
    std::string free_rows() {
        return TestingSession(log)("SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED");
    }
};

TEST_CASE_FIXTURE(LockingSessions, "each statement sees the commits before it, and its own rows") {
    run_all(ann, {"BEGIN", "INSERT INTO l VALUES (3)", "INSERT INTO t VALUES (4, 40)",
                  "CREATE TEMP TABLE kept AS FROM t"});
    CHECK(ann("SELECT sum(n), max(_offset) FROM l") == "6|2\n");
    run_all(bob, {"UPDATE t SET n = 11 WHERE id = 1", "INSERT INTO l VALUES (100)"});
    CHECK(ann("SELECT n FROM t WHERE id = 1") == "11\n");
    CHECK(ann("SELECT sum(n), (SELECT sum(n) FROM kept) FROM t") == "101|100\n");
    CHECK(ann("SELECT _offset, n FROM l WHERE _offset > 1 ORDER BY 1") == "2|100\n3|3\n");
    run_all(bob, {"CREATE TABLE u AS SELECT 1 AS a"});
    CHECK(ann("SELECT * FROM u") == "1\n");
    run_all(bob, {"ALTER TABLE u ADD COLUMN b INT"});
    CHECK(ann("SELECT * FROM u") == "1|NULL\n");
    // Without a lock, only the definition's version protects the rows that Ann has written.
    REQUIRE(log->alter(*log->find("t"), {.fields = {{{"id", "BIGINT", true}}}}));
    CHECK(state_after(ann, "SELECT n FROM t") == "40001");
}

TEST_CASE("a statement sees rows that were merged since the previous one") {
    const auto log = std::make_shared<TestingLog>();
    const auto engine = *open_engine({.table_tail_records = 4, .threads = 1});
    TestingSession reader(log, *engine);
    TestingSession writer(log, *engine);
    run_all(writer, {"CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)",
                     "INSERT INTO t SELECT range, 0 FROM range(50)"});
    run_all(reader, {"BEGIN", "PREPARE total AS SELECT sum(n) FROM t"});
    for (int round = 1; round <= 5; ++round) {
        run_all(writer, {"UPDATE t SET n = n + 1"});
        if (round % 2 == 0) run_all(writer, {"SELECT count(*) FROM t"});
        CHECK(reader("EXECUTE total") == std::to_string(50 * round) + '\n');
        CHECK(reader("SELECT sum(n) FROM t") == std::to_string(50 * round) + '\n');
        CHECK(reader("SELECT n FROM t WHERE id = 7") == std::to_string(round) + '\n');
    }
}

TEST_CASE_FIXTURE(LockingSessions, "a writer waits, and then changes the new row") {
    for (const std::string begin : {"SELECT 1", "BEGIN"})
        for (const std::string condition : {"id = 1", "id < 2"}) {
            run_all(ann, {"BEGIN", "UPDATE t SET n = n + 1 WHERE id = 1"});
            run_all(bob, {begin, "INSERT INTO l VALUES (0)"});
            CHECK(after_wait("UPDATE t SET n = n + 100 WHERE " + condition) == "");
            run_all(bob, {"COMMIT"});
        }
    CHECK(ann("SELECT n, (SELECT count(*) FROM l) FROM t WHERE id = 1") == "414|6\n");
    run_all(ann, {"BEGIN", "UPDATE t SET n = 0 WHERE id = 2"});
    CHECK(after_wait("DELETE FROM t WHERE n BETWEEN 20 AND 30 RETURNING id") == "3\n");
    CHECK(log->locks().held_count() == 0);
}

TEST_CASE_FIXTURE(LockingSessions, "REPEATABLE READ fails after a wait, unless the holder aborts") {
    for (const std::string end : {"ROLLBACK", "COMMIT"}) {
        run_all(ann, {"BEGIN", "UPDATE t SET n = 0 WHERE id = 1"});
        run_all(bob, {kBeginRepeatableRead});
        CHECK(after_wait("UPDATE t SET n = 1 WHERE id = 1", end) ==
              (end == "COMMIT" ? "40001" : ""));
        run_all(bob, {"ROLLBACK"});
    }
}

TEST_CASE_FIXTURE(LockingSessions, "an INSERT waits for another writer of its key") {
    for (const std::string begin : {"SELECT 1", "BEGIN", kBeginRepeatableRead})
        for (const std::string end : {"ROLLBACK", "COMMIT"}) {
            run_all(ann, {"DELETE FROM t WHERE id = 4", "BEGIN", "INSERT INTO t VALUES (4, 1)"});
            run_all(bob, {begin});
            CHECK(after_wait("INSERT INTO t VALUES (4, 2)", end) ==
                  (end == "COMMIT" ? "23505" : ""));
            run_all(bob, {"COMMIT"});
        }
    run_all(ann, {"BEGIN", "DELETE FROM t WHERE id = 4"});
    run_all(bob, {"BEGIN"});
    CHECK(after_wait("INSERT INTO t VALUES (4, 3)") == "");
    run_all(ann, {"BEGIN", "INSERT INTO t VALUES (5, 1)"});
    CHECK(
        after_wait(
            "INSERT INTO t VALUES (5, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1 RETURNING n") ==
        "2\n");
}

TEST_CASE_FIXTURE(LockingSessions, "a restart undoes the statement's other writes") {
    run_all(bob, {"BEGIN", "CREATE TEMP TABLE seen AS SELECT 0::BIGINT AS n", "SAVEPOINT a"});
    for (const std::string table : {"seen", "l"}) {
        run_all(ann, {"BEGIN", "UPDATE t SET n = n + 1 WHERE id = 3"});
        const std::string copy = table == "l" ? "id > 1 FOR SHARE" : "id = 3 FOR SHARE";
        CHECK(after_wait("INSERT INTO " + table + " SELECT n FROM t WHERE " + copy) == "");
        CHECK(bob("SELECT sum(n) FROM " + table) == (table == "l" ? "55\n" : "31\n"));
        run_all(bob, {"ROLLBACK TO a"});
    }
    CHECK(bob("SELECT n FROM seen") == "0\n");
}

TEST_CASE_FIXTURE(LockingSessions, "FOR UPDATE waits, and NOWAIT fails") {
    run_all(ann, {"BEGIN", "UPDATE t SET n = 25 WHERE id = 1"});
    CHECK(state_after(bob, "SELECT n FROM t FOR KEY SHARE NOWAIT") == "55P03");
    run_all(bob, {"BEGIN"});
    CHECK(after_wait("SELECT id, n FROM t WHERE n < 30 ORDER BY n FOR UPDATE") == "2|20\n1|25\n");
    CHECK(free_rows() == "3\n");
}

TEST_CASE_FIXTURE(LockingSessions, "SKIP LOCKED gives each worker other rows, and locks no more") {
    run_all(ann, {"INSERT INTO t SELECT range, 0 FROM range(4, 5000)", "BEGIN"});
    const std::string next = "SELECT id FROM t ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED";
    CHECK(ann.run(next, {"2100"}).rows.size() == 2100);
    run_all(bob, {"BEGIN"});
    CHECK(bob(next, {"2"}) == "2101\n2102\n");
    CHECK(bob("SELECT a.id FROM t a JOIN t b ON b.id = a.id - 2000 WHERE a.id > 2102 ORDER BY 1 "
              "LIMIT 1 FOR UPDATE SKIP LOCKED") == "4101\n");
    TestingSession third(log);
    run_all(ann, {"ROLLBACK"});
    run_all(bob, {"ROLLBACK", "BEGIN"});
    CHECK(bob("WITH job AS (SELECT id FROM t WHERE id < 4 ORDER BY id LIMIT 1 FOR UPDATE SKIP "
              "LOCKED) "
              "UPDATE t SET n = -1 FROM job WHERE t.id = job.id RETURNING t.id") == "1\n");
    CHECK(third(next, {"1"}) == "2\n");
    CHECK(state_after(
              third,
              "SELECT (SELECT id FROM t WHERE t.id > l.n LIMIT 1 FOR UPDATE SKIP LOCKED) FROM l") ==
          "0A000");
}

TEST_CASE_FIXTURE(LockingSessions, "holders of a shared lock all commit, and exclude writers") {
    for (TestingSession* const sql : {&ann, &bob})
        run_all(*sql,
                {"BEGIN", "SELECT n FROM t WHERE id = 1 FOR SHARE", "INSERT INTO l VALUES (9)"});
    CHECK(free_rows() == "2\n3\n");
    run_all(bob, {"COMMIT"});
    CHECK(after_wait("DELETE FROM t WHERE id = 1") == "");
    CHECK(ann("SELECT count(*) FROM l") == "4\n");
}

TEST_CASE_FIXTURE(LockingSessions, "COMMIT fails if a producer has changed a locked row") {
    for (const std::string strength : {"UPDATE", "SHARE"})
        for (const std::string write :
             {"SELECT 1", "INSERT INTO l VALUES (0)", "UPDATE t SET n = 11 WHERE id = 1"}) {
            log->append("t", 0, {{.key = "1", .value = R"({"n":1})"}});
            run_all(ann, {"BEGIN", "FROM t"});
            log->append("t", 0, {{.key = "2", .value = R"({"n":2})"}});
            run_all(ann, {"SELECT n FROM t WHERE id = 2 FOR " + strength, "COMMIT"});
            run_all(ann, {"BEGIN", "SELECT n FROM t WHERE id = 1 FOR " + strength});
            log->append("t", 0, {{.key = "1", .value = R"({"n":5})"}});
            run_all(ann, {write});
            CHECK_MESSAGE(state_after(ann, "COMMIT") == "40001", strength << ' ' << write);
        }
}

TEST_CASE_FIXTURE(LockingSessions, "ROLLBACK TO and an error release the later locks") {
    run_all(ann,
            {"BEGIN", "DELETE FROM t WHERE id = 1", "SAVEPOINT a", "DELETE FROM t WHERE id = 2"});
    CHECK(free_rows() == "3\n");
    run_all(ann, {"ROLLBACK TO a", "DELETE FROM t WHERE id = 3"});
    CHECK(free_rows() == "2\n");
    CHECK(state_after(ann, "SELECT error('stop')") != "ok");
    CHECK(free_rows() == "2\n3\n");
    run_all(ann, {"ROLLBACK TO a", "RELEASE a", "DELETE FROM t WHERE id = 3"});
    CHECK(free_rows() == "2\n");
    CHECK(state_after(ann, "no SQL") == "42601");
    CHECK(log->locks().held_count() == 0);
}

TEST_CASE_FIXTURE(LockingSessions, "the victim of a deadlock frees the other transaction") {
    run_all(ann, {"BEGIN", "UPDATE t SET n = 1 WHERE id = 1"});
    run_all(bob, {"BEGIN", "UPDATE t SET n = 2 WHERE id = 2"});
    CHECK(after_wait("UPDATE t SET n = 2 WHERE id = 1", "UPDATE t SET n = 1 WHERE id = 2") ==
          "40P01");
    run_all(ann, {"COMMIT"});
}

TEST_CASE_FIXTURE(LockingSessions, "LOCK TABLE makes writers wait, and sees earlier commits") {
    for (const std::string write :
         {"INSERT INTO l VALUES (0)", "UPDATE t SET n = 0", "DELETE FROM t WHERE id = 1"}) {
        run_all(ann, {"BEGIN", "FROM t, l"});
        run_all(bob, {"INSERT INTO l VALUES (0)"});
        run_all(ann, {"LOCK t, l IN SHARE MODE", "INSERT INTO l VALUES (1)"});
        run_all(bob, {"BEGIN", "LOCK t IN ROW SHARE MODE", "FROM t"});
        CHECK(state_after(bob, "LOCK t NOWAIT") == "55P03");
        run_all(bob, {"ROLLBACK"});
        CHECK(after_wait(write) == "");
    }
}

TEST_CASE_FIXTURE(LockingSessions, "a writer that waited for a migration uses the new columns") {
    int id = 10;
    for (const std::string begin : {"SELECT 1", "BEGIN"}) {
        const bool is_first = id++ == 10;
        run_all(ann, {"BEGIN", "LOCK t",
                      is_first ? "ALTER TABLE t RENAME n TO m" : "ALTER TABLE t RENAME m TO k"});
        run_all(bob, {begin});
        CHECK(after_wait("INSERT INTO t VALUES (" + std::to_string(id) + ", 7)") == "");
        run_all(bob, {"COMMIT"});
    }
    CHECK(ann("SELECT id, k FROM t WHERE id > 10 ORDER BY id") == "11|7\n12|7\n");
    run_all(ann, {"BEGIN", "LOCK t", "ALTER TABLE t ADD CHECK (k > 0)"});
    CHECK(after_wait("INSERT INTO t VALUES (13, 0)") == "23514");
}

TEST_CASE_FIXTURE(LockingSessions, "a migration that waited for a writer commits") {
    run_all(ann, {"BEGIN", "UPDATE t SET n = 11 WHERE id = 1"});
    run_all(bob, {"BEGIN"});
    CHECK(after_wait("ALTER TABLE t ALTER n TYPE BIGINT USING n * 2") == "");
    run_all(bob, {"COMMIT"});
    CHECK(ann("SELECT n FROM t WHERE id = 1") == "22\n");

    // It is validated against what it reads after the wait, not against an earlier statement.
    run_all(bob, {"BEGIN", "SELECT count(*) FROM t"});
    run_all(ann, {"BEGIN", "UPDATE t SET n = 12 WHERE id = 1"});
    CHECK(after_wait("ALTER TABLE t ALTER n TYPE INT USING n * 2") == "");
    run_all(bob, {"COMMIT"});
    CHECK(ann("SELECT n FROM t WHERE id = 1") == "24\n");
}

TEST_CASE_FIXTURE(LockingSessions, "a new column waits for a writer of a table without a key") {
    run_all(ann, {"BEGIN", "INSERT INTO l VALUES (0)"});
    CHECK(after_wait("ALTER TABLE l ADD COLUMN m INT") == "");
    CHECK(ann("SELECT count(*), count(m) FROM l") == "3|0\n");
}

TEST_CASE_FIXTURE(LockingSessions, "UNIQUE and foreign keys make conflicting writers wait") {
    run_all(ann, {"CREATE TABLE c (id INT PRIMARY KEY, u INT UNIQUE, p BIGINT REFERENCES t)"});
    run_all(ann, {"BEGIN", "INSERT INTO c VALUES (1, 1, 1)"});
    CHECK(after_wait("INSERT INTO c VALUES (2, 1, 1)") == "23505");
    run_all(ann, {"BEGIN", "INSERT INTO c VALUES (3, 3, NULL)"});
    CHECK(
        after_wait(
            "INSERT INTO c VALUES (4, 3, NULL) ON CONFLICT (u) DO UPDATE SET p = 1 RETURNING id") ==
        "3\n");
    run_all(ann, {"BEGIN", "DELETE FROM c WHERE id = 3"});
    CHECK(after_wait("INSERT INTO c VALUES (4, 3, NULL)") == "");
    run_all(ann, {"BEGIN", "INSERT INTO c VALUES (5, 5, 2)"});
    CHECK(after_wait("DELETE FROM t WHERE id = 2") == "23503");
    run_all(ann, {"BEGIN", "DELETE FROM t WHERE id = 3"});
    CHECK(after_wait("INSERT INTO c VALUES (6, 6, 3)") == "23503");
}

TEST_CASE_FIXTURE(LockingSessions,
                  "children of one row wait neither for each other nor an UPDATE") {
    run_all(ann, {"CREATE TABLE c (id INT PRIMARY KEY, p BIGINT REFERENCES t)", "BEGIN",
                  "UPDATE t SET n = 0 WHERE id = 1"});
    std::vector<TestingSession> children;
    for (int i = 0; i < 48; ++i) {
        TestingSession child(log);
        run_all(child, {"BEGIN", "INSERT INTO c VALUES (" + std::to_string(i) + ", 1)"});
        // Only every eighth session stays open, so several of them prefer the same lane.
        i % 8 == 0 ? children.push_back(std::move(child)) : run_all(child, {"COMMIT"});
    }
    for (TestingSession& child : children) run_all(child, {"COMMIT"});
    run_all(ann, {"COMMIT"});
    CHECK(ann("SELECT count(*) FROM c") == "48\n");
}

TEST_CASE_FIXTURE(LockingSessions, "bulk loads stay unlocked, and a bulk update locks the table") {
    run_all(ann, {"BEGIN", "INSERT INTO t SELECT range, 0 FROM range(10, 20020)"});
    run_all(bob, {"BEGIN", "INSERT INTO t SELECT -range, 0 FROM range(10, 20020)"});
    CHECK(log->locks().held_count() <= 2);
    run_all(bob, {"ROLLBACK", "BEGIN"});
    run_all(ann, {"COMMIT", "BEGIN", "UPDATE t SET n = 100 WHERE id = 1"});
    CHECK(after_wait("UPDATE t SET n = n + 1") == "");
    CHECK(log->locks().held_count() <= 2);
    run_all(bob, {"COMMIT"});
    CHECK(ann("SELECT n FROM t WHERE id = 1") == "101\n");
}

TEST_CASE_FIXTURE(LockingSessions, "DDL is validated against the first snapshot that it may use") {
    run_all(ann, {"BEGIN", "CREATE TABLE copy AS FROM l"});
    run_all(bob, {"INSERT INTO l VALUES (3)"});
    run_all(ann, {"SELECT count(*) FROM l", "DROP TABLE l"});
    CHECK(state_after(ann, "COMMIT") == "40001");
}

TEST_CASE_FIXTURE(LockingSessions, "concurrent transfers and queue workers never fail") {
    constexpr int kClients = 4;
    constexpr int kRounds = 15;
    run_all(ann, {"CREATE TABLE jobs (id INT PRIMARY KEY)", "INSERT INTO jobs FROM range(60)"});
    std::vector<std::jthread> clients;
    for (int i = 0; i < kClients; ++i) {
        clients.emplace_back([&] {
            TestingSession sql(log);
            for (int round = 0; round < kRounds; ++round)
                for (const char* const statement :
                     {"BEGIN",
                      "DELETE FROM jobs WHERE id = (SELECT id FROM jobs LIMIT 1 FOR UPDATE SKIP "
                      "LOCKED)",
                      "UPDATE t SET n = n - 2 WHERE id = 1", "UPDATE t SET n = n + 1 WHERE id > 1",
                      "COMMIT"})
                    CHECK(sql(statement) == "");
        });
    }
    clients.clear();
    CHECK(ann("SELECT n FROM t ORDER BY id") == "-110\n80\n90\n");
    CHECK(ann("SELECT count(*) FROM jobs") == "0\n");
}

TEST_CASE_FIXTURE(LockingSessions, "a transaction of pgbench begins no query of DuckDB's") {
    run_all(ann, {"CREATE TABLE history (n INT, at TIMESTAMP, filler CHAR(22))",
                  "SET TimeZone = 'Asia/Tokyo'", "FROM t"});
    const auto query_number = [&] { return std::stoll(ann("SELECT current_query_id()")); };
    const auto number = query_number();
    run_all(ann, {"BEGIN", "UPDATE t SET n = n + -5 WHERE id = 1", "SELECT n FROM t WHERE id = 1"});
    CHECK(ann("UPDATE t SET n = n + $1 WHERE id = $2", {"-5", "2"}) == "");
    CHECK(ann("INSERT INTO history (n, at) VALUES ($1, CURRENT_TIMESTAMP)", {"1"}) == "");
    run_all(ann, {"END", "BEGIN", "INSERT INTO history (n, at) VALUES (-2, CURRENT_TIMESTAMP)"});
    CHECK(query_number() - number == 1);
    CHECK(ann("SELECT at = CURRENT_TIMESTAMP::TIMESTAMP FROM history WHERE n = -2") == "true\n");
}

}  // namespace
}  // namespace dlog::contract
