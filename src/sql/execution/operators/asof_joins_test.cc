#include <doctest/doctest.h>

#include <string>

#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

TEST_CASE("an ASOF JOIN finds the latest match of a plain join, with NULL and nested keys") {
    TestingSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE TEMP TABLE ticks AS SELECT i, CASE WHEN i % 7 > 0 THEN i END AS t, "
                "nullif(i % 3, 0) AS n, repeat('x', nullif(i % 5, 1)::INT * 9) AS s, "
                "unhex('000' || i % 4) AS bytes FROM range(200) r(i)") == "");
    for (const std::string keys :
         {"true", "a.n = b.n", "a.s = b.s AND a.n = b.n", "[a.s] = [b.s] AND [a.n] = [b.n]",
          "a.n = b.n AND {'s': a.s} = {'s': b.s}", "a.bytes = b.bytes AND a.n = b.n",
          "[to_hours(24 * a.n)] = [to_days(b.n)]", "MAP {1: a.s} = MAP {1: b.s}",
          "a.n IS NOT DISTINCT FROM b.n AND a.i + b.i < 250",
          "a.s IS NOT DISTINCT FROM b.s AND a.n IS NOT DISTINCT FROM b.n"}) {
        // DuckDB uses another algorithm for fewer than 64 rows.
        for (const std::string left : {"ticks a", "(FROM ticks ORDER BY i DESC LIMIT 20) a"}) {
            const std::string join = " LEFT JOIN ticks b ON a.t > b.t AND " + keys;
            CAPTURE(left + join);
            const std::string expected =
                sql("SELECT a.i, max(b.t) FROM " + left + join + " GROUP BY 1 ORDER BY 1");
            REQUIRE(expected.contains("\n199|"));
            CHECK(sql("SELECT a.i, b.t FROM " + left + " ASOF" + join + " ORDER BY 1") == expected);
        }
    }
    CHECK(sql("SELECT a.t, b.t FROM ticks a ASOF JOIN ticks b ON a.t > b.t AND a.n = b.n AND "
              "a.i + b.i < 12 WHERE a.i + b.t = 7") == "5|2\n");
    CHECK(sql("FROM ticks a ASOF JOIN ticks b ON [a.t] > [b.t] AND a.i + b.i < 9").substr(0, 5) ==
          "0A000");
}

}  // namespace
}  // namespace dlog::contract
