#include "statements/parser/placeholders.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::parser {
namespace {

std::string spelt(std::string_view text) {
    return with_placeholders(text).value_or("as it is");
}

TEST_CASE("operators get stand-ins of their own length") {
    CHECK(spelt("a->'b'->>-1 #> c") == "a` 'b'`  -1 `  c");
    CHECK(spelt("a ? 'b' AND (a) ?| c") == "a ` 'b' AND (a) `  c");
    CHECK(spelt("a NOT SIMILAR TO b") == "a NOT LIKE       b");
    CHECK(spelt("a ILIKE ANY (b) OR a = ANY (b)") == "a ILIKE _q_ (b) OR a = ANY (b)");
    CHECK(spelt("json_to_record(a) t(b int, c numeric(9, 2))") ==
          "json_to_record(a) t(b    , c              )");
    CHECK(spelt("interval '1 2' day to hour") == "_i_('1 2')                ");
    CHECK(spelt("substring(a SIMILAR b ESCAPE c)") == "substring(a FROM    b FOR    c)");
    CHECK(operator_at("a->>-1", 1) == "->>");
    CHECK(operator_at("OPERATOR(pg_catalog.!~) a", 0) == "!~");
}

TEST_CASE("clauses get stand-ins of their own length") {
    CHECK(spelt("t (a) OVERRIDING USER VALUE") == "t (a, _user_value_)        ");
    CHECK(spelt("a USING <, b USING >") == "a ASC    , b DESC   ");
    CHECK(spelt("FETCH NEXT 2 ROWS WITH TIES") == "LIMIT _t_( 2 )             ");
    CHECK(spelt("EXISTS (SELECT FROM t)") == "EXISTS (SELECT*FROM t)");
    CHECK(spelt("rank(1) WITHIN GROUP (ORDER BY a)") == "rank(1                ORDER BY a)");
}

TEST_CASE("strings, comments, parameters and lambdas keep their signs") {
    CHECK(spelt("SELECT '->', \"?\" /* #> */ FROM t WHERE a = ? LIMIT ?") == "as it is");
    CHECK(spelt("list_filter(a->'b', x -> x->'c')") == "list_filter(a` 'b', x -> x` 'c')");
}

}  // namespace
}  // namespace dlog::parser
