/// SPARQL queries and updates within SQL.
#include <doctest/doctest.h>

#include <string>

#include "graphs/engine/testing_graphs.h"
#include "graphs/sparql/fact_record.h"

namespace dlog::contract {
namespace {

struct SparqlFixture {
    SparqlFixture() : log(std::make_shared<TestingLog>()), sql(log) {
        REQUIRE(sql("CREATE FACTS kb") == "");
    }

    std::string change(const std::string& update) {
        return sql("CALL sparql('kb', $$" + update + "$$)");
    }
    std::string ask(const std::string& query, const std::string& options = {}) {
        return sql("FROM sparql('kb', $$" + query + "$$" + options + ")");
    }

    std::shared_ptr<TestingLog> log;
    GraphSession sql;
};

constexpr const char* kPeople =
    "INSERT DATA { <ann> <name> 'Ann' ; <age> 31 ; <knows> <bob>, <eve> . <bob> <name> 'Bob' ; "
    "<age> 7 ; "
    "<knows> <eve> . <eve> <name> 'Eve' }";

TEST_CASE("facts are asked by SPARQL in any statement of SQL") {
    SparqlFixture facts;
    REQUIRE(facts.change(kPeople) == "");
    CHECK(facts.ask(
              "SELECT ?name ?age { ?x <name> ?name OPTIONAL { ?x <age> ?age } } ORDER BY ?name") ==
          "Ann|31\nBob|7\nEve|NULL\n");
    CHECK(facts.ask("SELECT ?x ?age { ?x <age> ?age FILTER(?age > 10) }", ", terms => true") ==
          "<ann>|\"31\"^^<http://www.w3.org/2001/XMLSchema#integer>\n");
    REQUIRE(facts.sql("CREATE TABLE orders (buyer VARCHAR PRIMARY KEY, pieces BIGINT)") == "");
    REQUIRE(facts.sql("INSERT INTO orders VALUES ('bob', 3)") == "");
    CHECK(facts.sql(
              "SELECT f.name, sum(pieces) FROM sparql('kb', 'SELECT ?x ?name { ?x <name> ?name }') "
              "AS f(x text, name text) "
              "JOIN orders ON buyer = x GROUP BY ALL") == "Bob|3\n");
    CHECK(facts.ask("ASK { <ann> <knows>/<knows> <eve> }") == "true\n");
    CHECK(facts.ask("CONSTRUCT { ?y <knownBy> ?x } { ?x <knows> ?y FILTER(?y = <bob>) }") ==
          "<bob>|<knownBy>|<ann>\n");
    CHECK(facts.ask("SELECT ?y { <ann> <knows>+ ?y } ORDER BY ?y") == "bob\neve\n");
    CHECK(facts.ask("SELECT (COUNT(*) AS ?n) (AVG(?a) AS ?mean) { ?x <age> ?a }") == "2|19\n");
    const Answer answer =
        facts.sql.run("FROM sparql('kb', 'SELECT ?x ?X { ?x <name> ?X }') LIMIT 0");
    CHECK(answer.columns.size() == 2);
}

TEST_CASE("an update is one transaction") {
    SparqlFixture facts;
    REQUIRE(facts.change(kPeople) == "");
    const Answer changed = facts.sql.run(
        "CALL sparql('kb', 'DELETE { ?x <age> ?a } INSERT { ?x <age> ?b } WHERE { ?x <age> ?a "
        "BIND(?a + 1 AS ?b) "
        "}; INSERT DATA { <eve> <age> 40 }')");
    REQUIRE_MESSAGE(!changed.error, changed.text());
    CHECK(changed.tag == "UPDATE");
    CHECK(changed.affected == 5);
    CHECK(facts.ask("SELECT ?a { ?x <age> ?a } ORDER BY ?a") == "8\n32\n40\n");
    // The second operation fails, so the first one is rolled back.
    CHECK(facts.change("DELETE WHERE { ?x ?p ?o } ; LOAD <http://e/>")
              .starts_with("42601 invalid SPARQL"));
    CHECK(facts.ask("SELECT (COUNT(*) AS ?n) { ?x ?p ?o }") == "9\n");
    REQUIRE(facts.sql("BEGIN") == "");
    REQUIRE(facts.change("DELETE WHERE { <ann> ?p ?o }") == "");
    CHECK(facts.ask("ASK { <ann> ?p ?o }") == "false\n");
    REQUIRE(facts.sql("ROLLBACK") == "");
    CHECK(facts.ask("ASK { <ann> ?p ?o }") == "true\n");
}

TEST_CASE("an update that fails leaves no transaction open") {
    SparqlFixture facts;
    CHECK(
        facts.sql("CALL sparql('nowhere', 'INSERT DATA { <a> <p> 1 } ; DELETE DATA { <a> <p> 2 }')")
            .starts_with("42P01 "));
    CHECK(facts.sql("SELECT 1") == "1\n");
}

TEST_CASE("REPLACE puts a text in the place of each match") {
    SparqlFixture facts;
    const auto replaced = [&](const std::string& arguments) {
        return facts.ask("SELECT (REPLACE(" + arguments + ") AS ?text) {}");
    };
    CHECK(replaced("'abcb', 'b(c)?', '[$1]'") == "a[c][]\n");
    CHECK(replaced("'aa', '^a', 'x'") == "xa\n");
    CHECK(replaced("'a\\na', '^a', 'x', 'm'") == "x\nx\n");
    CHECK(replaced("' a ', '^ +| +$', ''") == "a\n");
    // A pattern that matches the empty string is an error.
    CHECK(replaced("'ab', 'x*', '-'") == "NULL\n");
    CHECK(replaced("'aé', '\\\\B', '-'") == "NULL\n");
    // If each match copied the rest of the text, this would take a minute.
    CHECK(facts.sql("SELECT length(sparql_value('REPLACE(?0, \"a\", \"bc\")', "
                    "'\"' || repeat('a', 1000000) || '\"'))") == "2000002\n");
}

TEST_CASE("an update says who stated a fact, and gives blank nodes names of their own") {
    SparqlFixture facts;
    REQUIRE(facts.change("INSERT DATA { _:a <p> _:a, 1 }") == "");
    REQUIRE(facts.change("INSERT DATA { _:a <p> 1 }") == "");
    CHECK(facts.sql("SELECT count(DISTINCT subject), min(author) FROM kb") == "2|alice\n");
    CHECK(facts.ask("ASK { ?x <p> ?x }") == "true\n");
}

TEST_CASE("the record that takes a fact back says who did") {
    SparqlFixture facts;
    REQUIRE(facts.change("INSERT DATA { <a> <p> 1, 2, 3 }") == "");
    REQUIRE(facts.change("DELETE DATA { <a> <p> 1 }") == "");
    REQUIRE(facts.sql("DELETE FROM kb WHERE object LIKE '\"2\"%'") == "");
    REQUIRE(facts.sql("MERGE INTO kb USING (SELECT 3 AS n) ON n = 3 WHEN MATCHED THEN DELETE") ==
            "");
    const std::vector<std::pair<std::string, std::optional<std::string>>> author = {
        {"author", "alice"}};
    int removed = 0;
    for (const NewRecord& record : facts.log->records("kb")) {
        CHECK(record.headers.empty() == record.value.has_value());
        if (record.value) continue;
        CHECK(record.headers == author);
        ++removed;
    }
    CHECK(removed == 3);
    CHECK(
        facts.sql("SELECT DISTINCT _headers['author'] FROM dlog_records.kb WHERE _value IS NULL") ==
        "alice\n");
}

TEST_CASE("facts are known as of any time, since their topic forgets nothing") {
    SparqlFixture facts;
    CHECK(facts.log->settings("kb")["min.compaction.lag.ms"] == "9223372036854775807");
    REQUIRE(facts.change("INSERT DATA { <a> <p> 1 }") == "");  // at 2020-01-01T00:00:00Z
    REQUIRE(facts.change("DELETE DATA { <a> <p> 1 } ; INSERT DATA { <a> <p> 2 }") == "");
    CHECK(facts.ask("SELECT ?o { <a> <p> ?o }") == "2\n");
    CHECK(facts.ask("SELECT ?o { <a> <p> ?o }", ", at => TIMESTAMPTZ '2020-01-01 00:00:00+00'") ==
          "1\n");
    CHECK(facts.ask("SELECT ?o { <a> <p> ?o }", ", at => TIMESTAMPTZ '1999-01-01 00:00:00+00'") ==
          "");
}

TEST_CASE("SQL writes only what SPARQL can find") {
    SparqlFixture facts;
    const auto insert = [&](const std::string& terms) {
        return facts.sql("INSERT INTO kb (subject, predicate, object, graph) VALUES (" + terms +
                         ")");
    };
    CHECK(insert("'_:b', '<p>', '\"5\"^^<int>', '<g>'") == "");
    CHECK(insert("'nonsense', '<p>', '<o>', ''") ==
          "23514 the subject of an RDF triple cannot be 'nonsense'");
    CHECK(insert("'<s>', '_:p', '<o>', ''") ==
          "23514 the predicate of an RDF triple cannot be '_:p'");
    CHECK(insert("'<s>', '<p>', 'text', ''") ==
          "23514 the object of an RDF triple cannot be 'text'");
    CHECK(insert("'<s>', '<p>', '', ''") == "23514 the object of an RDF triple cannot be ''");
    CHECK(insert("'<s>', '<p>', '\"a\"@EN', ''") ==
          "23514 the object of an RDF triple cannot be '\"a\"@EN'");
    CHECK(insert("'<s>', '<p>', '<o>', '\"g\"'") ==
          "23514 the graph of an RDF triple cannot be '\"g\"'");
    CHECK(facts.sql("SELECT count(*) FROM kb") == "1\n");
}

TEST_CASE("a record of another client is the fact that SQL would have written") {
    SparqlFixture facts;
    const sparql::Fact fact{"<a>", "<p>", "\"x \\\"y\\\" \\n\tz é \x01\"", "<g>"};
    facts.log->append(
        "kb", 0, {{.key = sparql::record_key(fact), .value = sparql::record_value(fact, "", "")}});
    CHECK(facts.sql("SELECT subject, graph, _error FROM kb") == "<a>|<g>|NULL\n");
    CHECK(facts.change("INSERT DATA { GRAPH <g> { <a> <p> 'x \"y\" \\n\tz é \\u0001' } }") == "");
    CHECK(facts.log->records("kb").size() == 1);
}

TEST_CASE("what is wrong is told with its place, and rights are those of the topic") {
    SparqlFixture facts;
    CHECK(facts.ask("SELECT ?x { ?x <p }") ==
          "42601 invalid SPARQL: expected an IRI, <http://...> or prefix:name, at <p }");
    CHECK(facts.ask("INSERT DATA { <a> <p> 1 }") ==
          "42601 the SPARQL text is an update, not a query");
    CHECK(facts.sql("FROM sparql('nowhere', 'ASK { ?x ?p ?o }')").starts_with("42P01 "));
    CHECK(facts.sql("FROM sparql('kb', $1)") ==
          "22004 the table and the query of sparql() cannot be parameters or NULL");
    facts.log->forbid("kb");
    CHECK(facts.ask("ASK { ?x ?p ?o }").starts_with("42501 "));
    CHECK(facts.change("INSERT DATA { <a> <p> 1 }").starts_with("42501 "));
}

}  // namespace
}  // namespace dlog::contract
