/// Queries about one entity return the same result on the fast path as with a plan.
#include <doctest/doctest.h>

#include "graphs/engine/testing_graphs.h"

namespace dlog::contract {
namespace {

class EntityFixture {
  public:
    EntityFixture() {
        REQUIRE(sql("CREATE FACTS f") == "");
        REQUIRE(
            sql("INSERT INTO f (subject, predicate, object, graph, periods) VALUES "
                "('<a>', '<name>', '\"A\\\"da\"@en', '', "
                "'[{\"valid_from\":\"1969-12-31T23:59:59Z\"}]'), "
                "('<a>', '<knows>', '<b>', '', NULL), ('<a>', '<knows>', '<b>', '<other>', NULL), "
                "('<a>', '<knows>', '<a>', '', NULL), ('<b>', '<knows>', '_:c', '', NULL)") == "");
    }

    /// Returns the rows in order. A statement with LIMIT is always planned.
    std::string compare(const std::string& text,
                        const std::vector<std::optional<std::string>>& values = {}) {
        CAPTURE(text);
        Answer direct = sql.run(text, values);
        Answer planned = sql.run(text + " LIMIT 1000000", values);
        if (!text.contains("ORDER BY")) {
            std::ranges::sort(direct.rows);
            std::ranges::sort(planned.rows);
        }
        CHECK(direct.text() == planned.text());
        CHECK(direct.tag == planned.tag);
        REQUIRE(direct.columns.size() == planned.columns.size());
        for (std::size_t i = 0; i < direct.columns.size(); ++i) {
            CHECK(direct.columns[i].name == planned.columns[i].name);
            CHECK(direct.columns[i].type == planned.columns[i].type);
        }
        return direct.text();
    }
    std::string sparql(const std::string& query, const std::string& options = "") {
        return compare("FROM sparql('f', '" + query + "'" + options + ")");
    }

