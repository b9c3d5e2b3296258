#include "graphs/cypher/parser/statements.h"

#include <doctest/doctest.h>

namespace dlog::cypher {
namespace {

using Statements = std::vector<std::string>;

TEST_CASE("a semicolon divides queries, outside of strings, names and comments") {
    CHECK(split_statements("RETURN 1") == Statements{"RETURN 1"});
    CHECK(split_statements("RETURN ';', \"\\\";\", `;`; // a; b\nRETURN 2 /* ; */;\n") ==
          Statements{"RETURN ';', \"\\\";\", `;`", " // a; b\nRETURN 2 /* ; */"});
    CHECK(split_statements("MATCH (a)--(b) RETURN a; RETURN 4 / 2") ==
          Statements{"MATCH (a)--(b) RETURN a", " RETURN 4 / 2"});
}

TEST_CASE("what has only blanks and comments is no query") {
    CHECK(split_statements("").empty());
    CHECK(split_statements(" ;; // done\n; /* all").empty());
}

TEST_CASE("a string without an end goes on to the end of the text") {
    CHECK(split_statements("RETURN 'a; RETURN 2") == Statements{"RETURN 'a; RETURN 2"});
    CHECK(split_statements("RETURN 'a\\") == Statements{"RETURN 'a\\"});
}

}  // namespace
}  // namespace dlog::cypher
