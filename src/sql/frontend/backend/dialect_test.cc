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
        CHECK(to_engine_dialect(text) == text);
    }
}

TEST_CASE("names of PostgreSQL's catalog are found where the engine has them") {
    CHECK(to_engine_dialect("SELECT pg_catalog.version() FROM \"pg_catalog\".pg_class c") ==
          "SELECT version() FROM pg_class c");
    CHECK(to_engine_dialect("a OPERATOR(pg_catalog.=) 'pg_class'::pg_catalog.regclass") ==
          "a  =  'pg_class'::regclass");
    CHECK(to_engine_dialect("x <> ALL ('{a,b}')") == "x <> ALL (['a', 'b'])");
    CHECK(to_engine_dialect("x <> ALL ('{a,\"o''k\"}')") == "x <> ALL (['a', 'o''k'])");
    CHECK(to_engine_dialect("SELECT public.t.*, public.t.a") == "SELECT t.*, public.t.a");
}

TEST_CASE("at is a name unless it begins a time zone or a point in time") {
    CHECK(to_engine_dialect("CHECK (at > t.AT)") == R"(CHECK ("at" > t."at"))");
    CHECK(to_engine_dialect("SELECT at AT TIME ZONE 'UTC' FROM t AT (VERSION => 7)") ==
          R"(SELECT "at" AT TIME ZONE 'UTC' FROM t AT (VERSION => 7))");
}

TEST_CASE("parameters have the types that the client said") {
    CHECK(to_engine_dialect("SELECT $2, $1, $3, $9", std::vector{20, 1043, 1007}) ==
          "SELECT $2, CAST($1 AS BIGINT), CAST($3 AS INTEGER[]), $9");
    CHECK(to_engine_dialect("SELECT $1, $2", std::vector{1700, 1231}) ==
          "SELECT CAST($1 AS DECIMAL), $2");
    CHECK(to_engine_dialect("c = $1", std::vector{25}) == "c = CAST($1 AS text)");
}

}  // namespace
}  // namespace dlog::backend
