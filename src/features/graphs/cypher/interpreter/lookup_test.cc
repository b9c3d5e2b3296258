#include "graphs/cypher/interpreter/lookup.h"

#include <doctest/doctest.h>

#include <string>
#include <variant>

#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {
namespace {

Query query_of(const std::string& text) {
    const Environment environment;
    return bind(parse(text).value(), environment).value();
}

TEST_CASE("a query begins at few nodes if an end of its first path has a property") {
    const auto is_narrow = [](const std::string& text) {
        return has_selective_start(query_of(text));
    };
    CHECK(is_narrow("MATCH (a {name: 'Ada'}) RETURN a"));
    CHECK(is_narrow("MATCH (a)-->(b {name: $name}) RETURN a"));
    CHECK(is_narrow("UNWIND [1, 2] AS i MATCH (a {i: i}) RETURN a"));
    CHECK(is_narrow("MATCH (a)-->(b) WHERE a.age > 3 AND 'Ada' = b.name RETURN a"));
    CHECK(!is_narrow("MATCH (a)-->(b {name: 'Ada'})-->(c) RETURN a"));
    CHECK(!is_narrow("MATCH (a), (b {name: 'Ada'}) RETURN a"));
    CHECK(!is_narrow("MATCH (a) WHERE a.name = 'Ada' OR a.name = 'Bob' RETURN a"));
    CHECK(!is_narrow("RETURN 1 AS one"));
}

TEST_CASE("nodes are looked up by a boolean only if there is nothing else") {
    CHECK(!has_selective_start(query_of("MATCH (a {is_old: true}) RETURN a")));
    CHECK(!has_selective_start(query_of("MATCH (a) WHERE a.is_old = true RETURN a")));
    CHECK(has_selective_start(query_of("MATCH (a {is_old: true, name: 'Ada'}) RETURN a")));
    Map wanted = {{"is_new", Value(false)}, {"is_old", Value(true)}};
    CHECK(lookup_key(wanted) == "is_new");
    wanted.emplace("name", Value(std::string("Ada")));
    CHECK(lookup_key(wanted) == "name");
}

TEST_CASE("a path is walked from the end that is known, or else from the one with a property") {
    const auto is_reversed = [](const std::string& path, bool is_first_bound, bool is_last_bound) {
        const Query query = query_of("MATCH " + path + " RETURN 1 AS one");
        return begins_at_end(std::get<Match>(query.parts[0][0].what).paths[0], is_first_bound,
                             is_last_bound);
    };
    CHECK(!is_reversed("(a)-->(b)", false, false));
    CHECK(is_reversed("(a)-->(b)", false, true));
    CHECK(!is_reversed("(a)-->(b {name: 'Ada'})", true, true));
    CHECK(is_reversed("(a {is_old: true})-->(b {name: 'Ada'})", false, false));
    CHECK(!is_reversed("(a {name: 'Ada'})-->(b {name: 'Bob'})", false, false));
    // The name of `b` depends on `a`.
    CHECK(!is_reversed("(a)-->(b {name: a.name})", false, false));
}

}  // namespace
}  // namespace dlog::cypher
