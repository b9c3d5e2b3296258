#include "graphs/cypher/interpreter/shortest_paths.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

namespace dlog::cypher {
namespace {

ReadLinks reader_of(const std::vector<Link>& all) {
    return [&all](std::span<const std::int64_t> nodes, Direction direction) {
        std::vector<Link> found;
        for (const std::int64_t node : nodes)
            for (const Link& link : all)
                if ((link.from == node && direction != Direction::kLeft) ||
                    (link.to == node && direction != Direction::kRight))
                    found.push_back(link);
        return found;
    };
}

TEST_CASE("a search for ways gives up once it has looked at too many relationships") {
    std::vector<Link> links;
    for (std::int64_t i = 0; i < 100; ++i) links.push_back({1000 + i, i, i + 1});
    PathQuery query{.from = 0, .to = 100};
    CHECK(search_paths(query, reader_of(links)).length == 100);
    query.steps_max = 10;
    const ShortestPaths ways = search_paths(query, reader_of(links));
    CHECK(ways.steps > 10);
    CHECK(ways.relationships.empty());
}

TEST_CASE("a search for one way stops within a wide border, and one for all ways does not") {
    std::vector<Link> links;
    for (std::int64_t i = 100; i < 200; ++i) {
        links.push_back({1000 + i, 0, i});
        links.push_back({2000 + i, i, 100 + i});
        links.push_back({3000 + i, 100 + i, 1});
    }
    for (const Direction direction : {Direction::kRight, Direction::kEither}) {
        PathQuery query{.from = 0, .to = 1, .direction = direction};
        const ShortestPaths one = search_paths(query, reader_of(links));
        CHECK(one.length == 3);
        CHECK(one.relationships.size() == 3);
        CHECK(one.steps < links.size());
        query.finds_all = true;
        CHECK(search_paths(query, reader_of(links)).relationships.size() == links.size());
    }
}

}  // namespace
}  // namespace dlog::cypher
