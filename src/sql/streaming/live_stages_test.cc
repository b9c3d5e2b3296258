/// Views with subqueries, top-N and the latest row per key. Only REFRESH moves a view.
#include <doctest/doctest.h>

#include <random>

#include "instance/testing_session.h"
#include "schema/authors.h"

namespace dlog::contract {
namespace {

/// Queries over the log `l` and the keyed table `p`. `id` is unique in both.
const std::vector<std::string> kQueriesOverOneTable = {
    "SELECT id, x FROM $ ORDER BY x DESC, id LIMIT 3",
    "SELECT id, -x AS x FROM $ WHERE k > 0 ORDER BY x NULLS FIRST, 1 LIMIT 2 OFFSET 1",
    "SELECT DISTINCT ON (k) k, id, to_json(x) AS j FROM $ ORDER BY k, id DESC",
    "SELECT k, id, row_number() OVER (PARTITION BY k ORDER BY x, id) AS r FROM $ QUALIFY r < 3",
    "SELECT * EXCLUDE (r) FROM (SELECT *, row_number() OVER (PARTITION BY k ORDER BY id DESC) AS r "
    "FROM $) WHERE r = 1 AND x > 2",
    "SELECT x, count(*) AS n FROM (SELECT DISTINCT ON (k) x FROM $ ORDER BY k, id DESC) GROUP BY x",
    "SELECT k, sum(x) AS s FROM $ GROUP BY k ORDER BY s DESC, k LIMIT 2",
    "SELECT k, 100 / sum(x) AS s FROM $ GROUP BY k HAVING sum(x) > 0 AND count(*) % 3 > 0",
    "SELECT k, rank() OVER (ORDER BY count(*) DESC) AS r FROM $ GROUP BY k",
    "SELECT DISTINCT x FROM $ ORDER BY x LIMIT 3",
    "SELECT n FROM (SELECT k, count(*) FROM $ GROUP BY k) g (k, n) WHERE n > 1",
    "SELECT s.y FROM (SELECT x + 1 AS y FROM $ WHERE k < 3) s WHERE y > 2",
    "WITH a AS (FROM $ WHERE x > 1), b (key) AS (SELECT k FROM a) SELECT key, count(*) FROM b "
    "GROUP BY 1",
    "SELECT k, avg(y) FROM some_$ GROUP BY k",
};
const std::vector<std::string> kQueriesOverBothTables = {
    "SELECT k, arg_max(x, id) AS a, arg_min(x, id) FILTER (x > 2) AS b FROM l GROUP BY k",
    "SELECT l.k, arg_max(l.x, l.id) AS a FROM l JOIN l m ON l.id = m.x GROUP BY 1",
    "SELECT id FROM l WHERE k IN (SELECT k FROM p WHERE x > 3)",
    "SELECT k, count(*) FROM p WHERE x NOT IN (SELECT x FROM l WHERE id % 7 = 0) GROUP BY k",
    "SELECT id FROM p WHERE NOT EXISTS (FROM l WHERE l.k = p.k AND l.x = p.x) OR x = 1",
    "SELECT l.id, y FROM l LEFT JOIN some_p USING (k)",
    "SELECT id, x FROM (SELECT l.id, p.x FROM l LEFT JOIN p ON l.k = p.id) WHERE id % 2 = 0",
    "SELECT a.y, count(*) FROM some_l a JOIN some_l b ON a.k = b.y GROUP BY 1",
    "SELECT DISTINCT ON (p.k) p.k, l.id FROM l LEFT JOIN p ON l.k = p.id ORDER BY p.k, l.id DESC",
    "SELECT window_start, k, count(*) AS n FROM l GROUP BY k, TUMBLE(id, INTERVAL '0.01' SECOND) "
    "QUALIFY row_number() OVER (PARTITION BY window_start ORDER BY n DESC, k) = 1",
    "SELECT window_end, median(y) FROM some_l GROUP BY k, SESSION(ms, INTERVAL '0.004' SECOND)",
};

struct StagedViews {
    StagedViews() {
        must("CREATE TABLE l (id BIGINT, k INT, x INT) WITH (partitions = 2)");
        must("CREATE TABLE p (id BIGINT PRIMARY KEY, k INT, x INT)");
        for (const std::string table : {"l", "p"})
            must("CREATE VIEW some_" + table + " AS SELECT id AS ms, k, x * 2 AS y FROM " + table +
                 " WHERE x <> 4");
    }

