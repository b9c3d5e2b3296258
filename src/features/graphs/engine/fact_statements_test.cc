/// The arguments and errors of the procedures. tests/features/graphs compares their results with
/// XTDB's.
#include <doctest/doctest.h>

#include "graphs/engine/testing_graphs.h"

namespace dlog::contract {
namespace {

std::string fact_change(const std::string& members, const std::string& op = "add") {
    return R"([{"op":")" + op + R"(","subject":"<a>","predicate":"<p>","object":"<b>")" + members +
           "}]";
}

TEST_CASE("a change that is not valid changes nothing, and is named") {
    GraphSession sql(std::make_shared<TestingLog>());
    REQUIRE(sql("CREATE FACTS kb") == "");
    for (const std::string& changes :
         {std::string("{}"), std::string("[1]"), std::string("[{}]"), fact_change("", "put"),
          fact_change(R"(,"valid_form":null)"), fact_change(R"(,"source":1)"),
          fact_change(R"(,"valid_to":"2020-01-01")"), fact_change(R"(,"valid_to":"soon")"),
          fact_change(
              R"(,"valid_from":"2020-01-01T01:00:00+01:00","valid_to":"2020-01-01T00:00:00Z")")}) {
        CAPTURE(changes);
        CHECK(sql("CALL facts_transact('kb', $1)", {changes}).starts_with("22023 invalid changes"));
    }
    for (const std::string call : {"facts_transact('kb')", "facts_entity($1, '<a>')",
                                   "facts_history('kb', '<a>', '<p>', valid_at => now())"})
        CHECK(sql("CALL " + call).starts_with("42883 "));
    CHECK(sql("CALL facts_transact('nowhere', $1)", {fact_change("")}).starts_with("42P01 "));
    CHECK(sql("SELECT count(*) FROM kb") == "0\n");
    REQUIRE(sql("CREATE TABLE other (subject TEXT, predicate INT, object TEXT, graph TEXT, "
                "periods TEXT, source TEXT, author TEXT)") == "");
    CHECK(sql("CALL facts_entity('other', '<a>')").starts_with("42804 "));
}

TEST_CASE("periods are part of the transaction, and move with their graph") {
    GraphSession sql(std::make_shared<TestingLog>());
    const std::string since = R"(,"valid_from":"2001-01-01T00:00:00Z")";
    REQUIRE(sql("CREATE FACTS kb") == "");
    REQUIRE(sql("CALL facts_transact('kb', '" + fact_change(since) + "')") == "");
    REQUIRE(sql("BEGIN") == "");
    REQUIRE(sql("CALL facts_transact('kb', $1)", {fact_change(since, "remove")}) == "");
    CHECK(sql("CALL facts_entity('kb', '<a>')") == "");
    REQUIRE(sql("ROLLBACK") == "");
    REQUIRE(sql("CALL sparql('kb', 'MOVE DEFAULT TO <g>', terms => true)") == "");
    CHECK(sql("SELECT graph, periods FROM kb") == "<g>|[{" + since.substr(1) + "}]\n");
    const auto count_at = [&](const std::string& year) {
        return sql(
            "SELECT count(*) FROM sparql('kb', 'SELECT ?o { GRAPH ?g { ?s ?p ?o } }', "
            "valid_at => TIMESTAMPTZ '" +
            year + "-01-01 00:00:00Z')");
    };
    CHECK(count_at("2000") == "0\n");
    CHECK(count_at("2001") == "1\n");
    REQUIRE(sql("UPDATE kb SET periods = '[1]'") == "");
    CHECK(count_at("2001").starts_with("22023 invalid periods"));
    CHECK(sql("CALL facts_entity('kb', '<a>')").starts_with("22023 invalid periods"));
}

}  // namespace
}  // namespace dlog::contract
