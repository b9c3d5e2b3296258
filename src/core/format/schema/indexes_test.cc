#include "schema/indexes.h"

#include <doctest/doctest.h>

namespace dlog::schema {
namespace {

std::string rewritten(std::string_view text) {
    const auto indexes = parse_indexes(text);
    if (!indexes) return indexes.error();
    CHECK(parse_indexes(indexes_text(*indexes)) == indexes);
    return indexes_text(*indexes);
}

std::string rejection(std::string_view text) {
    const auto checked = check_indexes(text);
    return checked ? "" : checked.error();
}

TEST_CASE("each index is a line with its name, kind and columns") {
    CHECK(rewritten(" ") == "");
    CHECK(rewritten("a BTREE(x asc,y desc); b hash (z)") == "a btree (x, y DESC)\nb hash (z)");
    CHECK(rewritten("a btree (x nulls first, y desc nulls last, z desc nulls first)") ==
          "a btree (x NULLS FIRST, y DESC NULLS LAST, z DESC)");
    CHECK(rewritten(R"("a; ""b""" btree ("x, y", desc desc))") ==
          R"("a; ""b""" btree ("x, y", desc DESC))");
    CHECK(rewritten("names property User (name)") == "names property \"User\" (name)");
}

TEST_CASE("a line that is no index is refused") {
    for (const char* const text : {"a", "a (x)", "a btree ()", "a btree (x", "a btree (x,)",
                                   "a btree (lower(x))", "\"\" btree (x)", "a btree (1)"})
        CHECK_MESSAGE(rejection(text).starts_with("index 1 must be"), text);
    CHECK(rejection("a btree (x)\nA hash (y)") == "the index A is declared twice");
    CHECK(rejection("a\xFF btree (x)") == "the indexes are not valid UTF-8");
    CHECK(rejection("a property (x)").contains("needs a label"));
    CHECK(rejection("a btree User (x)").contains("has a label"));
}

TEST_CASE("a kind of a later version is read and kept, but cannot be set") {
    CHECK(rewritten("a ivfflat (x)") == "a ivfflat (x)");
    CHECK(rejection("a ivfflat (x)").contains("has unknown kind ivfflat"));
}

TEST_CASE("a search index keeps its operator class and its parameters") {
    const std::string text =
        "a hnsw (x vector_ip_ops) WITH (ef_construction='20', m='8')\nb fulltext (y)";
    CHECK(rewritten("a hnsw (x public.VECTOR_IP_OPS) with (M = 8, ef_construction = '20') "
                    "b fulltext (y)") == text);
    CHECK(rewritten(text) == text);
    const HnswOptions options = hnsw_options(parse_indexes(text)->at(0)).value();
    CHECK(options.metric == VectorMetric::kInnerProduct);
    CHECK(options.m == 8);
    CHECK(options.ef_construction == 20);
    CHECK(fulltext_analyzer(parse_indexes(text)->at(1)) == "simple");
}

TEST_CASE("operator classes and parameters must suit the method") {
    CHECK(rejection("a hnsw (x)").contains("operator classes"));
    CHECK(rejection("a hnsw (x vector_l2_ops) WITH (m = 1)").contains("from 2 to 100"));
    CHECK(rejection("a hnsw (x vector_l2_ops) WITH (m = 33)").contains("2 * m"));
    CHECK(rejection("a fulltext (x, y)").contains("multicolumn"));
    CHECK(rejection("a fulltext (x) WITH (m = 2)").contains("unrecognized parameter"));
    CHECK(rejection("a btree (x) WITH (m = 2)").contains("cannot have parameters"));
    CHECK_FALSE(parse_indexes("a hnsw (x vector_l2_ops) WITH (m = 2, m = 3)"));
}

}  // namespace
}  // namespace dlog::schema
