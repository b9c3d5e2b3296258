#include "cli/sql/migration/path_rules.h"

#include <doctest/doctest.h>

#include "cli/sql/migration/testing_paths.h"

namespace dlog::migration {
namespace {

/// One entity whose columns a, b, c lead to itself.
Schema loops(std::vector<std::pair<Steps, Steps>> equations) {
    Schema schema{.name = "s", .entities = {{.name = "e", .key = "id", .key_type = "T"}}};
    for (const char* name : {"a", "b", "c"}) schema.columns.push_back({.name = name, .to = 0});
    for (auto& [left, right] : equations) {
        schema.equations.push_back({.left = {0, left}, .right = {0, right}});
    }
    return schema;
}

TEST_CASE("paths without equations are the same only if they are written the same") {
    const Schema schema = loops({});
    const PathRules rules(schema);
    CHECK(rules.are_same({0, 1}, {0, 1}) == Verdict::kYes);
    CHECK(rules.are_same({0, 1}, {1, 0}) == Verdict::kNo);
}

TEST_CASE("the symmetries of a triangle are six paths") {
    // a rotates, b reflects: aaa = 1, bb = 1, bab = aa.
    const Schema schema = loops({{{0, 0, 0}, {}}, {{1, 1}, {}}, {{1, 0, 1}, {0, 0}}, {{2}, {}}});
    const PathRules rules(schema);
    CHECK(rules.are_same({0, 1}, {1, 0, 0}) == Verdict::kYes);
    CHECK(rules.are_same({0, 1}, {1, 0}) == Verdict::kNo);
    CHECK(rules.paths_from(0, 100)->size() == 6);
}

TEST_CASE("paths that nobody can count are not counted") {
    const Schema schema = loops({{{0, 1}, {1, 0}}});
    const PathRules rules(schema);
    CHECK(!rules.paths_from(0, 1000).has_value());
}

TEST_CASE("where the rules do not come to an end, what is not proven is not denied") {
    // aba = bab has no finite set of such rules (Kapur and Narendran, 1985).
    const Schema schema = loops({{{0, 1, 0}, {1, 0, 1}}});
    const PathRules rules(schema, 200'000);
    CHECK(!rules.is_complete());
    CHECK(rules.are_same({0, 1, 0}, {1, 0, 1}) == Verdict::kYes);
    CHECK(rules.are_same({0}, {1}) == Verdict::kUnknown);
    const PathRules none(schema, 0);
    CHECK(none.are_same({1, 0, 1}, {0, 1, 0}) == Verdict::kYes);
    CHECK(none.are_same({0}, {1}) == Verdict::kUnknown);
}

TEST_CASE("random schemas without loops: the rules say what comparing all paths says") {
    Random random(7);
    std::size_t same = 0;
    for (int round = 0; round < 300; ++round) {
        Schema schema = test::random_schema(random, 2 + random.below(3), 2 + random.below(6));
        test::add_equations(schema, random, random.below(4));
        const test::AllPaths paths(schema);
        const PathRules rules(schema);
        REQUIRE(rules.is_complete());
        for (const auto& [left, unused] : paths.all()) {
            for (const auto& [right, unused_too] : paths.all()) {
                if (left.first != right.first) continue;
                const bool is_same = paths.number(left.first, left.second) ==
                                     paths.number(right.first, right.second);
                REQUIRE((rules.are_same(left.second, right.second) == Verdict::kYes) == is_same);
                same += is_same && left != right ? 1 : 0;
            }
        }
    }
    CHECK(same > 100);
}

}  // namespace
}  // namespace dlog::migration
