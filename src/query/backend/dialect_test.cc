#include "backend/dialect.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace dlog::backend {
namespace {

TEST_CASE("what the engine knows stays as it stands") {
    for (const std::string text :
         {"SELECT a, 'pg_catalog.x' /* version() */ FROM t WHERE b ~~ 'x%' -- 'y'::regclass",
          "SELECT x::text, $1, version FROM \"pg_catalog\"", "", "SELECT 'open"}) {
        CHECK(in_engine_words(text) == text);
    }
}

TEST_CASE("names of PostgreSQL's catalog are found where the engine has them") {
    CHECK(in_engine_words("SELECT pg_catalog.version() FROM \"pg_catalog\".pg_class c") ==
          "SELECT version() FROM pg_class c");
    CHECK(in_engine_words("a OPERATOR(pg_catalog.=) 'pg_class'::pg_catalog.regclass") ==
          "a  =  'pg_class'::regclass");
    CHECK(in_engine_words("x <> ALL ('{a,b}')") == "x <> ALL (['a', 'b'])");
    CHECK(in_engine_words("x <> ALL ('{a,\"o''k\"}'::text[])") == "x <> ALL (['a', 'o''k'])");
    CHECK(in_engine_words("SELECT public.t.*, public.t.a") == "SELECT t.*, public.t.a");
}

TEST_CASE("at is a name unless it begins a time zone or a point in time") {
    CHECK(in_engine_words("CHECK (at > t.AT)") == R"(CHECK ("at" > t."at"))");
    CHECK(in_engine_words("SELECT at AT TIME ZONE 'UTC' FROM t AT (VERSION => 7)") ==
          R"(SELECT "at" AT TIME ZONE 'UTC' FROM t AT (VERSION => 7))");
}

TEST_CASE("parameters have the types that the client said") {
    CHECK(in_engine_words("SELECT $2, $1, $3, $9", std::vector{20, 1043, 1007}) ==
          "SELECT $2, CAST($1 AS BIGINT), CAST($3 AS INTEGER[]), $9");
    CHECK(in_engine_words("SELECT $1, $2", std::vector{1700, 1231}) ==
          "SELECT CAST($1 AS DECIMAL), $2");
    CHECK(in_engine_words("c = $1", std::vector{25}) == "c = CAST($1 AS text)");
}

}  // namespace
}  // namespace dlog::backend
