/// Tables with a PRIMARY KEY: mutable rows on top of immutable records.
#include <doctest/doctest.h>

#include <thread>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::string state_of(const Answer& answer) {
    return answer.error ? answer.error->sqlstate : "";
}

TEST_CASE("CREATE TABLE with a PRIMARY KEY makes a compacted topic") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    const auto topic = *log->find("users");
    CHECK(topic->fields == std::vector<Field>{{"id", "BIGINT", true}, {"name", "VARCHAR"}});
    const auto settings = log->settings("users");
    CHECK(settings.at("model") == "table");
    CHECK(settings.at("cleanup.policy") == "compact");
    CHECK(settings.at("message.timestamp.type") == "LogAppendTime");
    CHECK(settings.at("min.compaction.lag.ms") == "604800000");
    CHECK(sql("ALTER TABLE users ADD COLUMN age INTEGER") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann', 30)") == "");
    CHECK(sql("ALTER TABLE users DROP COLUMN id").substr(0, 5) == "0A000");
    CHECK(sql("SELECT * FROM users") == "1|ann|30\n");
    CHECK(sql("DROP TABLE users") == "");
    CHECK(sql("SELECT * FROM users").substr(0, 5) == "42P01");
}

TEST_CASE("rows are inserted, updated and deleted, and each change is a record") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR, age INTEGER)") == "");
    CHECK(sql.run("INSERT INTO users VALUES (1, 'ann', 30), (2, 'bob', NULL), (3, 'cid', 50)")
              .affected == 3);
    CHECK(sql("SELECT * FROM users ORDER BY id") == "1|ann|30\n2|bob|NULL\n3|cid|50\n");
    const auto updated = sql.run("UPDATE users SET age = age + 1 WHERE name <> 'cid'");
    CHECK(updated.affected == 2);
    CHECK(updated.tag == "UPDATE");
    CHECK(sql.run("DELETE FROM users WHERE age > 40").affected == 1);
    CHECK(sql("SELECT * FROM users ORDER BY id") == "1|ann|31\n2|bob|NULL\n");
    CHECK(sql("SELECT count(*) FROM users") == "2\n");
    CHECK(sql("SELECT name FROM users WHERE id = 2") == "bob\n");

    const auto records = log->records("users");
    REQUIRE(records.size() == 6);
    CHECK(*records[0].key == "1");
    CHECK(*records[0].value == R"({"id":1,"name":"ann","age":30})");
    CHECK(*records[5].key == "3");
    CHECK(!records[5].value);
    CHECK(records[5].expected == 2);
    CHECK(sql("INSERT INTO users (name, id) VALUES ('dan', 3)") == "");
    CHECK(sql("SELECT _key, _offset, _partition, name, age FROM users WHERE id = 3") ==
          "3|6|0|dan|NULL\n");
}

TEST_CASE("a transaction sees all tables as they were at its first look") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(sql("CREATE TABLE here (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("CREATE TABLE there (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("CREATE TABLE hidden (id BIGINT PRIMARY KEY)") == "");
    log->forbid("hidden");
    CHECK(sql("INSERT INTO here VALUES (1, 'ann')") == "");
    CHECK(sql("INSERT INTO there VALUES (1, 'bob')") == "");
    CHECK(sql(kBeginRepeatableRead) == "");
    CHECK(sql("SELECT name FROM here") == "ann\n");
    CHECK(other("UPDATE there SET name = 'eve'") == "");
    CHECK(other("SELECT name FROM there") == "eve\n");
    CHECK(sql("SELECT name FROM there") == "bob\n");
    CHECK(sql("SELECT id FROM hidden").substr(0, 5) == "42501");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql("SELECT name FROM there") == "eve\n");
    // A transaction fails if it changes a row that was modified after its snapshot.
    CHECK(sql(kBeginRepeatableRead) == "");
    CHECK(sql("SELECT name FROM here") == "ann\n");
    CHECK(other("UPDATE there SET name = 'dan'") == "");
    CHECK(sql("UPDATE there SET name = name || '!'").substr(0, 5) == "40001");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql("SELECT name FROM there") == "dan\n");
}