    void must(const std::string& statement) { REQUIRE_MESSAGE(sql(statement) == "", statement); }

    static std::string over(std::string query, const std::string& table) {
        return query.replace(query.find('$'), 1, table);
    }

    /// Returns the view's name.
    std::string create(const std::string& query) {
        views.push_back(query);
        const std::string name = 'v' + std::to_string(views.size() - 1);
        must("CREATE MATERIALIZED VIEW " + name + " WITH (on_error = 'stop') AS " + query);
        return name;
    }

    void expect_equal() {
        for (std::size_t i = 0; i < views.size(); ++i) {
            INFO(views[i]);
            must("REFRESH MATERIALIZED VIEW v" + std::to_string(i));
            REQUIRE(sql("FROM v" + std::to_string(i) + " ORDER BY ALL") ==
                    sql("FROM (" + views[i] + ") ORDER BY ALL"));
        }
    }

    /// Returns the number of records that a refresh reads after ten new rows in the table.
    std::int64_t records_for_refresh(const std::string& view, const std::string& table) {
        must("INSERT INTO " + table + " SELECT range, range % 5, range % 9 FROM range(" +
             std::to_string(next_id) + ", " + std::to_string(next_id + 10) + ')');
        next_id += 10;
        const std::int64_t before = log->records_read();
        must("REFRESH MATERIALIZED VIEW " + view);
        return log->records_read() - before;
    }

