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
    for (const char* const sql : {"SetVal(1)", "\"setval\" (1)", "x.setval/**/(1)",
                                  "setval -- \n(1)", "setval\u00a0(1)", "query('setval(1)')"})
        CHECK_MESSAGE(called_names(sql).contains("setval"), sql);
    CHECK(called_names("U&\"setv\\0061l\"(1)").contains("u&"));
    CHECK(called_names("SELECT setval, a - 1").empty());
}

TEST_CASE("a plain query calls nothing that can take long") {
    CHECK(is_plain_query("SELECT a, count(*) FROM t WHERE b IN (1, 2) GROUP BY a"));
    CHECK_FALSE(is_plain_query("SELECT * FROM range(levenshtein(repeat('a', 99000), 'b'))"));
    CHECK_FALSE(is_plain_query("SELECT (((((((((1)))))))))"));
}

}  // namespace
}  // namespace dlog::schema