TEST_CASE("a transaction sees a table's columns as they were at its first look") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann'), (2, 'bob')") == "");
    CHECK(sql(kBeginRepeatableRead) == "");
    CHECK(sql("SELECT * FROM users ORDER BY id") == "1|ann\n2|bob\n");
    CHECK(other("ALTER TABLE users ADD COLUMN age INTEGER") == "");
    // The case of the table name does not matter.
    CHECK(sql("SELECT *, _offset FROM Users ORDER BY id") == "1|ann|0\n2|bob|1\n");
    CHECK(sql("SELECT name FROM USERS WHERE id = 2") == "bob\n");
    CHECK(sql("DELETE FROM Users WHERE name = 'ann'") == "");
    CHECK(sql("COMMIT").starts_with("40001"));
    CHECK(sql("SELECT * FROM Users WHERE id = 1") == "1|ann|NULL\n");
}

TEST_CASE("conditions on a key choose rows, not what their records said before") {
    const auto engine = *open_engine({});
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log, *engine);
    CHECK(sql("CREATE TABLE pairs (a INT, b VARCHAR, n INT, PRIMARY KEY (a, b))") == "");
    CHECK(sql("INSERT INTO pairs VALUES (1, 'x', 1), (1, 'y', 2), (2, 'x', 3)") == "");
    CHECK(sql("UPDATE pairs SET n = n + 10 WHERE a = 1 AND b = 'x'") == "");
    CHECK(sql("SELECT n FROM pairs WHERE a = 1 ORDER BY n") == "2\n11\n");
    CHECK(sql("SELECT n FROM pairs WHERE 'x' = b AND a = 1") == "11\n");
    CHECK(sql("SELECT n FROM pairs WHERE a = 1 AND b = 'x' AND n = 1") == "");
    CHECK(sql("DELETE FROM pairs WHERE a = 1 AND b = 'x'") == "");
    CHECK(sql("SELECT n FROM pairs WHERE a = 1 AND b = 'x'") == "");
    CHECK(sql("SELECT n FROM pairs WHERE b = 'x'") == "3\n");
    // A producer can write two keys whose numbers are equal.
    CHECK(sql("CREATE TABLE zeros (x DOUBLE PRIMARY KEY)") == "");
    CHECK(sql("INSERT INTO zeros VALUES (0.0)") == "");
    log->append("zeros", 0, {{.topic = nullptr, .key = "-0.0", .value = "{}"}});
    CHECK(sql("SELECT count(*) FROM zeros WHERE x = 0") == "2\n");
}

TEST_CASE("a key is there once") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann')") == "");
    const auto twice = sql.run("INSERT INTO users VALUES (2, 'bob'), (1, 'eve')");
    REQUIRE(twice.error);
    CHECK(twice.error->sqlstate == "23505");
    CHECK(twice.error->message == "duplicate key value violates unique constraint \"users_pkey\"");
    CHECK(twice.error->detail == "Key (id)=(1) already exists.");
    CHECK(state_of(sql.run("INSERT INTO users VALUES (3, 'a'), (3, 'b')")) == "23505");
    CHECK(state_of(sql.run("INSERT INTO users (name) VALUES ('nobody')")) == "23502");
    CHECK(sql("SELECT * FROM users") == "1|ann\n");
    // All keys change at once, as the SQL standard requires.
    CHECK(sql("INSERT INTO users VALUES (2, 'bob')") == "");
    CHECK(sql("UPDATE users SET id = id + 1") == "");
    CHECK(sql("SELECT * FROM users ORDER BY id") == "2|ann\n3|bob\n");
    CHECK(state_of(sql.run("UPDATE users SET id = 3 WHERE id = 2")) == "23505");
    // An empty string is a valid key.
    CHECK(sql("CREATE TABLE pages (path VARCHAR PRIMARY KEY)") == "");
    CHECK(sql("INSERT INTO pages VALUES ('')") == "");
    CHECK(state_of(sql.run("INSERT INTO pages VALUES ('')")) == "23505");
}