    const std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    TestingSession sql{log};
    std::vector<std::string> views;
    std::int64_t next_id = 0;
};

TEST_CASE_FIXTURE(StagedViews, "views with subqueries and ranks equal their queries") {
    for (const std::string& query : kQueriesOverOneTable) {
        create(over(query, "l"));
        create(over(query, "p"));
    }
    for (const std::string& query : kQueriesOverBothTables) create(query);
    std::mt19937 random(1);
    const auto below = [&](unsigned end) { return std::to_string(random() % end); };
    const auto value = [&](unsigned end) { return random() % 12 == 0 ? "NULL" : below(end); };
    for (int step = 0; step < 4; ++step) {
        for (int row = 0; row < 6; ++row) {
            must("INSERT INTO l VALUES (" + std::to_string(next_id++) + ", " + value(4) + ", " +
                 value(8) + ')');
            must("INSERT INTO p VALUES (" + below(12) + ", " + value(4) + ", " + value(8) +
                 ") ON CONFLICT (id) DO UPDATE SET k = excluded.k, x = excluded.x");
        }
        must("DELETE FROM p WHERE id % 5 = " + below(5));
        expect_equal();
    }
}

TEST_CASE_FIXTURE(StagedViews, "a refresh of a subquery or of ranks reads only the new records") {
    constexpr std::int64_t kOld = 1000;
    must("INSERT INTO l SELECT range, range % 5, range % 9 FROM range(1000)");
    must("INSERT INTO p VALUES (1, 1, 5)");
    next_id = kOld;
    std::vector<std::string> queries = {kQueriesOverBothTables[0], kQueriesOverBothTables[2]};
    for (const std::string& query : kQueriesOverOneTable) queries.push_back(over(query, "l"));
    for (const std::string& query : queries) {
        const std::string view = create(query);
        (void)records_for_refresh(view, "l");
        CHECK_MESSAGE(records_for_refresh(view, "l") < kOld / 4, query);
    }
}

TEST_CASE_FIXTURE(StagedViews, "ranks over a keyed table read its other rows only to fill a gap") {
    // The row store reads no records, so a poisoned row shows whether a refresh has scanned it.
    must("INSERT INTO p VALUES (1, 1, 10), (2, 1, 20), (3, 1, 30), (4, 1, 0)");
    must("CREATE MATERIALIZED VIEW v AS SELECT id FROM p ORDER BY 1000 / x LIMIT 2");
    must("DELETE FROM \"v.errors\"");
    must("UPDATE p SET x = 40 WHERE id = 2");
    must("DELETE FROM p WHERE id = 1");
    must("INSERT INTO p VALUES (5, 1, 5)");
    must("REFRESH MATERIALIZED VIEW v");
    CHECK(sql("SELECT count(*) FROM \"v.errors\"") == "0\n");
    must("DELETE FROM p WHERE id = 3");
    CHECK(!sql.run("REFRESH MATERIALIZED VIEW v").error);
    CHECK(sql("SELECT count(*) FROM \"v.errors\"") == "1\n");
    CHECK(sql("FROM v ORDER BY id") == "2\n5\n");
}

TEST_CASE_FIXTURE(StagedViews, "a state table follows its view, and is rebuilt if it is changed") {
    const std::string view = create(over(kQueriesOverOneTable[6], "l"));
    (void)records_for_refresh(view, "l");
    CHECK(sql("DROP TABLE \"v0.state\"").starts_with("2BP01"));
    must("DELETE FROM \"v0.state\" WHERE c0 < 4");
    (void)records_for_refresh(view, "l");
    expect_equal();
    views[0] = "SELECT k, sum(x) AS s FROM l GROUP BY k HAVING max(id) > 17";
    must("CREATE OR REPLACE MATERIALIZED VIEW v0 AS " + views[0]);
    expect_equal();
    must("DROP MATERIALIZED VIEW v0");
    CHECK(log->find("v0.state").value() == nullptr);
}

TEST_CASE_FIXTURE(StagedViews, "the latest row per key can declare that key") {
    must("INSERT INTO l VALUES (1, 1, 1), (2, NULL, 2), (3, 1, 3)");
    must(
        "CREATE MATERIALIZED VIEW v WITH (key = 'k') AS SELECT DISTINCT ON (k) k, x FROM l "
        "ORDER BY k, id DESC");
    CHECK(sql("SELECT _key, x FROM v") == "1|3\n");
    CHECK(sql("SELECT count(*) FROM \"v.errors\"") == "1\n");
}

TEST_CASE("each refresh checks the author of an inlined view") {
    struct RevokingLog : TestingLog {
        Result<bool> is_granted(std::string_view /*user*/, Privilege /*privilege*/,
                                std::string_view /*topic*/) override {
            return grants;
        }
        bool grants = true;
    };
    const auto log = std::make_shared<RevokingLog>();
    TestingSession sql{log};
    REQUIRE(sql("CREATE TABLE t (n INT)") == "");
    schema::AuthorList authors;
    authors.add("SELECT n FROM t", {"eve"});
    log->add_topic({.name = "s", .view = "SELECT n FROM t", .authors = authors.text()});
    REQUIRE(sql("CREATE MATERIALIZED VIEW v AS SELECT n FROM s") == "");
    // This statement keeps its plan between refreshes.
    const auto statement =
        sql.session().prepare("REFRESH MATERIALIZED VIEW v CONTINUOUSLY").value();
    const auto reports = statement->run({}).value();
    for (int i = 0; i < 2; ++i) REQUIRE(reports->next());
    log->grants = false;
    REQUIRE(sql("INSERT INTO t VALUES (1)") == "");
    const auto failed = reports->next();
    REQUIRE(!failed);
    CHECK(failed.error().sqlstate == "42501");
}

TEST_CASE_FIXTURE(StagedViews, "splitting a query changes neither its names nor its order") {
    must("CREATE TABLE n (k INT, c STRUCT(k INT))");
    create("SELECT k, c.k AS inner_k, count(*) AS n FROM n GROUP BY k, c.k");
    create("SELECT k, c.k AS inner_k FROM n GROUP BY k, c.k HAVING count(*) > 0");
    create("SELECT to_json(s)::TEXT AS j FROM (SELECT k, count(*) AS n FROM l GROUP BY k) s");
    create("SELECT array_agg(id) AS a FROM (SELECT id FROM l ORDER BY x, id LIMIT 3)");
    create("SELECT DISTINCT ON (k) k, id FROM (FROM l ORDER BY id)");
    create("SELECT geomean(k) AS g FROM l GROUP BY k HAVING count(*) > 0");
    for (int id = 0; id < 4; ++id) {
        must("INSERT INTO n VALUES (1, {'k': 2})");
        must("INSERT INTO l SELECT i, 1 + i % 2, i * 7 % 5 FROM (VALUES (" + std::to_string(id) +
             ")) v (i)");
        expect_equal();
    }
}

TEST_CASE_FIXTURE(StagedViews, "a state computes no value that the query would not") {
    create("SELECT 6 / x AS y FROM l QUALIFY row_number() OVER (ORDER BY id DESC) = 1 AND x > 0");
    create(
        "SELECT y FROM (SELECT x, 6 / x AS y, row_number() OVER (ORDER BY id DESC) AS r FROM l) "
        "WHERE r = 1 AND x > 0");
    create("SELECT n FROM (SELECT count(*) AS n, sum(6 / x) AS y FROM l GROUP BY k) WHERE n > 1");
    must("INSERT INTO l VALUES (1, 1, 2), (2, 1, 0)");
    expect_equal();
}

TEST_CASE_FIXTURE(StagedViews, "every form of star is fixed when a view is created") {
    const std::vector<std::string> queries = {
        "FROM l",
        "TABLE l",
        "FROM l SELECT *",
        "SELECT * EXCLUDE (k), k FROM l",
        "SELECT * REPLACE (CAST(x AS TEXT) AS x, [k, 1][1] AS K) FROM l",
        "SELECT DISTINCT ON (k) * REPLACE (-x AS x) FROM l ORDER BY k, id",
        "SELECT l.* RENAME (k AS x, x AS k) FROM l",
        "SELECT COLUMNS(c -> c NOT LIKE '%y') FROM l",
        "WITH a AS (FROM l) FROM a UNION FROM l",
        "SELECT id, trim(FROM ' ') AS k, x * 2 AS x FROM (FROM l) WHERE EXISTS (FROM l)"};
    for (const std::string& query : queries) create(query);
    must("ALTER TABLE l ADD COLUMN z INT");
    must("INSERT INTO l VALUES (1, 2, 3, 4)");
    for (std::size_t i = 0; i < queries.size(); ++i) {
        must("REFRESH MATERIALIZED VIEW v" + std::to_string(i));
        CHECK_MESSAGE(sql.run("FROM v" + std::to_string(i)).rows.at(0).size() == 3, queries[i]);
    }
    must("CREATE MATERIALIZED VIEW w WITH (key = 'z') AS SELECT * REPLACE (-z AS z) FROM l");
    CHECK(sql("SELECT _key FROM w") == "-4\n");
}

TEST_CASE_FIXTURE(StagedViews, "a star with REPLACE or RENAME keeps its meaning, or is rejected") {
    must("CREATE TABLE one (n INT)");
    must("INSERT INTO one VALUES (7)");
    must("INSERT INTO l VALUES (1, 2, 3)");
    must(
        "CREATE VIEW s AS SELECT * EXCLUDE (id) REPLACE (x + (FROM one) AS x) RENAME (k AS \"K "
        "2\") FROM l");
    must("ALTER TABLE l ADD COLUMN z INT");
    must("ALTER TABLE one ADD COLUMN z INT");
    CHECK(sql("SELECT \"K 2\", * FROM s") == "2|2|10\n");
    for (const std::string query : {"SELECT COLUMNS(* REPLACE (-x AS x)) FROM l",
                                    "SELECT * RENAME (p.id AS other) FROM l, p"})
        CHECK_MESSAGE(sql("CREATE VIEW bad AS " + query).starts_with("0A000"), query);
}

TEST_CASE_FIXTURE(StagedViews, "a view with a star reports the error of its query") {
    for (const std::string view : {"VIEW v", "MATERIALIZED VIEW v", "CONTINUOUS QUERY q INTO t"}) {
        CHECK(sql("CREATE " + view + " AS SELECT * FROM imported_rows()").starts_with("42883"));
    }
}

TEST_CASE_FIXTURE(StagedViews, "a query cannot see the columns that its subqueries export") {
    must("INSERT INTO l VALUES (1, 2, 3)");
    create("SELECT to_json(s)::TEXT AS j FROM (SELECT k FROM l) s");
    create("SELECT COLUMNS('.*') FROM (SELECT k FROM l) s");
    create("SELECT * EXCLUDE (k) FROM (SELECT * EXCLUDE (id) FROM (FROM l))");
    create("SELECT k FROM (SELECT k FROM l) a NATURAL JOIN (SELECT k FROM l) b");
    must("INSERT INTO l VALUES (2, 2, 4)");
    expect_equal();
}

}  // namespace
}  // namespace dlog::contract
