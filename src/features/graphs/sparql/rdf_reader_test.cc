#include "graphs/sparql/rdf_reader.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "graphs/sparql/fact_record.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {
namespace {

std::string lines_of(std::vector<Fact> facts) {
    std::string text;
    for (const Fact& fact : facts) {
        text += fact.subject + " " + fact.predicate + " " + fact.object;
        if (!fact.graph.empty()) text += " " + fact.graph;
        text += "\n";
    }
    return text;
}

std::string read(std::string_view text) {
    std::vector<Fact> facts;
    const auto done = RdfReader("b", "http://e/x").read(text, true, facts);
    return done ? lines_of(facts) : std::to_string(done.error().at) + ": " + done.error().message;
}

constexpr std::string_view kTurtle = R"(@prefix : <http://e/> . # a comment
PREFIX foaf: <http://f/>
:ann a foaf:Person ; foaf:name "Ann"@EN, 'A\u00e9' ;
     foaf:knows [ foaf:name """B"ob""" ], _:c ; :age 7, -1.5, true .
<#y> :list ( 1 :two ) .
)";

TEST_CASE("Turtle is read with all its short forms") {
    const std::string text = read(kTurtle);
    CHECK(text.starts_with(
        "<http://e/ann> <http://www.w3.org/1999/02/22-rdf-syntax-ns#type> <http://f/Person>\n"
        "<http://e/ann> <http://f/name> \"Ann\"@en\n<http://e/ann> <http://f/name> \"Aé\"\n"
        "_:b-1 <http://f/name> \"B\\\"ob\"\n<http://e/ann> <http://f/knows> _:b-1\n"
        "<http://e/ann> <http://f/knows> _:bc\n"));
    CHECK(text.contains("<http://e/x#y> <http://e/list> _:b-2\n"));
    CHECK(std::ranges::count(text, '\n') == 14);
}

TEST_CASE("graphs are named as TriG and as N-Quads do") {
    CHECK(read("<a:g> { <a:s> <a:p> 'x' . <a:s> <a:p> 'y' } { <a:s> <a:p> 'z' . }") ==
          "<a:s> <a:p> \"x\" <a:g>\n<a:s> <a:p> \"y\" <a:g>\n<a:s> <a:p> \"z\"\n");
    CHECK(read("GRAPH <a:g> { <a:s> <a:p> <a:o> . }") == "<a:s> <a:p> <a:o> <a:g>\n");
    CHECK(read("<a:s> <a:p> \"o\" <a:g> .\n<a:s> <a:p> \"o\" .") ==
          "<a:s> <a:p> \"o\" <a:g>\n<a:s> <a:p> \"o\"\n");
}

TEST_CASE("an error names its place") {
    CHECK(read("<a:s> <a:p> <a:o> <a:g> <a:h> .") == "24: expected . at the end of a statement");
    CHECK(read("<a:s> <a:p> x:o .") == "12: undeclared prefix; add PREFIX x: <http://...>");
    CHECK(read("<a:s> { <a:s> <a:p> <a:o>") == "25: expected . at the end of a statement");
    CHECK(read("<a:s> <a:p> " + std::string(1000, '(')).ends_with("nested at most 64 levels deep"));
}

TEST_CASE("a file is the same however it comes in pieces") {
    std::vector<Fact> whole;
    REQUIRE(RdfReader("b").read(kTurtle, true, whole));
    for (std::size_t cut = 0; cut <= kTurtle.size(); ++cut) {
        std::vector<Fact> facts;
        RdfReader reader("b");
        const auto first = reader.read(kTurtle.substr(0, cut), false, facts);
        REQUIRE(first.has_value());
        REQUIRE(reader.read(kTurtle.substr(*first), true, facts));
        CHECK(facts == whole);
    }
}

TEST_CASE("a term has one spelling in facts") {
    const std::string integer = "\"05\"^^<" + std::string(kXsd) + "integer>";
    CHECK(schema::stored_term("\"a\\u00e9\\t\\n\"") == "\"aé\t\\n\"");
    CHECK(schema::stored_term("\"a\"@EN-us") == "\"a\"@en-us");
    CHECK(schema::stored_term("\"a\"^^<" + std::string(kXsd) + "string>") == "\"a\"");
    for (const std::string& term :
         {integer, std::string("<A>"), std::string("_:a"), std::string("a")})
        CHECK(schema::stored_term(term) == term);
}

TEST_CASE("a fact's record has the primary key and the row") {
    const Fact fact{"<a>", "<p>", "\"x\ty\"", ""};
    CHECK(record_key(fact) == R"(["<a>","<p>","\"x\ty\"",""])");
    CHECK(record_value(fact, "ann", "") ==
          R"({"subject":"<a>","predicate":"<p>","object":"\"x\ty\"","graph":"","author":"ann"})");
}

}  // namespace
}  // namespace dlog::sparql