TEST_CASE("a key of several columns is a JSON array") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE seats (row VARCHAR, number INTEGER, taken BOOLEAN, "
              "PRIMARY KEY (row, number))") == "");
    CHECK(sql("INSERT INTO seats VALUES ('A', 1, false), ('A\"', 2, true)") == "");
    CHECK(*log->records("seats")[1].key == R"(["A\"",2])");
    CHECK(sql("UPDATE seats SET taken = true WHERE number = 1") == "");
    CHECK(sql("SELECT * FROM seats ORDER BY number") == "A|1|true\nA\"|2|true\n");

    for (const char* const key :
         {R"(["A", 3])", R"(["A","3"])", R"([null,3])", R"(["A"])", R"(["A",3,3])", "A"})
        log->append("seats", 0, {{.key = key, .value = "{}"}});
    CHECK(sql("SELECT count(*) FROM seats WHERE number IS NULL") == "6\n");
    CHECK(sql("SELECT DISTINCT _error FROM seats WHERE number IS NULL ORDER BY 1") ==
          "the key is not a JSON array of length 2\nthe key is not a canonical JSON array\n");
}

TEST_CASE("ON CONFLICT updates, or does nothing") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE counts (word VARCHAR PRIMARY KEY, n BIGINT)") == "");
    for (int i = 0; i < 3; ++i)
        CHECK(sql("INSERT INTO counts VALUES ('a', 1), ('b', 10) "
                  "ON CONFLICT (word) DO UPDATE SET n = counts.n + excluded.n") == "");
    CHECK(sql("SELECT * FROM counts ORDER BY word") == "a|3\nb|30\n");
    CHECK(sql("INSERT INTO counts VALUES ('a', 9), ('c', 1) ON CONFLICT DO NOTHING") == "");
    CHECK(sql("SELECT * FROM counts ORDER BY word") == "a|3\nb|30\nc|1\n");
    CHECK(sql("INSERT INTO counts VALUES ('a', 5) ON CONFLICT (word) DO UPDATE SET n = excluded.n "
              "RETURNING word, n") == "a|5\n");
}

TEST_CASE("no statement changes a row twice") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    const std::string upsert = " ON CONFLICT (id) DO UPDATE SET n = t.n + excluded.n";
    const std::string refused =
        "21000 ON CONFLICT DO UPDATE command cannot affect row a second time";
    const std::string twice = "INSERT INTO t VALUES (1, 1), (2, 5), (1, 2)";
    CHECK(sql(twice + upsert) == refused);
    CHECK(sql("SELECT * FROM t") == "");
    CHECK(sql(twice + " ON CONFLICT DO NOTHING") == "");
    CHECK(sql("SELECT * FROM t ORDER BY id") == "1|1\n2|5\n");
    CHECK(sql(twice + upsert) == refused);
    CHECK(sql("INSERT OR REPLACE INTO t VALUES (1, 1), (1, 2)") == refused);
    // A row that DO UPDATE skips may appear twice.
    CHECK(sql("INSERT INTO t VALUES (1, 1), (1, 20)" + upsert + " WHERE excluded.n > 10") == "");
    CHECK(sql("INSERT INTO t SELECT DISTINCT ON (id) * FROM (VALUES (2, 1), (2, 1)) v(id, n)" +
              upsert) == "");
    CHECK(sql("SELECT * FROM t ORDER BY id") == "1|21\n2|6\n");

    const std::string merge = "MERGE INTO t USING (VALUES (1, 1), (1, 2)) s(id, n) ON t.id = s.id ";
    const std::string merge_rejected = "21000 MERGE command cannot affect row a second time";
    CHECK(sql(merge + "WHEN MATCHED THEN UPDATE SET n = s.n") == merge_rejected);
    CHECK(sql(merge + "WHEN MATCHED AND s.n = 1 THEN UPDATE SET n = 0 WHEN MATCHED THEN DELETE") ==
          merge_rejected);
    CHECK(sql(merge + "WHEN MATCHED AND s.n = 2 THEN DELETE") == "");
    CHECK(sql(merge + "WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n)").substr(0, 5) == "23505");
    CHECK(sql("SELECT * FROM t") == "2|6\n");
}

TEST_CASE("RETURNING gives the rows") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann'), (2, 'bob') RETURNING id, upper(name)") ==
          "1|ANN\n2|BOB\n");
    CHECK(sql("UPDATE users SET name = name || '!' WHERE id = 2 RETURNING *") == "2|bob!\n");
    CHECK(sql("DELETE FROM users WHERE id = 1 RETURNING name, id") == "ann|1\n");
    CHECK(sql("SELECT * FROM users") == "2|bob!\n");
}

