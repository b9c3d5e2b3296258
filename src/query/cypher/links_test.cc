#include "cypher/links.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace dlog::cypher {
namespace {

TEST_CASE("a search for ways gives up once it has looked at too many relationships") {
    Links links;
    for (std::int64_t i = 0; i < 100; ++i) links.add(1000 + i, "NEXT", i, i + 1);
    WayQuery query{.from = 0, .to = 100};
    CHECK(links.shortest(query).length == 100);
    query.steps_most = 10;
    const Ways ways = links.shortest(query);
    CHECK(ways.steps > 10);
    CHECK(ways.relationships.empty());
}

TEST_CASE("a relationship that was made anew between other nodes does not fit") {
    Links links;
    CHECK(links.add(10, "KNOWS", 1, 2));
    CHECK(links.add(10, "KNOWS", 1, 2));
    CHECK(!links.add(10, "KNOWS", 1, 3));
    CHECK(!links.add(10, "LIKES", 1, 2));
    CHECK(links.size() == 1);
}

TEST_CASE("a node that is written again and again takes no more room") {
    NodeValues values;
    for (int i = 0; i < 1000; ++i) {
        values.add(7, 1);
        values.add(7, 2);
    }
    values.add(8, 1);
    CHECK(values.size() == 3);
    std::vector<std::int64_t> found;
    CHECK(values.find(7, 2, found));
    CHECK(found == std::vector<std::int64_t>{2, 1});
    CHECK(values.find(9, 2, found));
    CHECK(!values.find(8, 2, found));
}

}  // namespace
}  // namespace dlog::cypher
