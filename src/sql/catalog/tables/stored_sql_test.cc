/// SQL in topic settings, which any Kafka client that may create a topic can write.
#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "contract/testing_log.h"
#include "instance/testing_session.h"
#include "schema/authors.h"

namespace dlog::contract {
namespace {

/// Authors have privileges on the topics whose names start with their own.
struct TenantLog : TestingLog {
    Result<bool> is_granted(std::string_view user, Privilege /*privilege*/,
                            std::string_view topic) override {
        return user.empty() ? !topic.starts_with("bob") : topic.starts_with(user);
    }
    Result<bool> may_know(std::string_view name) override { return name != "hidden"; }
};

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
    void add_as_bob(Topic topic) {
        schema::AuthorList authors;
        authors.add(topic.view, {"bob"});
        for (const Field& field : topic.fields) authors.add(field.default_value, {"bob"});
        topic.authors = authors.text();
        log->add_topic(std::move(topic));
    }
    void add_default(const std::string& table, const std::string& value) {
        add_as_bob(
            {.name = table, .fields = {{"id", "INT", true}, {"n", "TEXT", false, false, value}}});
    }
    bool is_victim_untouched() { return sql("SELECT nextval('victim')") == "1\n"; }

    std::shared_ptr<TestingLog> log = std::make_shared<TenantLog>();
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
    CHECK(sqlstate("ALTER TABLE b ADD CHECK (note <> '')") == "42704");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "ALTER TABLE checks a stored index expression before it runs it") {
    must("CREATE TABLE t (id INT PRIMARY KEY, n INT)");
    must("INSERT INTO t VALUES (1, 1)");
    must("CREATE UNIQUE INDEX one ON t (abs(id))");
    std::string constraints = constraints_text((*log->find("t"))->constraints);
    constraints.replace(constraints.find("abs(id)"), 7, "setval('victim', 7)");
    alter("t", {.settings = {{"constraints", constraints}}});
    CHECK(sqlstate("ALTER TABLE t ALTER COLUMN n TYPE TEXT") == "0A000");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "an identity column cannot redirect ALTER TABLE to another sequence") {
    must("CREATE TABLE t (id INT GENERATED ALWAYS AS IDENTITY)");
    std::string constraints = constraints_text((*log->find("t"))->constraints);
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
    CHECK(constraints_text((*log->find("t"))->constraints)
              .contains("'date' AND due > DATE '2000-01-01' AND t.due::date = ANY (ARRAY[due])"));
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

TEST_CASE_FIXTURE(StoredSql, "a default cannot use a sequence that its author may not use") {
    add_default("bob_t", "nextval('VICTIM')");
    for (const std::string write :
         {"INSERT INTO bob_t (id) VALUES (1)", "INSERT INTO bob_t VALUES (1, DEFAULT)",
          "INSERT INTO bob_t (id) VALUES (1) ON CONFLICT DO NOTHING",
          "UPDATE bob_t SET n = DEFAULT", "EXPLAIN ANALYZE INSERT INTO bob_t (id) VALUES (1)"})
        CHECK_MESSAGE(sqlstate(write) == "42501", write);
    CHECK(is_victim_untouched());
    must("ALTER SEQUENCE victim OWNED BY bob_t.n");
    CHECK(sql("INSERT INTO bob_t (id) VALUES (1) RETURNING n") == "2\n");
    must("CREATE SEQUENCE bob_s");
    add_default("bob_own", "'no ' || nextval('bob_s')");
    CHECK(sql("INSERT INTO bob_own (id) VALUES (1) RETURNING n") == "no 1\n");
}

TEST_CASE_FIXTURE(StoredSql, "a default cannot absorb a new column, and so get a new author") {
    add_default("bob_t", "nextval('victim') --(");
    CHECK(sql("ALTER TABLE bob_t ADD z INT").contains("unclosed bracket"));
    must("ALTER TABLE bob_t ALTER n DROP DEFAULT");
    must("ALTER TABLE bob_t ADD z INT");
}

TEST_CASE_FIXTURE(StoredSql, "a transaction cannot probe a user's privileges by naming an author") {
    must("BEGIN");
    CHECK(sqlstate("CREATE TABLE t (n INT) WITH (sql.authors = '1 bob')") == "0A000");
}

TEST_CASE("dropping the PRIMARY KEY keeps the authors of the defaults") {
    const auto log = std::make_shared<TestingLog>();
    log->add_topic({.name = "t", .fields = {{"id", "INT", true}}, .authors = "1 bob"});
    REQUIRE(TestingSession(log)("ALTER TABLE t DROP CONSTRAINT t_pkey") == "");
    CHECK(log->settings("t").at("sql.authors") == "1 bob");
}

TEST_CASE_FIXTURE(StoredSql, "the interval of a view's window cannot read the session") {
    must("CREATE TABLE bob_t (ts TIMESTAMPTZ)");
    must("SET VARIABLE pin = 42");
    must("CREATE TEMP MACRO pin() AS 42");
    for (const std::string value : {"getvariable('pin')", "pin()", "length(pg_get_viewdef(1))"}) {
        add_as_bob({.name = "v",
                    .view = "SELECT window_end FROM bob_t GROUP BY tumble(ts, to_seconds(" + value +
                            "))"});
        CHECK_MESSAGE(sql("FROM v").contains("an interval cannot use"), value);
        must("DROP VIEW v");
    }
}

TEST_CASE_FIXTURE(StoredSql, "an unsafe default rejects writes until it is dropped") {
    must("CREATE TEMP TYPE secret AS ENUM ('pin')");
    for (const std::string value : {"setval('victim', 7)", "nextval(lower('VICTIM'))", "(SELECT 1)",
                                    "enum_first(NULL::secret)"}) {
        CAPTURE(value);
        add_default("t", value);
        CHECK(sqlstate("INSERT INTO t (id) VALUES (1)") == "0A000");
        must("FROM t");
        must("ALTER TABLE t ALTER n DROP DEFAULT");
        must("INSERT INTO t (id) VALUES (1)");
        must("DROP TABLE t");
    }
    CHECK(sqlstate("CREATE TABLE t (n TEXT CHECK (n < enum_first(NULL::secret)))") == "0A000");
    CHECK(is_victim_untouched());
}

TEST_CASE_FIXTURE(StoredSql, "a view reads only what its author may read") {
    must("CREATE TABLE bob_t AS SELECT 1 AS n");
    must("CREATE VIEW bob_inner AS FROM victim");
    must("CREATE TEMP TABLE notes (n INT)");
    for (const std::string query :
         {"FROM victim", "SELECT (SELECT count(*) FROM victim)", "FROM query_table('victim')",
          "WITH c AS (FROM victim) FROM c", "FROM bob_inner", "FROM temp.notes", "FROM pg_class",
          "FROM duckdb_tables()", "SELECT pg_get_viewdef(1)", "SELECT 'victim'::regclass",
          "FROM (DESCRIBE victim)", "SELECT dlog_channels()"}) {
        add_as_bob({.name = "v", .view = query});
        CHECK_MESSAGE(sql("FROM v").contains("the author of \"v\" may not read"), query);
        must("DROP VIEW v");
    }
    add_as_bob(
        {.name = "v",
         .view = "SELECT n::NUMERIC(3) AS n, '1'::JSONB, now() FROM bob_t, generate_series(1, 1)"});
    CHECK(sql("SELECT n, last_value FROM v, victim") == "1|1\n");
}

TEST_CASE_FIXTURE(StoredSql, "a user without privileges on an object cannot block its DROP") {
    must("CREATE TABLE t (id INT PRIMARY KEY, n INT)");
    must("CREATE INDEX i ON t (n)");
    add_as_bob({.name = "bob_v", .view = "FROM t"});
    add_as_bob({.name = "bob_m",
                .live = {.query = "FROM t", .inputs = schema::parse_inputs("t"), .owner = "bob"}});
    add_as_bob({.name = "bob_i",
                .fields = {{"n", "INT"}},
                .indexes = *schema::parse_indexes("i btree (n)")});
    add_as_bob({.name = "bob_s", .sequence = *schema::parse_sequence("OWNED BY t.id")});
    add_default("bob_t", "nextval('victim')");
    must("DROP INDEX i");
    must("DROP TABLE t");
    must("DROP SEQUENCE victim");
    CHECK((*log->find("bob_s") != nullptr));
}

TEST_CASE_FIXTURE(StoredSql, "errors do not name a referring table that the user may not see") {
    must("CREATE TABLE t (id INT PRIMARY KEY)");
    must("INSERT INTO t VALUES (1)");
    must("CREATE TABLE hidden (id INT REFERENCES t)");
    REQUIRE(log->drop(*log->find("hidden")));
    for (const std::string statement : {"DROP TABLE t", "TRUNCATE t", "DELETE FROM t"}) {
        const Error error = sql.run(statement).error.value();
        CHECK(error.sqlstate == "42501");
        CHECK_FALSE((error.message + error.detail + error.hint).contains("hidden"));
    }
}

TEST_CASE_FIXTURE(StoredSql, "a table function's table is a dependency of its view") {
    must("CREATE TABLE t (id INT)");
    for (const std::string call : {"query_table(t)", "query_table('public.t')"}) {
        must("CREATE OR REPLACE VIEW v AS SELECT id FROM " + call);
        CHECK(sqlstate("DROP TABLE t") == "2BP01");
        CHECK(sqlstate("ALTER TABLE t DROP id") == "2BP01");
    }
    CHECK(sqlstate("CREATE VIEW w AS FROM query_table(lower('T'))") == "0A000");
}

TEST_CASE_FIXTURE(StoredSql, "invalid types and huge parse trees fail only their own relation") {
    std::string value = "1";
    for (int i = 0; i < 40; ++i) value = "CASE " + value + " WHEN 1 THEN 1 WHEN 2 THEN 2 END";
    log->add_topic({.name = "v", .view = "SELECT " + value});
    log->add_topic({.name = "t", .fields = {{"n", "BIGNIT"}}});
    CHECK(sqlstate("FROM v") == "54001");
    CHECK(sqlstate("SELECT max(n) FROM t") == "42704");
    CHECK(sqlstate("FROM information_schema.columns") == "");
    CHECK(sqlstate("SHOW TABLES") == "");
    must("DROP VIEW v");
    must("DROP TABLE t");
}

TEST_CASE_FIXTURE(StoredSql, "RESET restores PostgreSQL's order of NULL") {
    for (const std::string reset : {"RESET default_null_order", "SET null_order TO DEFAULT"}) {
        must("SET default_null_order = 'nulls_last'");
        must(reset);
        CHECK(sql("FROM (VALUES (1), (NULL)) ORDER BY 1 DESC") == "NULL\n1\n");
    }
}

}  // namespace
}  // namespace dlog::contract