    std::shared_ptr<TestingLog> log = std::make_shared<TestingLog>();
    GraphSession sql{log};
};

TEST_CASE("a SELECT of one entity has the columns, rows and order of its plan") {
    EntityFixture facts;
    const std::string all =
        "SELECT Predicate, object, periods, source, "
        "epoch_ms(_timestamp), _offset FROM f WHERE subject = $1 ORDER BY predicate, object, graph";
    CHECK(facts.compare(all, {"<a>"}).starts_with("<knows>|<a>|"));
    CHECK(facts.compare(all, {"<nobody>"}) == "");
    CHECK(facts.compare(all, {""}) == "");
    CHECK(facts.compare(all, {std::nullopt}) == "");
    facts.compare("SELECT * FROM f WHERE graph = '' AND object = '<b>'");
    facts.compare("SELECT object AS x FROM f WHERE subject = '<a>' AND source = ''");
    facts.compare("SELECT object FROM f WHERE subject = '<a>' AND subject = '<b>'");
    facts.compare("SELECT object AS graph FROM f WHERE subject = '<a>' ORDER BY graph");
    facts.compare("SELECT epoch_ms(object) FROM f WHERE subject = '<a>'");
    for (const char* const at : {"VERSION => 2", "TIMESTAMP => now()", "TIMESTAMP => NULL",
                                 "TIMESTAMP => '2020-01-01 00:00:01.5Z'::TIMESTAMPTZ",
                                 "TIMESTAMP => 'then'::TIMESTAMPTZ", "DAY => 1"})
        facts.compare("SELECT object FROM f AT (" + std::string(at) + ") WHERE subject = '<a>'");
    REQUIRE(facts.sql("SET default_order = 'DESC'") == "");
    CHECK(facts.compare(all, {"<a>"}).starts_with("<name>|"));
}

TEST_CASE("a single pattern of SPARQL has the columns and rows of its plan") {
    EntityFixture facts;
    CHECK(facts.sparql("SELECT ?p ?o { <a> ?p ?o }") == "knows|a\nknows|b\nname|A\"da\n");
    CHECK(facts.sparql("SELECT * { ?who <knows> <b> }", ", terms => true") == "<a>\n");
    CHECK(facts.sql("CALL sparql('f', 'SELECT ?o { <b> <knows> ?o }')") == "_:c\n");
    for (const char* const query :
         {"SELECT ?p { <a> ?p [] }", "SELECT ?x ?X { <a> ?x ?X }", "SELECT ?x { <a> ?x ?x }",
          "SELECT ?o ?none { <a> ?p ?o }", "SELECT ?o FROM <other> { <a> ?p ?o }",
          "SELECT * { <a> <knows> <b> }", "SELECT ?o { <a> <knows>+ ?o }", "SELECT ?o { <a> ?p }"})
        facts.sparql(query);
    for (const char* const options : {", terms => false", ", terms => NULL", ", at => NULL",
                                      ", at => TIMESTAMPTZ '2020-01-01 00:00:00.5Z'",
                                      ", valid_at => TIMESTAMPTZ '1960-01-01 00:00:00Z'"})
        facts.sparql("SELECT ?o { <a> ?p ?o }", options);
}

TEST_CASE("a statement about one entity begins no query of DuckDB's") {
    const auto engine = open_graph_engine({.threads = 1});
    const EntityFixture facts;
    GraphSession sql(facts.log, *engine);
    REQUIRE(sql("SELECT count(*) FROM f") == "5\n");
    REQUIRE(sql("SET time_travel_by = record_time") == "");
    const auto query_number = [&] { return std::stoll(sql("SELECT current_query_id()")); };
    const auto number = query_number();
    CHECK(sql("FROM sparql('f', 'SELECT ?o { <b> ?p ?o }', terms => true, at => now())") ==
          "_:c\n");
    CHECK(sql("CALL sparql('f', 'SELECT ?s { ?s <knows> <b> }')") == "a\n");
    CHECK(sql("SELECT object, periods, _offset FROM f AT (TIMESTAMP => "
              "make_timestamptz(1600000000000000)) WHERE subject = $1 ORDER BY predicate, graph",
              {"<b>"}) == "_:c|NULL|4\n");
    CHECK(sql("CALL facts_entity('f', $1, at => now())", {"<b>"}).starts_with("<knows>|_:c|"));
    CHECK(query_number() - number == 1);
}

TEST_CASE("one entity has the transaction's own facts, and any number of them") {
    EntityFixture facts;
    const std::string query = "SELECT ?o { <b> ?p ?o }";
    REQUIRE(facts.sql("BEGIN") == "");
    REQUIRE(facts.sql("DELETE FROM f WHERE subject = '<b>'") == "");
    CHECK(facts.sparql(query) == "");
    CHECK(facts.sparql(query, ", at => now()") == "_:c\n");
    REQUIRE(facts.sql("COMMIT") == "");
    REQUIRE(facts.sql("INSERT INTO f (subject, predicate, object, graph) "
                      "SELECT '<b>', '<has>', '<' || range || '>', '' FROM range(2100)") == "");
    CHECK(std::ranges::count(facts.sparql(query), '\n') == 2100);
}

TEST_CASE("one entity is read from the table that its name stands for, with the right to read it") {
    EntityFixture facts;
    const std::string query = "SELECT ?o { <b> ?p ?o }";
    REQUIRE(facts.sql("CREATE TEMP TABLE f AS SELECT '<b>' AS subject, '<p>' AS predicate, "
                      "'<own>' AS object, '' AS graph") == "");
    CHECK(facts.sparql(query) == "own\n");
    REQUIRE(facts.sql("DROP TABLE temp.f") == "");
    const auto prepared = facts.sql.session().prepare("FROM sparql('f', '" + query + "')");
    REQUIRE((*prepared)->run({}).has_value());
    facts.log->forbid("f");
    CHECK((*prepared)->run({}).error().sqlstate == "42501");
    CHECK(facts.sparql(query).starts_with("42501 "));
}

}  // namespace
}  // namespace dlog::contract
