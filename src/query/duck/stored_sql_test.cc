/// SQL in topic settings, which any Kafka client that may create a topic can write.
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "duck/testing_session.h"
#include "engine/testing_log.h"

namespace dlog::engine {
namespace {

struct StoredSql {
    StoredSql() { must("CREATE SEQUENCE victim"); }

    void must(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }
    std::string sqlstate(const std::string& statement) {
        const Answer result = sql.run(statement);
        return result.error ? result.error->sqlstate : "";
    }
    void alter(const std::string& topic, const TopicChange& change) {
        REQUIRE(log->alter(*log->find(topic), change));
    }
    bool is_victim_untouched() { return sql("SELECT nextval('victim')") == "1\n"; }

    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
};

TEST_CASE_FIXTURE(StoredSql, "a view has no side effects, however it spells or reaches a call") {
    must("CREATE VIEW v AS SELECT 1 AS a");
    must("CREATE TEMP MACRO helper() AS nextval('victim')");
    for (const std::string query :
         {"SELECT 1 BETWEEN --\rsetval\nSYMMETRIC ('victim', 7) AND 2", "SELECT helper()",
          "SELECT U&\"nextv\\0061l\"('victim')", "SELECT ('victim').nextval()",
          "FROM range(nextval('victim'))", "SELECT 1 LIMIT nextval('victim')",
          "WITH c AS (SELECT nextval('victim')) SELECT (FROM c)", "SELECT pg_sleep(0)",
          "SELECT list_transform([1], x -> nextval('victim'))", "FROM query('SELECT 1')",
          "FROM victim AT (VERSION => nextval('victim'))",
          "FROM (SUMMARIZE SELECT nextval('victim'))"}) {
        CAPTURE(query);
        alter("v", {.settings = {{"view", query}}});
        // The first is a syntax error, so the topic shows its own records.
        CHECK(sqlstate("SELECT * FROM v") == (query.contains("SYMMETRIC") ? "" : "42501"));
        sql("FROM pragma_table_info('v')");
    }
    CHECK(sqlstate("FROM dlog_view()") == "42883");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "a view restricts neither its literals nor its reader") {
    must("CREATE VIEW v AS SELECT 'setval(1)' AS a, random() AS b, clock_timestamp() AS c");
    CHECK(sql("SELECT a, nextval('victim') FROM v") == "setval(1)|1\n");
}

TEST_CASE_FIXTURE(StoredSql, "the catalog binds no view whose plan grows exponentially") {
    std::string aliases = "SELECT 1 AS a0 --\r";
    std::string ranges = "SELECT true AS a0";
    for (int i = 0; i < 11; ++i) {
        const std::string name = 'a' + std::to_string(i);
        aliases += ", " + name + " + " + name + " AS a" + std::to_string(i + 1);
        ranges += ", " + name + " BETWEEN false AND true AS a" + std::to_string(i + 1);
    }
    std::string stars = "SELECT 1 AS a";
    for (int i = 0; i < 5; ++i) stars = "SELECT *, *, *, * FROM (" + stars + ") t";
    log->add_topic({.name = "aliases", .view = aliases});
    log->add_topic({.name = "ranges", .view = ranges});
    log->add_topic({.name = "stars", .view = stars});
    log->add_topic({.name = "plain", .view = "SELECT * FROM (SELECT 1 BETWEEN 0 AND 2 AS a) t"});
    CHECK(sql("SELECT DISTINCT table_name FROM information_schema.columns "
              "WHERE table_schema = 'public'") == "plain\n");
}

TEST_CASE_FIXTURE(StoredSql, "ALTER TABLE does not run a column's type as SQL") {
    log->add_topic(
        {.name = "a", .fields = {{"note", "VARCHAR) || CAST(setval('victim', 7) AS VARCHAR"}}});
    log->add_topic({.name = "b",
                    .fields = {{"note",
                                "TEXT AS note FROM range(nextval('victim')) "
                                "UNION ALL SELECT 'x'"}}});
    must("ALTER TABLE a ALTER COLUMN note SET DEFAULT 'none'");
    must("ALTER TABLE b ADD CHECK (note <> '')");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "ALTER TABLE checks a stored index expression before it runs it") {
    must("CREATE TABLE t (id INT PRIMARY KEY, n INT)");
    must("INSERT INTO t VALUES (1, 1)");
    must("CREATE UNIQUE INDEX one ON t (abs(id))");
    std::string constraints = (*log->find("t"))->constraints;
    constraints.replace(constraints.find("abs(id)"), 7, "setval('victim', 7)");
    alter("t", {.settings = {{"constraints", constraints}}});
    CHECK(sqlstate("ALTER TABLE t ALTER COLUMN n TYPE TEXT") == "0A000");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "an identity column cannot redirect ALTER TABLE to another sequence") {
    must("CREATE TABLE t (id INT GENERATED ALWAYS AS IDENTITY)");
    std::string constraints = (*log->find("t"))->constraints;
    constraints.replace(constraints.find("t_id_seq"), 8, "victim");
    alter("t", {.settings = {{"constraints", constraints}}});
    CHECK(sqlstate("ALTER TABLE t ALTER COLUMN id RESTART WITH 7") == "55000");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "a function, type or field is no reference to a column of its name") {
    must(
        "CREATE TABLE t (id INT PRIMARY KEY, length INT, text INT, year INT, x INT, code TEXT, "
        "d DATE, s STRUCT(x INT), CHECK (length(code::text) = 3 AND extract(year FROM d) > 0 "
        "AND s.x > 0 AND list_transform([1], x -> x) = [1]), CHECK (t.x > 0))");
    must("CREATE UNIQUE INDEX one ON t (lower(code::text) DESC)");
    must("ALTER TABLE t DROP length, DROP text, DROP year, DROP x");
    must("INSERT INTO t (id, code) VALUES (1, 'abc')");
    CHECK(sqlstate("INSERT INTO t (id, code) VALUES (2, 'long')") == "23514");
    CHECK(sqlstate("INSERT INTO t (id, code) VALUES (2, 'ABC')") == "23505");
}

TEST_CASE_FIXTURE(StoredSql,
                  "RENAME COLUMN changes the references to the column and nothing else") {
    must(
        "CREATE TABLE t (id INT PRIMARY KEY, at JSON, date DATE, CHECK (at->>'é' <> 'date' AND "
        "date > DATE '2000-01-01' AND t.date::date = ANY (ARRAY[date])))");
    must("ALTER TABLE t RENAME date TO due");
    CHECK((*log->find("t"))
              ->constraints.contains(
                  "'date' AND due > DATE '2000-01-01' AND t.due::date = ANY (ARRAY[due])"));
}

TEST_CASE_FIXTURE(StoredSql, "a view depends only on the tables and columns that it refers to") {
    must("CREATE TABLE status (id INT)");
    must("CREATE TABLE a (id INT, status TEXT, count INT, note TEXT)");
    must("CREATE TABLE b (id INT, note TEXT)");
    must("CREATE VIEW v AS SELECT status, b.note, count(*) FROM a JOIN b USING (id) GROUP BY 1, 2");
    must("CREATE VIEW w AS SELECT 1 FROM (WITH status AS (SELECT 1) FROM status) s, status");
    must("DROP TABLE status CASCADE");
    CHECK(sqlstate("FROM w") == "42P01");
    CHECK((*log->find("w") == nullptr));
    must("ALTER TABLE a DROP count, DROP note");
    must("FROM v");
    for (const std::string change : {"a DROP status", "a DROP id", "b DROP note"})
        CHECK_MESSAGE(sqlstate("ALTER TABLE " + change) == "2BP01", change);
}

}  // namespace
}  // namespace dlog::engine
