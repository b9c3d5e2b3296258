#include "schema/foreign_sql.h"

#include <doctest/doctest.h>

namespace dlog::schema {
namespace {

TEST_CASE("SQL that could leave its place in a dump is refused, and comments go") {
    CHECK(self_contained("f(1, ';)') /* ) */ + 2; -- x") == "f(1, ';)')         + 2      ");
    for (const char* const sql : {"1 /*(*/ )); CREATE ROLE evil; SELECT ((1 /*)*/", "1; 2", "(1",
                                  "1 \\! echo", "'open", "1 /* open", "1e'\\' ); --'", "1$a$"})
        CHECK_MESSAGE(!self_contained(sql), sql);
}

TEST_CASE("no spelling hides a call") {
    for (const char* const sql : {"Repeat(1)", "\"repeat\" (1)", "x.repeat/**/(1)", "--\rrepeat(1)",
                                  "repeat -- \n(1)", "repeat\u00a0(1)", "U&\"repe\\0061t\"(1)"})
        CHECK_MESSAGE(!is_plain_query(sql), sql);
}

TEST_CASE("CASE is slow to parse only if it is nested in the operand") {
    std::string in_operand = "x";
    std::string in_result = "x";
    for (int i = 0; i < 30; ++i) {
        in_operand = "CASE " + in_operand + " WHEN 1 THEN t.end WHEN 2 THEN 1 END";
        in_result = "CASE x WHEN 1 THEN 2 WHEN 2 THEN " + in_result + " END";
    }
    CHECK_FALSE(is_quick_to_parse(in_operand));
    CHECK(is_quick_to_parse(in_result));
}

TEST_CASE("no spelling hides a WHEN") {
    for (const char* const hidden : {"1when", "t.as WHEN"}) {
        std::string sql = "x";
        for (int i = 0; i < 30; ++i)
            sql = "CASE " + sql + " WHEN 1 THEN " + hidden + " 2 THEN 1 END";
        CHECK_MESSAGE(!is_quick_to_parse(sql), hidden);
    }
}

TEST_CASE("a query that the parser expands is not small") {
    CHECK(is_small_query("WITH c AS (SELECT md5(a) FROM t GROUP BY a) FROM c"));
    CHECK_FALSE(is_small_query("SELECT 1 GROUP BY CUBE (a, b)"));
    CHECK_FALSE(is_small_query("SELECT 1 GROUP BY ROLLUP (a), ROLLUP (b)"));
    CHECK_FALSE(is_small_query("SELECT 1 GROUP BY GROUPING SETS (a, b), GROUPING SETS (c, d)"));
    CHECK_FALSE(is_small_query("PIVOT_WIDER (FROM t) ON a, b"));
}

TEST_CASE("a plain query calls nothing that can take long") {
    CHECK(is_plain_query("SELECT a, count(*) FROM t WHERE b IN (1, 2) GROUP BY a"));
    CHECK_FALSE(is_plain_query("SELECT * FROM range(levenshtein(repeat('a', 99000), 'b'))"));
    CHECK_FALSE(is_plain_query("SELECT (((((((((1)))))))))"));
}

}  // namespace
}  // namespace dlog::schema