TEST_CASE("a transaction sees its own changes, and others do not before COMMIT") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann'), (2, 'bob')") == "");
    CHECK(sql("BEGIN") == "");
    CHECK(sql("INSERT INTO users VALUES (3, 'cid')") == "");
    CHECK(sql("UPDATE users SET name = 'Ann' WHERE id = 1") == "");
    CHECK(sql("DELETE FROM users WHERE id = 2") == "");
    CHECK(sql("UPDATE users SET name = name || name WHERE id > 0") == "");
    CHECK(sql("SELECT * FROM users ORDER BY id") == "1|AnnAnn\n3|cidcid\n");
    CHECK(other("SELECT * FROM users ORDER BY id") == "1|ann\n2|bob\n");
    CHECK(log->records("users").size() == 2);
    CHECK(sql("COMMIT") == "");
    CHECK(other("SELECT * FROM users ORDER BY id") == "1|AnnAnn\n3|cidcid\n");
    CHECK(log->records("users").size() == 5);  // a record for each key

    CHECK(sql("BEGIN") == "");
    CHECK(sql("DELETE FROM users") == "");
    CHECK(sql("SELECT count(*) FROM users") == "0\n");
    CHECK(sql("ROLLBACK") == "");
    CHECK(sql("SELECT count(*) FROM users") == "2\n");
}

TEST_CASE("without locks, an overtaken transaction fails and a statement is retried") {
    const auto log = std::make_shared<TestingLog>();
    log->disable_locks();
    TestingSession sql(log);
    TestingSession other(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 0), (2, 0)") == "");
    CHECK(sql(kBeginRepeatableRead) == "");
    CHECK(sql("UPDATE users SET n = n + 1 WHERE id = 1") == "");
    CHECK(other("UPDATE users SET n = n + 10") == "");
    CHECK(sql("SELECT n FROM users ORDER BY id") == "1\n0\n");
    CHECK(state_of(sql.run("COMMIT")) == "40001");
    CHECK(sql("SELECT n FROM users ORDER BY id") == "10\n10\n");

    const auto count = [&](TestingSession& session) {
        for (int i = 0; i < 50; ++i)
            CHECK(session("UPDATE users SET n = n + 1 WHERE id = 2") == "");
    };
    std::thread thread([&] { count(other); });
    count(sql);
    thread.join();
    CHECK(sql("SELECT n FROM users WHERE id = 2") == "110\n");
}

TEST_CASE("AT shows the rows as they were, as far back as the topic keeps them") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR) "
              "WITH (\"min.compaction.lag.ms\" = 3153600000000)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann'), (2, 'bob')") == "");
    CHECK(sql("UPDATE users SET name = 'Ann' WHERE id = 1") == "");
    CHECK(sql("DELETE FROM users WHERE id = 2") == "");
    CHECK(sql("SELECT * FROM users AT (VERSION => 1)") == "1|ann\n");
    CHECK(sql("SELECT * FROM users AT (VERSION => 3) ORDER BY id") == "1|Ann\n2|bob\n");
    CHECK(sql("SELECT count(*) FROM users AT (VERSION => 99)") == "1\n");
    // Records of the testing log are a second apart.
    REQUIRE(sql("SET time_travel_by = record_time") == "");
    CHECK(sql("SELECT * FROM users AT (TIMESTAMP => TIMESTAMPTZ '2020-01-01 00:00:01.5+00') "
              "ORDER BY id") == "1|ann\n2|bob\n");
    CHECK(sql("CREATE TABLE brief (id BIGINT PRIMARY KEY) "
              "WITH (\"min.compaction.lag.ms\" = 1)") == "");
    CHECK(sql("INSERT INTO brief VALUES (1), (2)") == "");
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    const auto early = sql.run("SELECT * FROM brief AT (VERSION => 1)");
    REQUIRE(early.error);
    CHECK(early.error->sqlstate == "72000");
    CHECK(early.error->message.starts_with("the history of \"brief\" starts at 20"));
}

