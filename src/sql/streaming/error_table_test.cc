/// Live queries over records that make them fail.
#include <doctest/doctest.h>

#include "instance/testing_session.h"
#include "statements/live/progress.h"

namespace dlog::contract {
namespace {

struct FailingView {
    FailingView() {
        ok("CREATE TABLE t (id INT, g INT, x INT, s TEXT)");
        ok("CREATE TABLE k (id INT PRIMARY KEY, g INT, x INT, s TEXT)");
    }
    void ok(const std::string& text) { REQUIRE_MESSAGE(sql(text) == "", text); }
    void create(const std::string& query, const std::string& options = "") {
        ok("CREATE MATERIALIZED VIEW v " + options + " AS " + query);
    }
    /// Returns the view's rows after the statement, or the error of the refresh.
    std::string after(const std::string& change) {
        ok(change);
        const std::string error = sql("REFRESH MATERIALIZED VIEW v");
        return error.empty() ? sql("FROM v ORDER BY ALL") : error;
    }
    std::string errors() {
        return sql(R"(SELECT source_topic, source_offset, sqlstate FROM "v.errors" ORDER BY ALL)");
    }
    std::int64_t counted() {
        const std::string text = log->records("v").back().headers.back().second.value();
        return live::parse_progress(text).value().errors;
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
};

/// Replaces the tables `t` and `k` with their good records.
std::string over_good_records(const std::string& query) {
    return "WITH t AS MATERIALIZED (FROM public.t WHERE x <> 0), k AS MATERIALIZED (FROM public.k "
           "WHERE x <> 0) FROM (" +
           query + ") ORDER BY ALL";
}

TEST_CASE_FIXTURE(FailingView, "a view equals its query without the records that fail it") {
    const std::vector<std::string> queries = {
        "SELECT id, 60 // x AS y FROM t",
        "SELECT id FROM k WHERE 60 // x > 20",
        "SELECT g, count(*) AS n, sum(60 // x) AS y FROM t GROUP BY g",
        "SELECT g, count(*) AS n, sum(60 // x) AS y FROM k GROUP BY g",
        "SELECT 60 // x AS y, median(id) AS m FROM k GROUP BY 1",
        "SELECT t.id, k.id AS other FROM t JOIN k ON 60 // t.x = 60 // k.x",
        "SELECT t.id, 60 // t.x AS y, k.g FROM t LEFT JOIN (FROM k WHERE x <> 0) k USING (id)",
        "SELECT id, 60 // x AS y FROM t UNION ALL SELECT id, 30 // x FROM k",
        "SELECT id, 60 // x AS y FROM t ORDER BY y DESC, id LIMIT 2",
        "SELECT id FROM t WHERE 60 // x IN (SELECT 60 // x FROM k)",
        "SELECT window_start, max(60 // x) AS y FROM t GROUP BY TUMBLE(id, INTERVAL '2 ms')"};
    const auto failing = [](std::string query) {
        for (std::size_t at = 0; (at = query.find("//")) != std::string::npos;) query.erase(at, 1);
        return query;
    };
    ok("INSERT INTO t (id, g, x) VALUES (1, 1, 1), (2, 1, 0), (3, 2, 2)");
    ok("INSERT INTO k (id, g, x) VALUES (1, 1, 0), (2, 1, 2), (3, 2, 0)");
    for (std::size_t i = 0; i < queries.size(); ++i)
        ok("CREATE MATERIALIZED VIEW v" + std::to_string(i) + " AS " + failing(queries[i]));
    for (const char* const change :
         {"INSERT INTO t (id, g, x) VALUES (4, 3, 0), (5, 2, 3)",
          "UPDATE k SET x = 2 - x WHERE id < 3", "DELETE FROM k WHERE id = 3",
          "ALTER TABLE t ADD COLUMN recomputes INT"}) {
        ok(change);
        for (std::size_t i = 0; i < queries.size(); ++i) {
            const std::string view = 'v' + std::to_string(i);
            INFO(change << ": " << queries[i]);
            ok("REFRESH MATERIALIZED VIEW " + view);
            CHECK(sql("FROM " + view + " ORDER BY ALL") == sql(over_good_records(queries[i])));
        }
    }
    CHECK(sql(R"(FROM "v2.errors" ORDER BY ALL)") ==
          "t|0|1|22012|division by zero\nt|0|3|22012|division by zero\n");
    CHECK(sql(R"(SELECT count(*) FROM "v3.errors")") == "3\n");
}

TEST_CASE_FIXTURE(FailingView, "a failed record is counted once, and changes no row") {
    create("SELECT s, count(*) AS n FROM t WHERE 1 / x > 0 GROUP BY s");
    CHECK(after("INSERT INTO t VALUES (1, 1, 1, 'progress')") == "progress|1\n");
    CHECK(after("INSERT INTO t VALUES (2, 1, 0, 'a')") == "progress|1\n");
    CHECK(after("ALTER TABLE t ADD COLUMN recomputes INT") == "progress|1\n");
    CHECK(after("INSERT INTO t VALUES (3, 1, 1, 'progress', 0)") == "progress|2\n");
    CHECK(counted() == 1);
    CHECK(log->records("v.errors").size() == 1);
    ok("DROP MATERIALIZED VIEW v");
    CHECK(log->find("v.errors").value() == nullptr);
}

TEST_CASE_FIXTURE(FailingView, "the failed records of a deleted input are no longer listed") {
    create("SELECT count(*) AS n FROM t WHERE 1 / s::INT > 0");
    CHECK(after("INSERT INTO t (s) VALUES ('0'), ('0'), ('1')") == "1\n");
    REQUIRE(log->drop(log->find("t").value()));
    ok("CREATE TABLE t (s TEXT)");
    CHECK(after("INSERT INTO t VALUES ('a'), ('1'), ('1'), ('0'), ('0')") == "2\n");
    CHECK(errors() == "t|0|22P02\nt|3|22012\nt|4|22012\n");
    CHECK(counted() == 3);
}

TEST_CASE_FIXTURE(FailingView, "a failed record is listed for as long as its topic retains it") {
    create("SELECT count(*) AS n FROM t WHERE 1 / x > 0");
    CHECK(after("INSERT INTO t (x) VALUES (0), (0), (1), (0)") == "1\n");
    REQUIRE(log->delete_before({.topic = log->find("t").value(), .ends = {1}}));
    CHECK(after("INSERT INTO t (x) VALUES (1)") == "2\n");
    CHECK(errors() == "t|1|22012\nt|3|22012\n");
    CHECK(counted() == 3);
}

TEST_CASE_FIXTURE(FailingView, "pg_catalog shows a view's options, but not its tables") {
    create("SELECT g, window_start AS w FROM t GROUP BY g, TUMBLE(id, INTERVAL '1 s') EMIT FINAL",
           "WITH (on_error = 'stop', key = 'g, w')");
    CHECK(sql("SELECT relname, array_to_string(reloptions, ';') FROM pg_class WHERE relname IN "
              "('v', 'v.state', 'v.late')") == "v|key=g, w;on_error=stop\n");
    CHECK(!sql("SELECT pg_get_viewdef('v')").contains("OPTIONS"));
}

TEST_CASE_FIXTURE(FailingView, "a record that the query excludes before it fails is no error") {
    SUBCASE("WHERE") {
        create("SELECT count(*) AS n, sum(s::INT) AS y FROM t WHERE g = 1");
        CHECK(after("INSERT INTO t VALUES (1, 2, 0, 'a'), (2, 1, 0, 'b'), (3, 1, 0, '7')") ==
              "1|7\n");
    }
    SUBCASE("FILTER") {
        create("SELECT count(*) AS n, sum(s::INT) FILTER (WHERE g = 1) AS y FROM t");
        CHECK(after("INSERT INTO t VALUES (1, 2, 0, 'a'), (2, 1, 0, 'b'), (3, 1, 0, '7')") ==
              "2|7\n");
    }
    SUBCASE("an unused column of a stored view") {
        ok("CREATE VIEW w AS SELECT g, s::INT AS y, 1 / x AS z FROM t");
        create("SELECT y FROM w WHERE g = 1");
        CHECK(after("INSERT INTO t VALUES (1, 2, 0, 'a'), (2, 1, 0, 'b'), (3, 1, 0, '7')") ==
              "7\n");
    }
    CHECK(errors() == "t|1|22P02\n");
}

TEST_CASE_FIXTURE(FailingView, "an error that no single record causes stops the view") {
    SUBCASE("an expression over an aggregate") {
        create("SELECT g, 1 / sum(x) AS y FROM t GROUP BY g");
    }
    SUBCASE("on_error = 'stop'") {
        create("SELECT 1 / (x + 1) AS y FROM t", "WITH (on_error = 'stop')");
    }
    CHECK(after("INSERT INTO t (id, g, x) VALUES (1, 1, 1), (2, 1, -1)").starts_with("22012"));
    CHECK(log->find("v.errors").value() == nullptr);
}

TEST_CASE_FIXTURE(FailingView, "a record is not blamed for another value of its row") {
    ok("INSERT INTO k (id, g, x) VALUES (1, 1, 0), (2, 2, 0)");
    const std::string rows = "INSERT INTO t VALUES (1, 3, 1, '1'), (2, 3, 1, 'a')";
    SUBCASE("an aggregate") {
        create("SELECT x / (SELECT sum(x) FROM k) AS y FROM t");
        CHECK(after(rows).starts_with("22012"));
    }
    SUBCASE("a constant") {
        create("SELECT CASE WHEN x = 1 THEN x + 1 / 0 END AS y FROM t");
        CHECK(after(rows).starts_with("22012"));
    }
    SUBCASE("a joined row") {
        create(
            "SELECT t.s::INT + 6 / k.x + (SELECT count(*) FROM k) AS y FROM t JOIN k USING (id)");
        CHECK(after(rows).empty());
        CHECK(errors() == "k|0|22012\nt|1|22P02\n");
        CHECK(after("UPDATE k SET x = 1") == "9\n");
    }
    SUBCASE("a row that a continuous query looks up") {
        ok("CREATE CONTINUOUS QUERY v INTO o AS SELECT t.s::INT / k.x AS y FROM t JOIN k USING "
           "(id)");
        ok(rows);
        CHECK(sql("REFRESH CONTINUOUS QUERY v").starts_with("22012"));
        ok("UPDATE k SET x = 1");
        ok("REFRESH CONTINUOUS QUERY v");
        CHECK(sql("FROM o") == "1\n");
        CHECK(errors() == "t|1|22P02\n");
    }
}

TEST_CASE_FIXTURE(FailingView, "a failed record does not count in a window or LIMIT") {
    std::string expected = "1|1\n5|2\n";
    SUBCASE("a window function") {
        create("SELECT s::INT AS y, rank() OVER (ORDER BY id) AS r FROM t");
    }
    SUBCASE("a session") {
        create("SELECT sum(s::INT) AS y FROM t GROUP BY SESSION(id, INTERVAL '3 ms')");
        expected = "1\n5\n";
    }
    SUBCASE("a row of a ranking that is too large") {
        create("SELECT id, repeat('x', x) AS y FROM t ORDER BY id LIMIT 2");
        expected = "1|\n5|\n";
    }
    CHECK(after("INSERT INTO t VALUES (1, 1, 0, '1')").starts_with("1"));
    CHECK(after("INSERT INTO t VALUES (3, 1, 2000000, 'a'), (5, 1, 0, '5')") == expected);
    CHECK(errors().starts_with("t|1|"));
}

TEST_CASE_FIXTURE(FailingView, "a failed record is skipped when a LEFT JOIN's table changes") {
    create("SELECT t.id, k.x FROM t LEFT JOIN k ON t.s::INT = k.id");
    CHECK(after("INSERT INTO t (id, s) VALUES (1, '1'), (2, 'a')").starts_with("1|NULL\n"));
    CHECK(after("INSERT INTO k (id, x) VALUES (1, 7)") == "1|7\n");
    CHECK(errors() == "t|1|22P02\n");
}

TEST_CASE_FIXTURE(FailingView, "a bad row that met an empty table is not counted for ever") {
    create("SELECT k.g, count(*) AS n FROM k LEFT JOIN t ON k.s::INT = t.id GROUP BY 1");
    CHECK(after("INSERT INTO k (id, g, s) VALUES (1, 1, 'a'), (2, 2, '2')").ends_with("2|1\n"));
    CHECK(after("INSERT INTO t (id) VALUES (2)").ends_with("2|1\n"));
    CHECK(after("DELETE FROM k WHERE id = 1") == "2|1\n");
}

TEST_CASE_FIXTURE(FailingView, "a view neither fills nor drops another user's error table") {
    create("SELECT 1 / x AS y FROM t");
    ok(R"(CREATE TABLE "v.errors" (source_topic TEXT, source_partition INT, source_offset BIGINT,
          sqlstate TEXT, reason TEXT, PRIMARY KEY (source_topic, source_partition, source_offset)))");
    Topic table = *log->find("v.errors").value();
    ok(R"(DROP TABLE "v.errors")");
    table.owner = "eve";
    log->add_topic(table);
    CHECK(after("INSERT INTO t (x) VALUES (0)").starts_with("55000"));
    ok("DROP MATERIALIZED VIEW v");
    CHECK(log->find("v.errors").value() != nullptr);
}

TEST_CASE_FIXTURE(FailingView, "a row that is too large is skipped until its record changes") {
    create("SELECT id, repeat('x', x) AS y FROM k");
    CHECK(after("INSERT INTO k (id, g, x) VALUES (1, 1, 1), (2, 1, 2000000)") == "1|x\n");
    CHECK(after("UPDATE k SET x = 2000002 - x") == "2|xx\n");
    CHECK(sql(R"(SELECT count(*), min(sqlstate) FROM "v.errors")") == "2|54000\n");
}

TEST_CASE_FIXTURE(FailingView,
                  "a continuous query skips a record, and keeps its place if replaced") {
    const std::string query = " CONTINUOUS QUERY v INTO o AS SELECT id, ";
    ok("CREATE" + query + "6 / x AS y FROM t");
    ok("INSERT INTO t (id, g, x) VALUES (1, 1, 1), (2, 1, 0), (3, 1, 3)");
    ok("REFRESH CONTINUOUS QUERY v");
    ok("INSERT INTO t (id, g, x) VALUES (4, 1, 0)");
    ok("CREATE OR REPLACE" + query + "x + 10 AS y FROM t");
    ok("REFRESH CONTINUOUS QUERY v");
    CHECK(sql("FROM o") == "1|6\n3|2\n4|10\n");
    CHECK(errors() == "t|1|22012\n");
    ok("CREATE TABLE u (id INT)");
    CHECK(
        sql("CREATE OR REPLACE" + query + "x AS y FROM t JOIN u USING (id)").starts_with("42P16"));
    CHECK(
        sql("CREATE OR REPLACE" + query + R"(1 AS y FROM t JOIN "v.errors" ON id = source_offset)")
            .starts_with("42P17"));
}

TEST_CASE_FIXTURE(FailingView, "a replaced view is recomputed, and may only gain columns") {
    create("SELECT g, sum(x) AS y FROM t GROUP BY g");
    CHECK(after("INSERT INTO t (id, g, x) VALUES (1, 1, 1), (2, 1, 2), (3, 2, 5)") == "1|3\n2|5\n");
    const std::string replace = "CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT ";
    CHECK(after(replace + "g, sum(id) AS y, avg(x)::INT AS z FROM t WHERE x < 5 GROUP BY g") ==
          "1|3|2\n");
    CHECK(after("INSERT INTO t (id, g, x) VALUES (4, 1, 0)") == "1|7|1\n");
    CHECK(sql(replace + "g FROM t").starts_with("42P16"));
    CHECK(sql("CREATE OR REPLACE MATERIALIZED VIEW t AS SELECT 1").starts_with("42809"));
}

TEST_CASE_FIXTURE(FailingView, "a view with windows can change only its options") {
    const std::string query = "SELECT sum(6 / x) AS y FROM t GROUP BY TUMBLE(id, INTERVAL '1 s')";
    create(query, "WITH (on_error = 'stop')");
    CHECK(after("INSERT INTO t (id, g, x) VALUES (1, 1, 1), (2, 1, 0)").starts_with("22012"));
    CHECK(after("CREATE OR REPLACE MATERIALIZED VIEW v AS " + query) == "6\n");
    CHECK(sql("CREATE OR REPLACE MATERIALIZED VIEW v AS " + query + ", g").starts_with("42P16"));
}

TEST_CASE_FIXTURE(FailingView, "the star of a continuous query is fixed when it is created") {
    ok("CREATE CONTINUOUS QUERY v INTO o AS SELECT * FROM t");
    ok("ALTER TABLE t ADD COLUMN note TEXT");
    ok("INSERT INTO t VALUES (1, 2, 3, 'a', 'b')");
    ok("REFRESH CONTINUOUS QUERY v");
    CHECK(sql("FROM o") == "1|2|3|a\n");
}

TEST_CASE_FIXTURE(FailingView, "a declared key is the record key and the primary key") {
    SUBCASE("of groups") {
        create("SELECT s, g, count(*) AS n FROM t GROUP BY g, s", "WITH (key = 'g, s')");
        CHECK(after("INSERT INTO t VALUES (1, 2, 3, 'a')") == "a|2|1\n");
        CHECK(after("INSERT INTO t VALUES (1, 2, 3, 'a')") == "a|2|2\n");
        CHECK(log->records("v").back().key == R"(["a",2])");
        CHECK(after("INSERT INTO t VALUES (1, NULL, 3, 'a')").starts_with("23502"));
    }
    SUBCASE("of rows") {
        create("SELECT s, x FROM k", "WITH (key = 's')");
        CHECK(after(R"(INSERT INTO k VALUES (1, 0, 1, '\N'), (2, 0, 2, 'b'))") == "\\N|1\nb|2\n");
        CHECK(sql(R"(SELECT x FROM v WHERE s = '\N')") == "1\n");
        CHECK(after("INSERT INTO k VALUES (3, 0, 3, NULL)") == "\\N|1\nb|2\n");
        CHECK(after("DELETE FROM k WHERE id <> 2") == "b|2\n");
        CHECK(after("INSERT INTO k VALUES (4, 0, 4, 'b')").starts_with("23505"));
        CHECK(after("UPDATE k SET s = 'c' WHERE id = 2") == "b|4\nc|2\n");
        CHECK(log->records("v").size() <= 7);
    }
    SUBCASE("of any other query") {
        create("SELECT id, x FROM t UNION ALL SELECT id, x FROM k", "WITH (key = 'id')");
        CHECK(after("INSERT INTO t (id, g, x) VALUES (1, 2, 3)") == "1|3\n");
        CHECK(after("INSERT INTO k (id, g, x) VALUES (1, 2, 4)").starts_with("23505"));
    }
    SUBCASE("of windows") {
        create("SELECT window_start, count(*) AS n FROM t GROUP BY TUMBLE(id, INTERVAL '1 s')",
               "WITH (key = 'window_start')");
        CHECK(after("INSERT INTO t (id) VALUES (1), (2)") == "0|2\n");
        CHECK(after("INSERT INTO t (id) VALUES (3)") == "0|3\n");
    }
}

TEST_CASE_FIXTURE(FailingView, "invalid options are rejected") {
    const auto with = [&](const std::string& options) {
        return sql("CREATE MATERIALIZED VIEW v WITH (" + options +
                   ") AS SELECT id, x::DOUBLE AS y FROM t")
            .substr(0, 5);
    };
    CHECK(with("on_error = 'ignore'") == "22023");
    CHECK(with("key = 'id, id'") == "22023");
    CHECK(with("key = 'z'") == "42703");
    CHECK(with("key = 'y'") == "0A000");
    CHECK(sql("SUBSCRIBE WITH (on_error = 'skip') t").starts_with("0A000"));
}

}  // namespace
}  // namespace dlog::contract
