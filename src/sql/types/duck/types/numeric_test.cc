/// Arithmetic on exact numbers. Expected values are PostgreSQL 15's, rounded to 18 decimal places.
#include <doctest/doctest.h>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

struct Prices {
    Prices() {
        REQUIRE(sql("CREATE TABLE prices (id BIGINT PRIMARY KEY, n INT, price NUMERIC(10,2), r "
                    "REAL)") == "");
        REQUIRE(sql("INSERT INTO prices VALUES (1, 1, 1.00, 0.1), (2, 2, 1.01, 0.2), (4, NULL, "
                    "NULL, NULL)") == "");
    }
    std::string sqlstate(const std::string& query) { return sql(query).substr(0, 5); }

    TestingSession sql{std::make_shared<TestingLog>()};
};

TEST_CASE_FIXTURE(Prices, "quotients and remainders of exact numbers are decimal") {
    CHECK(sql("SELECT round(2.01 / 2, 2), floor(0.30 / 0.1), -2 / 3.0, 7 / 2") ==
          "1.01|3|-0.666666666666666667|3\n");
    CHECK(sql("SELECT 12345678901234567.89::numeric / 7::numeric") ==
          "1763668414462081.127142857142857143\n");
    CHECK(sql("SELECT (100 / 3.0) * (100 / 3.0)") == "1111.111111111111111089\n");
    CHECK(sql("SELECT sum(price) % 0.007, -sum(id) % 0.3 FROM prices") == "0.001|-0.1\n");
    CHECK(sql("SELECT price / $1 FROM prices WHERE id = 2", {"0.125"}) == "8.08\n");
    CHECK(sql("SELECT (price / 0) IS NULL FROM prices WHERE id = 4") == sql("SELECT true"));
    CHECK(sqlstate("SELECT price / 0 FROM prices") == "22012");
    CHECK(sqlstate("SELECT price % 0.0 FROM prices") == "22012");
    CHECK(sqlstate("SELECT 10000000000000000000 / 0.1") == "22003");
}

TEST_CASE_FIXTURE(Prices, "sum and avg have PostgreSQL's types") {
    CHECK(sql("SELECT sum(n) / 2, sum(n + 1) / 2, sum(id) / 2, sum(id) // 2 FROM prices") ==
          "1|2|3.5|3\n");
    CHECK(sql("SELECT sum(i) / 4 FROM generate_series(1, 4) AS i") == "2\n");
    CHECK(sql("SELECT round(avg(price), 2), avg(n), avg(id), avg(0.5) FROM prices") ==
          "1.01|1.5|2.333333333333333333|0.5\n");
    CHECK(sql("SELECT avg(9223372036854775807 - id) FROM prices") ==
          "9223372036854775804.666666666666666667\n");
    CHECK(sql("SELECT avg(price) OVER (ORDER BY id) FROM prices ORDER BY id") ==
          "1\n1.005\n1.005\n");
    CHECK(sql("SELECT variance(price), stddev_pop(9223372036854775807 - n) FROM prices") ==
          "0.00005|0.5\n");
    CHECK(sql("SELECT num_nulls(avg(price), sum(n), sum(r)) FROM prices WHERE id = 4") == "3\n");
    CHECK(sql("SELECT pg_typeof(sum(r)), pg_typeof(avg(r)), pg_typeof(max(r * 2)) FROM prices") ==
          "real|double precision|double precision\n");
}

TEST_CASE_FIXTURE(Prices, "a copied plan computes the same numbers") {
    CHECK(sql("WITH t AS NOT MATERIALIZED (SELECT mean(price) / 3 * sum(n) + sqrt(6.25) AS x FROM "
              "prices) "
              "SELECT a.x, b.x FROM t AS a, t AS b") == "3.505|3.505\n");
}

TEST_CASE_FIXTURE(Prices, "the common type of two decimals keeps the larger scale") {
    CHECK(sql("SELECT sum(price) FROM prices UNION SELECT avg(price) FROM prices ORDER BY 1") ==
          "1.005\n2.01\n");
    CHECK(sql("SELECT coalesce(avg(price), sum(price)), least(sum(price), 0.125), "
              "(CASE WHEN true THEN [0.125] ELSE [sum(price)] END)[1] FROM prices") ==
          "1.005|0.125|0.125\n");
}

TEST_CASE_FIXTURE(Prices, "rounding depends on the argument's type") {
    CHECK(sql("SELECT round(2.5), round(2.5::float8)::int, round(1.5, 2), round(5, 1) / 2") ==
          "3|2|1.50|2.5\n");
    CHECK(sql("SELECT round(2 / 3.0, n), trunc(-200 / 3.0, 1 - n) FROM prices WHERE id = 2") ==
          "0.67|-60\n");
    CHECK(sql("SELECT (1.14::numeric)::float8::text, floor(12345678901234567891)") ==
          "1.14|12345678901234567891\n");
}

TEST_CASE_FIXTURE(Prices, "powers and logarithms of numeric are decimal") {
    CHECK(sql("SELECT 1.1 ^ 2, power(10.0, 19), sqrt(2.0), log(10, 1000), ln(2.0)") ==
          "1.21|10000000000000000000|1.414213562373095049|3|0.693147180559945309\n");
    CHECK(sqlstate("SELECT power(10.0, 20)") == "22003");
    CHECK(sqlstate("SELECT power(-8.0, 0.5)") == "2201F");
    CHECK(sqlstate("SELECT ln(0.0)") == "2201E");
}

TEST_CASE_FIXTURE(Prices, "numbers convert to and from text as in PostgreSQL") {
    CHECK(sql("SELECT 1::float8::text, 'x' || 'inf'::real") == "1|xInfinity\n");
    CHECK(sql("SELECT to_char(2.5::float8, 'FM9'), to_char(1.005::float8, 'FM9.00')") ==
          "2|1.00\n");
    CHECK(sqlstate("SELECT price::text::int FROM prices") == "22P02");
}

TEST_CASE_FIXTURE(Prices, "no function rounds to the type of its first argument") {
    CHECK(sql("SELECT lag(n, 1, 0.5) OVER () FROM prices WHERE id = 1") == "0.5\n");
    CHECK(sql("SELECT (percentile_cont(0.5) WITHIN GROUP (ORDER BY price))::numeric FROM prices") ==
          "1.005\n");
    CHECK(sql("SELECT width_bucket(0.3, 0.1, 1.1, 10), -1 << 2, num_nulls(corr(1, 1))") ==
          "3|-4|1\n");
}

TEST_CASE_FIXTURE(Prices, "a computed array subscript is rounded to an integer") {
    CHECK(sql("SELECT (ARRAY[7, 8])[floor(r + 1)], (ARRAY[7, 8])[price / 0.6] FROM prices WHERE "
              "id = 1") == "7|8\n");
}

TEST_CASE_FIXTURE(Prices, "operands of different types meet in the wider one") {
    CHECK(sql("SELECT count(*) FILTER (r = 0.1), count(*) FILTER (r = 0.1::real), count(*) FILTER "
              "(r IN (0.1, 0.2)) FROM prices") == "0|1|2\n");
    CHECK(sql("SELECT 4::smallint * 10000, 12345678901.25 * 1.0825 * 1.19, 1e-1 + 2e-1") ==
          "40000|15903394918.61771875|0.3\n");
}

}  // namespace
}  // namespace dlog::contract
