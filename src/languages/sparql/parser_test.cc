#include "sparql/parser.h"

#include <doctest/doctest.h>

#include <string>

#include "sparql/expression_text.h"

namespace dlog::sparql {
namespace {

std::string repeated(std::string_view text, int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
}

/// Why the text is refused: "12: expected ...".
std::string refusal(std::string_view text) {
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
    CHECK(refusal("SELECT ?x { ?x foaf:name ?y }") ==
          "15: nothing says what this prefix stands for: PREFIX foaf: <http://...>");
    CHECK(refusal("SELECT ?x { ?x <p> }") == "19: expected an IRI, <http://...> or prefix:name");
    CHECK(refusal("SELECT ?x { ?x <p> 'a }") == "19: this text has no quote at its end");
    CHECK(refusal("SELECT ?x { ?x <p> ?y") == "21: expected triples, a part of a pattern, or }");
    CHECK(refusal("SELEKT ?x {}") ==
          "0: expected a query, such as SELECT, or an update, such as INSERT DATA");
    CHECK(refusal("SELECT ?x { ?y <p> ?z } GROUP BY ?y").starts_with("0: ?x has several values"));
    CHECK(refusal("SELECT ?x { SERVICE <http://e/> { ?x ?y ?z } }").starts_with("12: "));
    CHECK(refusal("ASK { <a\\u003Eb> ?y ?z }").starts_with("6: an escape"));
}

TEST_CASE("depth and size are bounded") {
    const std::string deep = repeated("{", 5000) + repeated("}", 5000);
    CHECK(refusal("SELECT * " + deep).ends_with("nested at most 48 deep"));
    const std::string brackets = repeated("(", 5000) + "1" + repeated(")", 5000);
    CHECK(refusal("SELECT * { FILTER" + brackets + "}").ends_with("nested at most 48 deep"));
    CHECK(refusal("SELECT * { FILTER(" + repeated("!", 5000) + "1)}").ends_with("48 deep"));
    CHECK(refusal("SELECT * { ?a (" + repeated("(", 5000) + "<p>").ends_with("48 deep"));
    CHECK(refusal("SELECT * { " + repeated("?a <p> ?b . ", 300) + "}").contains("at most 256"));
    CHECK(refusal("SELECT * { FILTER(1" + repeated("+1", 5000) + ")}").contains("at most"));
    const std::string sum = "(1" + repeated("+1", 30) + ")";
    CHECK(refusal("SELECT * { FILTER(" + sum + repeated("*2", 30) + ")}")
              .ends_with("at most 48 sums and products in a chain"));
    CHECK(refusal("SELECT * { FILTER(" + sum + " > " + sum + " + 1) " +
                  repeated("FILTER(?a + 1 IN (?b * 2, ?c / 2)) ", 100) + "}") == "it was read");
    CHECK(refusal("DELETE WHERE { " + repeated("?a <p> ?b . ", 300) + "}").contains("at most 256"));
    std::string variables;
    for (int i = 0; i < 2000; ++i) variables += "?v" + std::to_string(i) + " ";
    CHECK(refusal("SELECT " + variables + "{}").ends_with("at most 1000 variables"));
    // Data may be long.
    CHECK(refusal("INSERT DATA { " + repeated("<a> <p> 1 . ", 5000) + "}") == "it was read");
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
