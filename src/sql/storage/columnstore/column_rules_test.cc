/// NOT NULL and DEFAULT, in tables with and without a PRIMARY KEY.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

std::string null_in(const std::string& column, const std::string& table) {
    return "23502 null value in column \"" + column + "\" of relation \"" + table +
           "\" violates not-null constraint";
}

TEST_CASE("what SQL writes keeps to NOT NULL and DEFAULT, and what other clients write need not") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE events (user_id BIGINT NOT NULL, action VARCHAR DEFAULT 'look')") ==
          "");
    CHECK((*log->find("events"))->fields ==
          std::vector<Field>{{.name = "user_id", .type = "BIGINT", .is_required = true},
                             {.name = "action", .type = "VARCHAR", .default_value = "'look'"}});
    CHECK(sql("INSERT INTO events VALUES (7, NULL)") == "");
    CHECK(sql("INSERT INTO events VALUES (8, 'buy'), (NULL, 'buy')") ==
          null_in("user_id", "events"));
    CHECK(sql("INSERT INTO events (key) VALUES ('k')") == null_in("user_id", "events"));
    CHECK(sql("INSERT INTO events (key, user_id) VALUES ('k', 8)") == "");
    CHECK(sql("INSERT INTO events (value) VALUES ('{}')").starts_with("23514"));
    log->append("events", 0, R"({"action":"buy"})");
    CHECK(sql("SELECT * FROM events ORDER BY _offset") == "7|NULL\n8|look\nNULL|buy\n");
    CHECK(sql("SELECT count(*) FROM events WHERE user_id IS NULL") == "1\n");
}

TEST_CASE("an UPDATE judges the whole row") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR NOT NULL, n BIGINT)") == "");
    CHECK(sql("INSERT INTO users VALUES (1, 'ann', 0)") == "");
    CHECK(sql("UPDATE users SET name = NULL") == null_in("name", "users"));
    CHECK(sql("INSERT INTO users VALUES (1, NULL, 0) ON CONFLICT (id) DO UPDATE SET name = "
              "excluded.name") == null_in("name", "users"));
    log->append("users", 0, {{.key = "2", .value = R"({"n":5})"}});
    CHECK(sql("UPDATE users SET n = n + 1") == null_in("name", "users"));
    CHECK(sql("UPDATE users SET n = n + 1, name = coalesce(name, '?')") == "");
    CHECK(sql("SELECT * FROM users ORDER BY id") == "1|ann|1\n2|?|6\n");
}

TEST_CASE("columns that a statement leaves out get their defaults") {
    const auto log = std::make_shared<TestingLog>();
    TestingSession sql(log);
    CHECK(sql("CREATE TABLE users (id UUID PRIMARY KEY DEFAULT gen_random_uuid(), name VARCHAR "
              "DEFAULT 'it''s, new', made TIMESTAMPTZ DEFAULT CURRENT_TIMESTAMP)") == "");
    CHECK(sql("INSERT INTO users (name) VALUES ('ann'), (DEFAULT)") == "");
    CHECK(sql("SELECT count(DISTINCT id), min(name), max(name), count(made) FROM users") ==
          "2|ann|it's, new|2\n");

    for (const char* const column :
         {"n INTEGER DEFAULT 'many'", "n SMALLINT DEFAULT 70000", "n DATE DEFAULT '2024-02-30'"})
        CHECK(sql("CREATE TABLE wrong (" + std::string(column) + ")").starts_with("22"));
    CHECK(*log->find("wrong") == nullptr);

    CHECK(sql("CREATE TABLE hits (page VARCHAR PRIMARY KEY, n BIGINT NOT NULL DEFAULT 1)") == "");
    for (int i = 0; i < 2; ++i)
        CHECK(sql("INSERT INTO hits (page) VALUES ('/') ON CONFLICT (page) DO UPDATE SET n = "
                  "hits.n + excluded.n") == "");
    CHECK(sql("SELECT n FROM hits") == "2\n");
    CHECK(sql("UPDATE hits SET n = DEFAULT") == "");
    CHECK(sql("MERGE INTO hits USING (SELECT '/buy' AS page) s ON hits.page = s.page "
              "WHEN NOT MATCHED THEN INSERT (page) VALUES (s.page)") == "");
    CHECK(sql("SELECT * FROM hits ORDER BY page") == "/|1\n/buy|1\n");
    CHECK(sql("SELECT column_name, is_nullable, column_default FROM information_schema.columns "
              "WHERE table_name = 'hits' ORDER BY ordinal_position") == "page|NO|NULL\nn|NO|1\n");
}

TEST_CASE("a topic's settings cannot make an INSERT call any function") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic(
        {.name = "t",
         .fields = {{.name = "a", .type = "BIGINT", .default_value = "7"},
                    {.name = "b", .type = "VARCHAR", .default_value = "current_setting('threads')"},
                    {.name = "c", .type = "VARCHAR"}}});
    TestingSession sql(log);
    CHECK(sql("INSERT INTO t (c) VALUES ('z')").starts_with("0A000"));
    CHECK(sql("SELECT * FROM t") == "");
}

TEST_CASE("a keyword such as CURRENT_DATE can be cast to text, and be a default") {
    TestingSession sql(std::make_shared<TestingLog>());
    for (const std::string word :
         {"current_catalog", "current_date", "current_role", "current_schema", "current_time",
          "CURRENT_TIMESTAMP", "current_user", "localtime", "localtimestamp", "session_user",
          "user"}) {
        CAPTURE(word);
        CHECK(sql("SELECT count(\"" + word + "\") FROM (SELECT " + word + "::text) t") == "1\n");
        CHECK(sql("CREATE TABLE t_" + word + " (a TEXT DEFAULT " + word + ')') == "");
    }
    CHECK(sql(R"(SELECT "current_date"::text FROM (SELECT 7 AS "current_date") t)") == "7\n");
}

}  // namespace
}  // namespace dlog::contract
