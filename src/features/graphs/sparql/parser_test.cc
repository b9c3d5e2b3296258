#include "graphs/sparql/parser.h"

#include <doctest/doctest.h>

#include <string>

#include "graphs/sparql/expression_text.h"

namespace dlog::sparql {
namespace {

std::string repeated(std::string_view text, int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
}

/// Returns the parse error, such as "12: expected ...".
std::string rejection(std::string_view text) {
    const auto request = parse(text);
    if (request) return "it was read";
    return std::to_string(request.error().at) + ": " + request.error().message;
}

TEST_CASE("a query becomes a tree") {
    const auto request = parse(
        "PREFIX : <http://e/> SELECT ?who (COUNT(*) AS ?n) { ?who :knows/:name ?x . "
        "OPTIONAL { ?who :age ?age FILTER(?age > 7) } } GROUP BY ?who ORDER BY DESC(?n) LIMIT 3");
    REQUIRE_MESSAGE(request.has_value(), request.error().message);
    const Query& query = std::get<Query>(*request);
    CHECK(query.form == Query::Form::kSelect);
    CHECK(query.select.projections.size() == 2);
    CHECK(query.select.is_grouped);
    CHECK(query.select.limit == 3);
    CHECK(query.select.where->parts.size() == 2);
    const Triple& triple = std::get<Triples>(query.select.where->parts[0]).triples.at(0);
    REQUIRE(triple.path.has_value());
    CHECK(triple.path->parts.at(0).iri == "<http://e/knows>");
    CHECK(query.variables.at(0) == "who");
    const auto twice = parse("SELECT ?x ?x { ?x ?y ?z }");
    REQUIRE(twice.has_value());
    CHECK(std::get<Query>(*twice).select.projections.size() == 1);
}

TEST_CASE("an error names the place and what is expected there") {
    CHECK(rejection("SELECT ?x { ?x foaf:name ?y }") ==
          "15: undeclared prefix; add PREFIX foaf: <http://...>");
    CHECK(rejection("SELECT ?x { ?x <p> }") == "19: expected an IRI, <http://...> or prefix:name");
    CHECK(rejection("SELECT ?x { ?x <p> 'a }") == "19: unterminated string");
    CHECK(rejection("SELECT ?x { ?x <p> ?y") == "21: expected triples, a graph pattern, or }");
    CHECK(rejection("SELEKT ?x {}") ==
          "0: expected a query, such as SELECT, or an update, such as INSERT DATA");
    CHECK(rejection("SELECT ?x { ?y <p> ?z } GROUP BY ?y").starts_with("0: ?x is not a grouping"));
    CHECK(rejection("SELECT ?x { SERVICE <http://e/> { ?x ?y ?z } }").starts_with("12: "));
    CHECK(rejection("ASK { <a\\u003Eb> ?y ?z }").starts_with("6: an escape"));
}

TEST_CASE("depth and size are bounded") {
    const std::string deep = repeated("{", 5000) + repeated("}", 5000);
    CHECK(rejection("SELECT * " + deep).ends_with("nested at most 48 levels deep"));
    const std::string brackets = repeated("(", 5000) + "1" + repeated(")", 5000);
    CHECK(
        rejection("SELECT * { FILTER" + brackets + "}").ends_with("nested at most 48 levels deep"));
    CHECK(
        rejection("SELECT * { FILTER(" + repeated("!", 5000) + "1)}").ends_with("48 levels deep"));
    CHECK(rejection("SELECT * { ?a (" + repeated("(", 5000) + "<p>").ends_with("48 levels deep"));
    CHECK(rejection("SELECT * { " + repeated("?a <p> ?b . ", 300) + "}").contains("at most 256"));
    CHECK(rejection("SELECT * { FILTER(1" + repeated("+1", 5000) + ")}").contains("at most"));
    const std::string sum = "(1" + repeated("+1", 30) + ")";
    CHECK(rejection("SELECT * { FILTER(" + sum + repeated("*2", 30) + ")}")
              .ends_with("at most 48 chained arithmetic operators"));
    CHECK(rejection("SELECT * { FILTER(" + sum + " > " + sum + " + 1) " +
                    repeated("FILTER(?a + 1 IN (?b * 2, ?c / 2)) ", 100) + "}") == "it was read");
    CHECK(
        rejection("DELETE WHERE { " + repeated("?a <p> ?b . ", 300) + "}").contains("at most 256"));
    std::string variables;
    for (int i = 0; i < 2000; ++i) variables += "?v" + std::to_string(i) + " ";
    CHECK(rejection("SELECT " + variables + "{}").ends_with("at most 1000 variables"));
    // INSERT DATA is exempt from the pattern limit.
    CHECK(rejection("INSERT DATA { " + repeated("<a> <p> 1 . ", 5000) + "}") == "it was read");
}

TEST_CASE("expressions are written as they are read") {
    const auto again = [](std::string_view text) {
        const auto expression = parse_expression(text);
        REQUIRE_MESSAGE(expression.has_value(), expression.error().message);
        return expression_text(*expression, [](const Expression& each) { return each.variable; });
    };
    const std::string text =
        "(((?0 = \"a\"@en) || !(BOUND(?1))) && (STRLEN(?0) IN (?1, ?2)) && "
        "<http://www.w3.org/2001/XMLSchema#integer>(?2))";
    CHECK(again(text) == text);
    CHECK(again("?0 + 1 * -?1") ==
          "(?0 + (\"1\"^^<http://www.w3.org/2001/XMLSchema#integer> * -(?1)))");
}

}  // namespace
}  // namespace dlog::sparql
