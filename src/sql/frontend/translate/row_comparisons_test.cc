/// Compares rows with constants of other types, with and without an index.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// A column and a constant.
using Pair = std::pair<std::string, std::string>;

/// Fills `t`, which has indexes, and `plain`, which has none.
void fill_tables(TestingSession& sql) {
    for (const char* const text : {
             "CREATE TABLE t (id BIGINT PRIMARY KEY, f REAL, g INT, d DATE, de DECIMAL(9,2), "
             "n NUMERIC)",
             "INSERT INTO t SELECT range, g / 10.0, g, DATE '2020-01-01' + g, g / 10.0, g / 10.0 "
             "FROM (SELECT range, (range % 20)::INT AS g FROM range(400))",
             "CREATE INDEX ON t (f, id)",
             "CREATE INDEX ON t (g, id)",
             "CREATE INDEX ON t (g, d)",
             "CREATE INDEX ON t (d, id)",
             "CREATE INDEX ON t (de, id)",
             "CREATE INDEX ON t (n, id)",
             "CREATE TEMP TABLE plain AS FROM t",
         })
        REQUIRE(sql(text) == "");
}

/// Checks a row comparison against the equivalent scalar comparisons.
void check_row_comparison(TestingSession& sql, const Pair& first, const Pair& second,
                          const std::string& sign) {
    const auto alone = [](const Pair& pair, const std::string& by) {
        return pair.first + ' ' + by + ' ' + pair.second;
    };
    const std::string rows = '(' + first.first + ", " + second.first + ") " + sign + " (" +
                             first.second + ", " + second.second + ')';
    std::string single = alone(first, "=") + " AND " + alone(second, sign);
    if (sign != "=") single += " OR " + alone(first, sign.substr(0, 1));
    const std::string way = sign[0] == '<' ? " DESC" : "";
    const std::string order =
        " ORDER BY " + first.first + way + ", " + second.first + way + ", id" + way;
    for (const std::string& end : {order, order + " LIMIT 3"}) {
        CAPTURE(rows + end);
        const std::string wanted = sql("SELECT id, 'row' FROM plain WHERE " + single + end);
        REQUIRE_MESSAGE((wanted.empty() || wanted.ends_with("|row\n")), wanted);
        CHECK(sql("SELECT id, 'row' FROM plain WHERE " + rows + end) == wanted);
        CHECK(sql("SELECT id, 'row' FROM t WHERE " + rows + end) == wanted);
    }
}

TEST_CASE("each pair of compared rows is compared as it is alone, whatever the index") {
    TestingSession sql(std::make_shared<TestingLog>());
    fill_tables(sql);
    const Pair id{"id", "200"};
    for (const auto& [first, second] : std::vector<std::pair<Pair, Pair>>{
             {{"f", "1.3::DOUBLE"}, id},
             {{"f", "0.1::DOUBLE"}, id},
             {{"f", "1.5::DOUBLE"}, id},
             {{"f", "1e300"}, id},
             {{"f", "1.3"}, id},
             {{"g", "10.5"}, id},
             {{"g", "1.4"}, id},
             {{"g", "1.6::DOUBLE"}, id},
             {{"g", "10.0"}, {"id", "209.6"}},
             {{"g", "9999999999"}, id},
             {{"g", "10"}, {"d", "TIMESTAMP '2020-01-11 12:00'"}},
             {{"d", "TIMESTAMP '2020-01-11 12:00'"}, id},
             {{"de", "1.001"}, id},
             {{"de", "0.999"}, id},
             {{"n", "1.00000000000000000001"}, id},
         })
        for (const char* const sign : {"<", "<=", "=", ">=", ">"})
            check_row_comparison(sql, first, second, sign);
}