TEST_CASE("a topic of others becomes a table: the key says who a row is") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "devices",
                    .fields = {{"id", "INTEGER", true}, {"place", "VARCHAR"}, {"t", "DOUBLE"}}});
    log->append("devices", 0, {{.key = "7", .value = R"({"place":"roof","t":1.5,"by":{"x":1}})"}});
    log->append("devices", 0, {{.key = "8", .value = R"({"id":99,"t":"warm"})"}});
    log->append("devices", 0, {{.key = "x", .value = "no JSON"}});
    log->append("devices", 0, {{.key = "9", .value = "{}"}});
    log->append("devices", 0, {{.key = "9"}});
    TestingSession sql(log);
    CHECK(sql("SELECT id, place, t, _error FROM devices ORDER BY _offset") ==
          "7|roof|1.5|NULL\n8|NULL|NULL|t: \"warm\" is not a valid DOUBLE\n"
          "NULL|NULL|NULL|the value is not valid JSON: invalid literal\n");
    // Undeclared members are preserved.
    CHECK(sql("UPDATE devices SET t = 2 WHERE id = 7") == "");
    CHECK(*log->records("devices").back().value ==
          R"({"id":7,"place":"roof","t":2.0,"by":{"x":1}})");
    CHECK(sql("SELECT _rest FROM devices WHERE id = 7") == "{\"by\":{\"x\":1}}\n");
}

TEST_CASE("a record whose key SQL would write otherwise is no row's, and stops no statement") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, n BIGINT)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 1)") == "");
    for (const char* const key : {"x", "01", "+1", " 1", "1.0", "1e0", "", "-0", "\xFF"})
        log->append("users", 0, {{.key = key, .value = R"({"n":7,"by":1})"}});
    log->append("users", 0, {{.key = "y", .value = "no JSON"}});
    CHECK(sql("SELECT id, n FROM users WHERE id IS NOT NULL") == "1|1\n");
    CHECK(sql("SELECT count(*) FROM users WHERE id IS NULL") == "10\n");
    CHECK(sql("SELECT _error FROM users WHERE _key IN ('x', '01') ORDER BY _offset") ==
          "id: the key \"x\" is not a valid BIGINT\nid: the key \"01\" is not a valid BIGINT in "
          "canonical form\n");

    CHECK(sql.run("UPDATE users SET n = n + 1").affected == 11);
    CHECK(sql("SELECT n, _error FROM users WHERE _key = 'y'") ==
          "NULL|id: the key \"y\" is not a valid BIGINT\n");
    CHECK(sql("SELECT id, n, _rest FROM users WHERE _key IN ('1', '01') ORDER BY id") ==
          "1|2|NULL\nNULL|8|{\"by\":1}\n");
    CHECK(sql("UPDATE users SET id = id + 1") == "");
    CHECK(state_of(sql.run("UPDATE users SET id = NULL")) == "23502");
    CHECK(sql("UPDATE users SET id = 5 WHERE _key = '01'") == "");
    CHECK(sql("SELECT id, n FROM users WHERE id > 0 ORDER BY id") == "2|2\n5|8\n");
    CHECK(sql.run("DELETE FROM users WHERE id IS NULL").affected == 9);
    CHECK(sql("SELECT _key FROM users ORDER BY id") == "2\n5\n");
}

TEST_CASE("what SQL writes as a key it reads as the same") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    const std::vector<std::pair<std::string, std::string>> keys{
        {"HUGEINT", "170141183460469231731687303715884105727"},
        {"UBIGINT", "18446744073709551615"},
        {"DECIMAL(38,10)", "1234567890123456789012345678.0123456789"},
        {"DECIMAL(3,3)", "-0.5"},
        {"DOUBLE", "1e300"},
        {"DOUBLE", "'-inf'"},
        {"REAL", "0.1"},
        {"BOOLEAN", "true"},
        {"DATE", "'0044-03-15 (BC)'"},
        {"TIME", "'10:11:12.5'"},
        {"TIMESTAMP", "'2024-01-05 10:11'"},
        {"TIMESTAMPTZ", "'2024-01-05 10:11:12.000001+02'"},
        {"INTERVAL", "'90 minutes 3 days'"},
        {"UUID", "'47183823-2574-4BFD-B411-99ED177D3E43'"},
        {"BLOB", "'\\xFF61'"},
        {"JSON", "'{\"a\": [1]}'"},
        {"VARCHAR", "e'a\"\\\\\\n/\\x01\u00e4'"},
        {"VARCHAR[]", "['a, b', NULL]"},
        {"STRUCT(a INTEGER)", "{'a': 1}"}};
    for (const auto& [type, value] : keys) {
        CAPTURE(type);
        CHECK(sql("CREATE TABLE one (k " + type + " PRIMARY KEY, n INTEGER)") == "");
        CHECK(sql("INSERT INTO one VALUES (" + value + ", 1)") == "");
        CHECK(sql("SELECT count(*) FROM one WHERE _error IS NULL AND k = " + value + "::" + type) ==
              "1\n");
        CHECK(sql("CREATE TABLE two (k " + type + ", i INTEGER, PRIMARY KEY (k, i))") == "");
        CHECK(sql("INSERT INTO two VALUES (" + value + ", 1)") == "");
        CHECK(sql("SELECT count(*) FROM two WHERE _error IS NULL AND k = " + value + "::" + type) ==
              "1\n");
        CHECK(sql("DROP TABLE one") == "");
        CHECK(sql("DROP TABLE two") == "");
    }
}

