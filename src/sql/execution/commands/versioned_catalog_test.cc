/// DDL on the versioned catalog: locks, renames, UNDROP, and readers of other definitions.
#include <doctest/doctest.h>

#include <future>

#include "contract/notice_collector.h"
#include "contract/testing_locks.h"
#include "instance/testing_transactions.h"

namespace dlog::contract {
namespace {

struct CatalogSessions : TwoSessions {
    /// Runs Bob's statement, which must wait until Ann has committed. Returns its SQLSTATE.
    std::string after_commit(const std::string& statement) {
        auto state = std::async(std::launch::async, [&] { return state_after(bob, statement); });
        log->locks().await_waiters(1);
        run_all(ann, {"COMMIT"});
        return state.get();
    }

    /// Returns an expression for the present time.
    std::string instant() {
        return "make_timestamptz(" + std::to_string(log->now_ns() / 1000) + ')';
    }
    std::string at_present() { return " AT (TIMESTAMP => " + instant() + ')'; }
};

TEST_CASE_FIXTURE(CatalogSessions, "catalog: concurrent ALTER statements both succeed") {
    run_all(ann, {"BEGIN", "ALTER TABLE t ADD a INT"});
    run_all(bob, {"BEGIN", "SELECT * FROM t"});
    CHECK(after_commit("ALTER TABLE t ADD b INT DEFAULT 7") == "ok");
    run_all(bob, {"COMMIT"});
    CHECK(ann("SELECT * FROM t WHERE id = 1") == "1|10|NULL|7\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: a DROP beyond the limits of UNDROP gives a warning") {
    log->add_topic({.name = "wide", .partition_count = 1000});
    NoticeCollector client;
    ann.session().set_client(&client);
    run_all(ann, {"BEGIN", "DROP TABLE wide"});
    CHECK(client.take().empty());
    run_all(ann, {"DROP TABLE l", "COMMIT"});
    CHECK(client.take().size() == 1);
    ann.session().set_client(nullptr);
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: time travel to a purged predecessor gives a warning") {
    const std::string before = at_present();
    run_all(bob, {"DROP TABLE l PURGE", "CREATE TABLE l (n INT)"});
    NoticeCollector client;
    ann.session().set_client(&client);
    CHECK(ann("SELECT count(*) FROM l" + before) == "0\n");
    CHECK(client.take().size() == 1);
    CHECK(ann("SELECT count(*) FROM l" + at_present()) == "0\n");
    CHECK(client.take().empty());
    ann.session().set_client(nullptr);
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: time travel in an emptied log fails") {
    const std::string before = at_present();
    run_all(bob, {"TRUNCATE l"});
    const std::string truncated = at_present();
    CHECK(ann("SELECT count(*) FROM l" + truncated) == "0\n");
    REQUIRE(log->truncate(*log->find("l")));
    CHECK(state_after(ann, "FROM l" + before) == "72000");
    CHECK(ann("SELECT count(*) FROM l" + truncated) == "0\n");
    CHECK(ann("SELECT count(*) FROM l AT (TIMESTAMP => now())") == "0\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: INSERT takes its value after RESTART IDENTITY") {
    for (const std::string key : {"PRIMARY KEY", ""}) {
        CAPTURE(key);
        run_all(ann, {"CREATE TABLE c (id SERIAL " + key + ", n INT) WITH (partitions = 1)",
                      "ALTER SEQUENCE c_id_seq CACHE 10", "INSERT INTO c (n) VALUES (1), (2)",
                      "BEGIN", "TRUNCATE c RESTART IDENTITY"});
        CHECK(after_commit("INSERT INTO c (n) VALUES (3)") == "ok");
        // A restarted statement skips a value.
        CHECK(ann("SELECT id <= 2, n FROM c") == "true|3\n");
        run_all(ann, {"DROP TABLE c"});
    }
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: DROP TABLE notices other users of its sequence") {
    run_all(ann, {"CREATE TABLE c (id SERIAL, n INT)",
                  "CREATE TABLE d (id INT DEFAULT nextval('c_id_seq'), n INT)"});
    CHECK(state_after(ann, "DROP TABLE c") == "2BP01");
    CHECK(state_after(ann, "ALTER TABLE c DROP id") == "2BP01");
    run_all(ann, {"BEGIN", "DROP TABLE c, d", "ROLLBACK", "DROP TABLE c CASCADE"});
    CHECK(bob("INSERT INTO d (n) VALUES (1) RETURNING id") == "NULL\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: CREATE TABLE AS observes ON COMMIT") {
    run_all(ann, {"BEGIN", "CREATE TEMP TABLE c (m) ON COMMIT DROP AS SELECT n FROM l"});
    CHECK(ann("SELECT sum(m) FROM c") == "3\n");
    run_all(ann, {"COMMIT"});
    CHECK(state_after(ann, "FROM c") == "42P01");
    CHECK(state_after(ann, "CREATE TABLE c ON COMMIT DROP AS FROM l") == "42P16");
    CHECK(state_after(ann, "CREATE TEMP TABLE c ON COMMIT DELETE ROWS AS FROM l") == "0A000");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: a new constraint checks the writers it waited for") {
    run_all(ann, {"BEGIN", "INSERT INTO t VALUES (4, -1)"});
    CHECK(after_commit("ALTER TABLE t ADD CHECK (n > 0)") == "23514");
    run_all(bob, {"BEGIN", "SELECT * FROM t"});
    run_all(ann, {"BEGIN", "UPDATE t SET n = 1 WHERE id = 4"});
    CHECK(after_commit("ALTER TABLE t ADD CHECK (n > 0)") == "ok");
    run_all(bob, {"COMMIT"});
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: a statement that waited for DDL runs again") {
    run_all(ann, {"BEGIN", "ALTER TABLE t ADD CHECK (n > 0)"});
    SUBCASE("in autocommit") {}
    SUBCASE("in a transaction") {
        run_all(bob, {"BEGIN"});
    }
    CHECK(after_commit("INSERT INTO t VALUES (4, -1)") == "23514");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: LOCK TABLE and DROP IF EXISTS see what they awaited") {
    run_all(ann, {"BEGIN", "ALTER TABLE t ADD a INT"});
    run_all(bob, {"BEGIN"});
    CHECK(after_commit("LOCK TABLE t") == "ok");
    run_all(bob, {"UPDATE t SET a = 1", "COMMIT"});
    run_all(ann, {"BEGIN", "DROP TABLE t"});
    CHECK(after_commit("DROP TABLE IF EXISTS t") == "ok");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: a write without a lock cannot skip a constraint") {
    log->disable_locks();
    run_all(ann, {"BEGIN", "INSERT INTO l VALUES (-1)"});
    run_all(bob, {"ALTER TABLE l ADD CHECK (n > 0)"});
    CHECK(state_after(ann, "COMMIT") == "40001");
}

TEST_CASE("catalog: CREATE TABLE IF NOT EXISTS skips a table that wins the race") {
    struct RacingLog : TestingLog {
        Result<TopicPtr> create_hidden(NewTopic topic) override {
            if (topic.name == "r") add_topic({.name = "r"});
            return TestingLog::create_hidden(std::move(topic));
        }
    };
    const auto log = std::make_shared<RacingLog>();
    TestingSession sql(log);
    CHECK(state_after(sql, "CREATE TABLE IF NOT EXISTS r (id SERIAL PRIMARY KEY)") == "ok");
    CHECK(log->topics()->size() == 1);
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: RENAME TO keeps the topic and what belongs to it") {
    run_all(ann, {"CREATE TABLE c (id SERIAL PRIMARY KEY, u INT UNIQUE, t BIGINT REFERENCES t) "
                  "WITH (partitions = 3)",
                  "INSERT INTO c (u, t) VALUES (1, 1)"});
    const std::string id = (*log->find("c"))->id;
    run_all(ann, {"BEGIN", "INSERT INTO c (u, t) VALUES (2, 1)", "ALTER TABLE c RENAME TO d",
                  "ALTER TABLE t RENAME TO c", "INSERT INTO d (u, t) VALUES (3, 2)",
                  "ALTER SEQUENCE c_id_seq RENAME TO ids", "COMMIT"});
    CHECK((*log->find("d"))->id == id);
    CHECK(log->records("d").size() == 3);
    CHECK(bob("INSERT INTO d (u) VALUES (4) RETURNING id") == "4\n");
    CHECK(state_after(bob, "INSERT INTO d (u) VALUES (1)") == "23505");
    CHECK(state_after(bob, "DELETE FROM c WHERE id = 2") == "23503");
    CHECK(state_after(bob, "ALTER TABLE d RENAME TO l") == "42P07");
    run_all(bob,
            {"CREATE VIEW v AS SELECT n FROM l", "ALTER VIEW v RENAME TO w", "DROP TABLE d PURGE"});
    CHECK(bob("SELECT sum(n) FROM w") == "3\n");
    CHECK(log->topics()->size() == 3);
    CHECK(log->dropped_topics()->empty());
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: UNDROP restores a table beside its successor") {
    const std::string create =
        "CREATE TABLE c (id SERIAL PRIMARY KEY, u INT UNIQUE, t BIGINT REFERENCES t)";
    run_all(ann, {create, "INSERT INTO c (u, t) VALUES (1, 1), (2, 2)", "DROP TABLE c", create});
    CHECK(ann("SELECT table_name FROM dlog_dropped_tables()") == "c\n");
    CHECK(state_after(ann, "UNDROP TABLE c") == "42P07");
    run_all(ann, {"UNDROP TABLE c AS old"});
    CHECK(bob("INSERT INTO old (u) VALUES (3) RETURNING id") == "3\n");
    CHECK(bob("INSERT INTO c (u) VALUES (3) RETURNING id") == "1\n");
    CHECK(state_after(bob, "INSERT INTO old (u) VALUES (1)") == "23505");
    CHECK(state_after(bob, "DELETE FROM t WHERE id = 2") == "23503");
    CHECK(state_after(ann, "UNDROP TABLE c AS older") == "42P01");

    run_all(ann, {"DROP TABLE old", "DELETE FROM t WHERE id = 2", "UNDROP TABLE old"});
    run_all(bob, {"INSERT INTO old (t) VALUES (99)", "DELETE FROM t WHERE id = 1"});
    CHECK_FALSE(constraints_text((*log->find("t"))->constraints).contains("old"));
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: OWNER TO changes the owner of a table's parts too") {
    run_all(ann, {"CREATE TABLE c (id SERIAL PRIMARY KEY)", "ALTER TABLE c OWNER TO carol"});
    CHECK(bob("SELECT tableowner FROM pg_tables WHERE tablename = 'c'") == "carol\n");
    CHECK(bob("SELECT relname FROM pg_class WHERE pg_get_userbyid(relowner) = 'carol' "
              "ORDER BY 1") == "c\nc_id_seq\nc_pkey\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: UNDROP follows ids, not reused names") {
    run_all(ann,
            {"CREATE SEQUENCE s", "CREATE SEQUENCE gone",
             "CREATE TABLE c (id INT PRIMARY KEY DEFAULT nextval('s'), "
             "a INT DEFAULT nextval('gone'), b TEXT DEFAULT 'x' || nextval('gone'), "
             "t BIGINT REFERENCES t ON DELETE CASCADE)",
             "INSERT INTO c (t) VALUES (1)", "DROP TABLE c", "ALTER SEQUENCE gone RENAME TO moved",
             "CREATE SEQUENCE gone", "CREATE VIEW c AS SELECT 1", "DROP VIEW c"});
    std::string referenced = "ok";
    SUBCASE("the referenced table is renamed") {
        run_all(ann, {"ALTER TABLE t RENAME TO u", "ALTER TABLE u RENAME id TO k"});
        referenced = "23503";
    }
    SUBCASE("the referenced table is dropped") {
        run_all(ann, {"DROP TABLE t"});
    }
    run_all(ann, {"CREATE TABLE t (id BIGINT PRIMARY KEY)", "INSERT INTO t VALUES (1), (99)",
                  "UNDROP TABLE c"});
    CHECK(bob("INSERT INTO c (t) VALUES (2) RETURNING id, a IS NULL AND b IS NULL") ==
          bob("SELECT 2, true"));
    CHECK(state_after(bob, "INSERT INTO c (t) VALUES (99)") == referenced);
    run_all(bob, {"DELETE FROM t"});
    CHECK(bob("SELECT count(*) FROM c WHERE t = 1") == "1\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: DDL after a truncation notices rows without a lock") {
    run_all(ann, {"BEGIN", "DELETE FROM l"});
    log->append("l", 0, R"({"n":5})");
    run_all(ann, {"ALTER TABLE l ADD PRIMARY KEY (n)"});
    CHECK(state_after(ann, "COMMIT") == "40001");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: SERIALIZABLE notices DDL on a table that it read") {
    for (const char* const ddl : {"ALTER TABLE l ADD a INT", "TRUNCATE l", "DROP TABLE l"}) {
        CAPTURE(ddl);
        run_all(ann, {"BEGIN ISOLATION LEVEL SERIALIZABLE", "FROM l", "UPDATE t SET n = 0"});
        run_all(bob, {ddl});
        CHECK(state_after(ann, "COMMIT") == "40001");
    }
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: rows from before a primary key are not misread") {
    const std::string before = at_present();
    run_all(ann, {"BEGIN ISOLATION LEVEL REPEATABLE READ", "FROM l"});
    run_all(bob, {"ALTER TABLE l ADD PRIMARY KEY (n)"});
    CHECK(state_after(bob, "CREATE MATERIALIZED VIEW v AS SELECT count(*) AS c FROM l" + before) ==
          "0A000");
    CHECK(bob("SELECT sum(n) FROM l" + before) == "3\n");
    log->compact("l", 0, 4);
    CHECK(state_after(bob, "FROM l" + before) == "72000");
    CHECK(state_after(ann, "FROM l") == "40001");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: VERSION and record time do not cross a rewrite") {
    run_all(bob, {"CREATE TABLE c (n INT) WITH (partitions = 1)", "INSERT INTO c VALUES (1), (2)",
                  "ALTER TABLE c ADD PRIMARY KEY (n)", "ALTER TABLE c RENAME TO d",
                  "ALTER TABLE d ALTER n TYPE BIGINT"});
    CHECK(state_after(ann, "FROM d AT (VERSION => 2)") == "0A000");
    CHECK(ann("SELECT count(*) FROM d AT (VERSION => 0)") == "0\n");
    CHECK(ann("SELECT sum(n) FROM d AT (VERSION => 4)") == "3\n");
    run_all(bob, {"ALTER TABLE t ADD a INT DEFAULT 1"});
    CHECK(ann("SELECT n FROM t AT (VERSION => 1)") == "10\n");
    run_all(bob, {"ALTER TABLE t ALTER n TYPE TEXT", "TRUNCATE l", "INSERT INTO l VALUES (7)"});
    CHECK(state_after(ann, "FROM t AT (VERSION => 1)") == "0A000");
    CHECK(state_after(ann, "FROM l AT (VERSION => 2)") == "0A000");
    CHECK(ann("FROM l AT (VERSION => 3)") == "7\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: OWNER TO admits no other change of a live view") {
    run_all(ann, {"CREATE MATERIALIZED VIEW v AS SELECT count(*) AS c FROM l",
                  "ALTER TABLE v OWNER TO carol"});
    CHECK(state_after(ann, "ALTER TABLE v OWNER TO carol, RENAME TO w") == "42809");
    CHECK(bob("SELECT relowner::regrole::text FROM pg_class "
              "WHERE relowner = 'carol'::regrole AND relname = 'v'") == "carol\n");
}

TEST_CASE("catalog: a snapshot never reads its rows under a later definition") {
    const std::vector<std::vector<std::string>> migrations = {
        {"ALTER TABLE t ALTER n TYPE TEXT"},
        {"ALTER TABLE t ADD d INT DEFAULT 1"},
        {"ALTER TABLE t ADD UNIQUE (n)"},
        {"DROP TABLE t", "CREATE TABLE t (id INT)"},
        {"DROP TABLE t", "ALTER TABLE l RENAME TO t"},
        {"TRUNCATE l"},
        {"ALTER TABLE l ADD PRIMARY KEY (n)"}};
    for (const auto& migration : migrations) {
        CAPTURE(migration.back());
        TwoSessions both;
        run_all(both.ann, {"BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1"});
        for (const std::string& statement : migration) run_all(both.bob, {statement});
        const bool is_log = migration.size() == 1 && !migration[0].contains(" t ");
        CHECK(state_after(both.ann, is_log ? "FROM l" : "FROM t") == "40001");
    }
    TwoSessions both;
    run_all(both.ann, {"BEGIN ISOLATION LEVEL REPEATABLE READ", "FROM l"});
    run_all(both.bob, {"TRUNCATE l", "ALTER TABLE t RENAME n TO m", "UPDATE t SET m = 0"});
    CHECK(both.ann("SELECT sum(m), (SELECT sum(n) FROM l) FROM t") == "60|3\n");
}

TEST_CASE_FIXTURE(CatalogSessions, "catalog: time travel binds names and columns as of its time") {
    const std::string first = at_present();
    const std::string time = instant();
    for (const char* const statement :
         {"ALTER TABLE t ADD d INT DEFAULT 1", "ALTER TABLE t RENAME n TO m",
          "ALTER TABLE t ALTER m TYPE TEXT", "ALTER TABLE t DROP m", "ALTER TABLE t RENAME TO u",
          "TRUNCATE u", "DROP TABLE u", "CREATE TABLE t (other TEXT)"}) {
        CAPTURE(statement);
        run_all(bob, {statement});
        CHECK(ann("SELECT *, n + 1 FROM t" + first + " ORDER BY id LIMIT 1") == "1|10|11\n");
    }
    run_all(bob, {"TRUNCATE l"});
    CHECK(ann("SELECT (SELECT sum(n) FROM l" + first + "), count(*) FROM l") == "3|0\n");
    run_all(bob, {"INSERT INTO l SELECT n * 10 FROM l" + first, "ALTER TABLE l ADD PRIMARY KEY (n)",
                  "ALTER TABLE l RENAME TO k"});
    CHECK(ann("SELECT sum(n), (SELECT sum(n) FROM l" + first + ") FROM k") == "30|3\n");
    CHECK(state_after(ann, "FROM k" + first) == "42P01");
    run_all(ann, {"SET as_of = " + time});
    CHECK(ann("SELECT n FROM t WHERE id = 2") == "20\n");
}

}  // namespace
}  // namespace dlog::contract
