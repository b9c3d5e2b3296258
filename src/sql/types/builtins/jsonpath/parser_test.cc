#include "builtins/jsonpath/parser.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <utility>

#include "builtins/jsonpath/text_literal.h"

namespace dlog::jsonpath {
namespace {

std::string problem(std::string_view path) {
    const auto query = parse(path);
    return query ? "" : std::to_string(query.error().at) + ": " + query.error().message;
}

std::string repeated(std::string_view text, int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
}

TEST_CASE("a path becomes its segments and selectors") {
    const auto query = parse("$.items[0]['a b', -1, 1:, ::-2] ..*");
    REQUIRE(query.has_value());
    CHECK_FALSE(query->is_relative);
    CHECK_FALSE(query->is_singular);
    REQUIRE(query->segments.size() == 4);
    CHECK(std::get<Name>(query->segments[0].selectors.at(0)).text == "items");
    CHECK(std::get<Index>(query->segments[1].selectors.at(0)).value == 0);
    const auto& several = query->segments[2].selectors;
    REQUIRE(several.size() == 4);
    CHECK(std::get<Name>(several[0]).text == "a b");
    CHECK(std::get<Index>(several[1]).value == -1);
    CHECK(std::get<Slice>(several[2]).start == 1);
    CHECK_FALSE(std::get<Slice>(several[2]).end.has_value());
    CHECK(std::get<Slice>(several[3]).step == -2);
    CHECK(query->segments[3].is_descendant);
    CHECK(std::holds_alternative<Wildcard>(query->segments[3].selectors.at(0)));
}

TEST_CASE("&& binds closer than ||, and ! closest") {
    const auto query = parse("$[?@.a || !@.b && @.c > 1.5]");
    REQUIRE(query.has_value());
    const auto& filter = std::get<Filter>(query->segments.at(0).selectors.at(0));
    const auto& any = std::get<Junction>(filter.condition->test);
    CHECK(any.is_any);
    REQUIRE(any.parts.size() == 2);
    const auto& all = std::get<Junction>(any.parts[1].test);
    CHECK_FALSE(all.is_any);
    REQUIRE(all.parts.size() == 2);
    CHECK(all.parts[0].is_negated);
    const auto& comparison = std::get<Comparison>(all.parts[1].test);
    CHECK(comparison.relation == Relation::kGreater);
    CHECK(std::get<double>(std::get<Literal>(comparison.right.value)) == 1.5);
}

TEST_CASE("an error names the place and what belongs there") {
    for (const auto& [path, expected] : std::array<std::pair<const char*, const char*>, 14>{{
             {"items", "0: a path must begin with $"},
             {"$.items ", "7: expected . or ["},
             {"$.1a", "2: expected a name or *"},
             {"$[a]", "2: expected a name in quotes"},
             {"$[0", "3: expected , or ]"},
             {"$[01]", "2: an integer cannot have a leading 0"},
             {"$[9007199254740992]", "2: an index must be between"},
             {"$['a]", "5: the string has no closing quote"},
             {"$['\\ud800']", "9: unpaired surrogate"},
             {"$[?@.* == 1]", "3: this query may select several values"},
             {"$[?1]", "3: a literal is not a condition"},
             {"$[?length(@)]", "3: length() returns a value"},
             {"$[?match(@, 'a') == true]", "3: match() returns a logical result"},
             {"$[?sum(@.*) > 1]", "3: unknown function"},
         }})
        CHECK_MESSAGE(problem(path).starts_with(expected), std::string(path)
                                                               << " -> " << problem(path));
}

TEST_CASE("length, depth and segments are bounded") {
    const auto bracketed = [](int depth) {
        return "$[?" + repeated("(", depth) + "@" + repeated(")", depth) + "]";
    };
    CHECK(problem(bracketed(kDepthMax - 1)) == "");
    CHECK(problem(bracketed(kDepthMax)).find("nested at most") != std::string::npos);
    CHECK(problem(bracketed(10000)).find("nested at most") != std::string::npos);
    CHECK(problem("$" + repeated(".a", kSegmentsMax)) == "");
    CHECK(problem("$" + repeated(".a", kSegmentsMax + 1)).find("segments") != std::string::npos);
    CHECK(problem("$." + std::string(kPathBytesMax, 'a')).find("bytes") != std::string::npos);
}

TEST_CASE("texts in quotes say every character") {
    const StringLiteral literal = read_string_literal(R"('a\'"\u00e9\uD83D\ude00\n' rest)");
    CHECK(literal.problem == nullptr);
    CHECK(literal.text == "a'\"\u00e9\U0001F600\n");
    CHECK(literal.size == 26);
    CHECK(read_string_literal(R"("\'")").problem != nullptr);
    CHECK(read_string_literal("'\t'").problem != nullptr);
    CHECK(read_string_literal(R"('\u12g4')").problem != nullptr);
}

}  // namespace
}  // namespace dlog::jsonpath