/// Its topics can be read, but not written to.
class ReadOnlyLog : public TestingLog {
  public:
    std::unique_ptr<Writer> write() override { return std::make_unique<RefusingWriter>(); }

  private:
    struct RefusingWriter : Writer {
        Result<void> add(std::vector<NewRecord> /*records*/) override {
            return std::unexpected(Error{.sqlstate = "42501", .message = "not allowed"});
        }
        Result<void> commit() override { return {}; }
    };
};

TEST_CASE("a change without the right to write fails before COMMIT") {
    const auto log = std::make_shared<ReadOnlyLog>();
    log->add_topic({.name = "t", .fields = {{"id", "BIGINT", true}, {"n", "INTEGER"}}});
    log->append("t", 0, {{.key = "1", .value = R"({"n":1})"}});
    TestingSession sql(log);
    for (const char* const change : {"UPDATE t SET n = 2 WHERE id = 1", "UPDATE t SET n = 2",
                                     "DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (2, 2)"}) {
        CAPTURE(change);
        CHECK(sql("BEGIN") == "");
        CHECK(sql(change).substr(0, 5) == "42501");
        CHECK(sql("ROLLBACK") == "");
    }
}

TEST_CASE("the index of a PRIMARY KEY is in the catalog, and no table") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("CREATE TABLE visits (name VARCHAR)") == "");
    CHECK(sql("SELECT relname, relkind FROM pg_class WHERE relnamespace = 2200 ORDER BY 1") ==
          "users|r\nusers_pkey|i\nvisits|r\n");
    CHECK(sql("SELECT table_name, table_type FROM information_schema.tables "
              "WHERE table_schema = 'public' ORDER BY 1") ==
          "users|BASE TABLE\nvisits|BASE TABLE\n");
    CHECK(
        sql("SELECT tablename, hasindexes FROM pg_tables WHERE schemaname = 'public' ORDER BY 1") ==
        "users|true\nvisits|false\n");
}

TEST_CASE("views of tables cannot be named") {
    const auto engine = *open_engine({.table_tail_records = 1});
    TestingSession sql(std::make_shared<TestingLog>(), *engine);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann')") == "");
    CHECK(sql("SELECT count(*) FROM users") == "1\n");
    CHECK(sql("SELECT table_name FROM information_schema.tables WHERE table_schema = 'public'") ==
          "users\n");
    CHECK(sql("SELECT count(*) FROM duckdb_databases() WHERE database_name LIKE 'dlog_view%'") ==
          "0\n");
    CHECK(sql("SELECT * FROM dlog_changes()").substr(0, 5) == "42883");
    CHECK(sql("SELECT * FROM dlog_rows(1)").substr(0, 5) == "42883");
    const auto plan = sql("EXPLAIN (FORMAT JSON) SELECT * FROM users");
    const auto begin = plan.find("dlog_view_");
    REQUIRE(begin != std::string::npos);
    const auto name = plan.substr(begin, plan.find_first_of(".\\\"", begin) - begin);
    CHECK(sql("SELECT * FROM \"" + name + "\".main.base").substr(0, 5) == "3D000");
    CHECK(sql("DROP TABLE \"" + name + "\".main.base").substr(0, 5) == "3F000");
    CHECK(sql("SELECT count(*) FROM users") == "1\n");
}

}  // namespace
}  // namespace dlog::contract
