#include "graphs/cypher/interpreter/used_properties.h"

#include <doctest/doctest.h>

#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {
namespace {

/// Returns the parts of `b` and of `r` that the query reads, as in "LP/P": L stands for labels, and
/// P for properties.
std::string needs_of(const std::string& rest) {
    const Query query = bind(parse("MATCH p = (a)-[r]->(b) " + rest).value(), {}).value();
    const UsedProperties needs(query);
    const Parts node = needs.of("b");
    return std::string(node.labels ? "L" : "") + (node.properties ? "P" : "") + '/' +
           (needs.of("r").properties ? "P" : "");
}

TEST_CASE("elements that are only counted or compared are needed without labels and properties") {
    CHECK(needs_of("RETURN count(DISTINCT b), count(r), length(p)") == "/");
    CHECK(needs_of("WHERE a <> b WITH b, r RETURN id(b), type(r)") == "/");
}

TEST_CASE("labels and properties are needed wherever the query looks at them") {
    CHECK(needs_of("RETURN b.name") == "P/");
    CHECK(needs_of("WHERE b:User RETURN r.since") == "L/P");
    CHECK(needs_of("WITH b MATCH (b:User {age: 3}) RETURN 1") == "LP/");
    CHECK(needs_of("WHERE EXISTS { MATCH (b:User)<-[r {n: 1}]-() } RETURN 1") == "L/P");
    CHECK(needs_of("CALL (b) { RETURN keys(b) AS all } RETURN all") == "P/");
}

TEST_CASE("elements that are passed on are needed whole, and so are the nodes within them") {
    for (const char* const rest : {"RETURN b", "WITH b AS c RETURN c.name", "RETURN collect(b)"})
        CHECK(needs_of(rest) == "LP/");
    for (const char* const rest : {"RETURN endNode(r).name", "RETURN nodes(p)", "SET a.x = 1",
                                   "MATCH (b)-[*0..1]->(c) RETURN c.name"})
        CHECK(needs_of(rest) == "LP/P");
}

}  // namespace
}  // namespace dlog::cypher
