/// The expected results are PostgreSQL 15's.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("functions that return sets give rows") {
    TestingSession sql(std::make_shared<TestingLog>());
    const auto names = [&](std::string_view text) {
        const auto answer = sql.run(text);
        std::string all;
        for (const Column& column : answer.columns) all += column.name + ' ';
        return all + answer.text();
    };
    CHECK(names("SELECT i FROM generate_series(1, 3) AS i") == "i 1\n2\n3\n");
    CHECK(names("SELECT i.i, sum(i) FROM generate_series(1, 2) i GROUP BY 1 ORDER BY 1") ==
          "i sum 1|1\n2|2\n");
    CHECK(names("SELECT x FROM unnest(['a', 'b']) AS x") == "x a\nb\n");
    CHECK(names("SELECT generate_series(1, 3)") == "generate_series 1\n2\n3\n");
    CHECK(names("SELECT generate_series(1, 2), 'x' AS y") == "generate_series y 1|x\n2|x\n");
    CHECK(names("SELECT generate_series(1, 2)::TEXT AS n, unnest([7, 8, 9])") ==
          "n unnest 1|7\n2|8\nNULL|9\n");
    CHECK(sql("SELECT 10 * generate_series(1, 2) UNION ALL SELECT 5 ORDER BY 1") == "5\n10\n20\n");
    CHECK(sql("SELECT (SELECT max(n) FROM (SELECT generate_series(1, 9) AS n))") == "9\n");
    CHECK(sql("WITH s AS (SELECT generate_series(1, 2) AS n) SELECT sum(n) FROM s") == "3\n");
    CHECK(sql("SELECT len(generate_series(1, 4))") == "4\n");
    CHECK(sql("CREATE TABLE t AS SELECT generate_series(1, 5) AS n") == "");
    CHECK(sql("INSERT INTO t SELECT generate_series(6, 7)") == "");
    CHECK(sql("SELECT count(*), max(n) FROM t") == "7|7\n");
}

TEST_CASE("ORDER BY prefers an output's name to an input column, and rows print as rows") {
    TestingSession sql(std::make_shared<TestingLog>());
    const std::string from = " FROM (VALUES ('10', [1, 9]), ('9', [2, 3])) t(a, b)";
    CHECK(sql("SELECT a::INT" + from + " ORDER BY a") == "9\n10\n");
    CHECK(sql("SELECT a::INT" + from + " ORDER BY t.a") == "10\n9\n");
    CHECK(sql("SELECT a, b[2]" + from + " ORDER BY b") == "9|3\n10|9\n");
    CHECK(sql("SELECT u.*, b[2]" + from + ", (SELECT 0 AS z) u ORDER BY b") == "0|3\n0|9\n");
    CHECK(sql("SELECT count(*)" + from + " GROUP BY a ORDER BY count") == "1\n1\n");
    CHECK(sql("SELECT array_agg(t)::TEXT FROM (VALUES (1, 'x')) t(a, b)") == "{\"(1,x)\"}\n");
}

TEST_CASE("a parameter of a series is described as an integer") {
    TestingSession sql(std::make_shared<TestingLog>());
    for (const char* const text :
         {"SELECT generate_series(1, $1)", "SELECT generate_series($1, $2)",
          "SELECT generate_series(1, 9, $1)"}) {
        CAPTURE(text);
        const auto statement = sql.session().prepare(text);
        REQUIRE(statement.has_value());
        for (const Column& parameter : (*statement)->parameters())
            CHECK(parameter.type != Type::kText);
    }
}

TEST_CASE("a descending percentile of zero is never the minimum") {
    TestingSession sql(std::make_shared<TestingLog>());
    const auto query = [](const std::string& fraction) {
        return "SELECT percentile_disc(" + fraction +
               ") WITHIN GROUP (ORDER BY i DESC) FROM generate_series(1, 10) i";
    };
    CHECK(sql(query("0")) == "10\n");
    CHECK(sql(query("$1"), {"0.2"}) == "9\n");
    CHECK(sql(query("0.1 + 0.1")) == "9\n");
    CHECK(sql(query("$1"), {"0"}).contains("0A000"));
    CHECK(sql(query("ARRAY[0.0]")).contains("0A000"));
    CHECK(!sql(query("ARRAY[0, 0.5]")).contains("0A000"));
}

TEST_CASE("a series has the type of its arguments, also in a copied plan") {
    TestingSession sql(std::make_shared<TestingLog>());
    CHECK(sql("SELECT sum(i) / 4 FROM generate_series(1, $1::INT) i", {"4"}) == "2\n");
    CHECK(sql("SELECT sum(i) / 4 FROM (SELECT generate_series(1, $1) AS i)", {"4"}) == "2\n");
    CHECK(sql("WITH s AS NOT MATERIALIZED (SELECT i, j FROM generate_series(2, 1 + 2) i, "
              "generate_series(1, i) j) SELECT sum(a.i) / 3, sum(b.j) / 2 FROM s a, s b") ==
          "21|22\n");
}

}  // namespace
}  // namespace dlog::contract