TEST_CASE("compared rows keep their constants in other forms too, and still use an index") {
    TestingSession sql(std::make_shared<TestingLog>());
    fill_tables(sql);
    const std::string count = "SELECT count(*) FROM t WHERE ";
    CHECK(sql(count + "(1.4, 200) > (g, id)") == "40\n");
    CHECK(sql(count + "((g, g), id) < ((1, 1.4), 200)") == "40\n");
    CHECK(sql(count + "(g, id) IN ((1.4, 1), (2, 2))") == "1\n");
    CHECK(sql(count + "(g, id) < (1.4, NULL)") == "40\n");
    CHECK(sql("WITH w AS NOT MATERIALIZED (FROM t WHERE (g, id) < (1.4, 200)) "
              "SELECT count(*) FROM w a JOIN w b USING (id)") == "40\n");
    const std::string page = "SELECT id FROM t WHERE (f, id) > ($1::DOUBLE, $2) ORDER BY f, id ";
    CHECK(sql(page + "LIMIT 2", {"1.3", "213"}) == "14\n34\n");
    CHECK(sql("EXPLAIN (FORMAT JSON) " + page, {"1.3", "213"}).contains("\"Index\""));
    for (const std::string where : {"[g, id] > [10.5, 200]", "(g, id) > {a: 10.5, b: 200}"}) {
        const std::string rest = " WHERE " + where + " ORDER BY g, id LIMIT 3";
        CHECK(sql("SELECT id FROM t" + rest) == sql("SELECT id FROM plain" + rest));
    }
}

TEST_CASE("row bounds use an index and exclude rows whose deciding field is NULL") {
    TestingSession sql(std::make_shared<TestingLog>());
    fill_tables(sql);
    REQUIRE(sql("UPDATE t SET d = NULL WHERE g = 3 AND id > 3") == "");
    REQUIRE(sql("UPDATE t SET g = NULL WHERE id = 0") == "");
    for (const auto& [rest, ids] : std::vector<Pair>{
             {"(g, d) >= (3, '2020-01-01') ORDER BY g, d, id LIMIT 2", "3\n4\n"},
             {"(g, id) > (19, 379) ORDER BY g, id LIMIT 2", "399\n"},
             {"(g, id) > (5, 365) AND (g, id) < (6, 26) ORDER BY id", "6\n385\n"},
             {"(g, id) BETWEEN (5, 385) AND (6, 6) ORDER BY id", "6\n385\n"},
             {"(19, 379) < (g, id)", "399\n"},
             {"g > 19 OR (g = 19 AND id < 40) ORDER BY g, id LIMIT 2", "19\n39\n"},
         }) {
        const std::string query = "SELECT id FROM t WHERE " + rest;
        CAPTURE(query);
        CHECK(sql(query) == ids);
        CHECK(sql("EXPLAIN (FORMAT JSON) " + query).contains("\"Index\""));
    }
    CHECK(sql("SELECT id FROM plain WHERE [id] > [1] AND [id] < [3]") == "2\n");
}

TEST_CASE("a matched row of NULLs is not NULL after grouping by its columns") {
    TestingSession sql(std::make_shared<TestingLog>());
    for (const std::string type : {"INT", "JSONB"}) {
        const std::string rest = " FROM range(2) l(i) LEFT JOIN (SELECT NULL::" + type +
                                 " AS n) s ON i = 0 GROUP BY i, s.n ORDER BY i";
        CHECK(sql("SELECT to_json(s)" + rest) == "{\"n\":null}\nNULL\n");
        CHECK(sql("SELECT (SELECT to_json(s))" + rest) == "{\"n\":null}\nNULL\n");
    }
}

TEST_CASE("unsupported comparisons of rows with subqueries name an alternative") {
    TestingSession sql(std::make_shared<TestingLog>());
    for (const auto& [rejected, alternative] : std::vector<Pair>{
             {"SELECT (1, count(*)) NOT IN (SELECT 1, 2)",
              "SELECT (1, n) NOT IN (SELECT 1, 2) FROM (SELECT count(*) AS n)"},
             {"SELECT (1, rank() OVER ()) IN (SELECT 1, 1)",
              "SELECT (1, n) IN (SELECT 1, 1) FROM (SELECT rank() OVER () AS n)"},
             {"SELECT (1, 2) = (SELECT 1, 2)", "SELECT (1, 2) = ANY (SELECT 1, 2)"},
             {"SELECT (SELECT ['1'::JSONB]) AS j GROUP BY j",
              "SELECT j = ['1'::JSONB] FROM (SELECT (SELECT ['1'::JSONB]) AS j) GROUP BY ROLLUP "
              "(j) ORDER BY j LIMIT 1"},
         }) {
        CHECK_MESSAGE(sql(rejected).starts_with("0A000"), rejected);
        CHECK(sql(alternative) == "true\n");
    }
}

}  // namespace
}  // namespace dlog::contract
