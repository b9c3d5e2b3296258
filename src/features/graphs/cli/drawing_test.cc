#include "graphs/cli/drawing.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "wire/rows/printer.h"

namespace dlog::cli {
namespace {

/// The result starts with a newline, so that expected drawings line up in the tests.
std::string draw(std::vector<DrawnNode> nodes, const std::vector<DrawnEdge>& edges,
                 std::size_t width = 80) {
    return "\n" + draw_graph(std::move(nodes), edges, width);
}

std::vector<DrawnNode> people() {
    return {{"Ada:User", 1}, {"Bob:User", 2}, {"Cid:User", 3}, {"Tea:Drink", 4}};
}

TEST_CASE("a path is a line") {
    CHECK(draw(people(), {{3, 1, "FOLLOWS"}, {1, 2, "FOLLOWS"}, {2, 4, "LIKES"}}, 90) == R"(
(Cid:User) --- FOLLOWS -> (Ada:User) --- FOLLOWS -> (Bob:User) --- LIKES -> (Tea:Drink)
)");
}

TEST_CASE("a node's arrows begin below each other, and end so") {
    const std::vector<DrawnEdge> edges = {
        {1, 2, "FOLLOWS"}, {1, 4, "LIKES"}, {1, 3, "KNOWS"}, {2, 3, "FOLLOWS"}, {2, 4, "LIKES"}};
    CHECK(draw(people(), edges) == R"(
(Ada:User) -+- FOLLOWS -> (Bob:User) -+- FOLLOWS -> (Cid:User)
            |                         `- LIKES ---> (Tea:Drink)
            |- KNOWS ---> (Cid:User)
            `- LIKES ---> (Tea:Drink)
)");
}

TEST_CASE("a cycle ends where it began, and a node may point to itself") {
    CHECK(draw({{"Ada", 1}, {"Bob", 2}}, {{2, 1, "FOLLOWS"}, {1, 2, "FOLLOWS"}}) == R"(
(Ada) --- FOLLOWS -> (Bob) --- FOLLOWS -> (Ada) ...
)");
    CHECK(draw({{"Ada", 1}}, {{1, 1, "KNOWS"}}) == R"(
(Ada) --- KNOWS -> (Ada) ...
)");
}

TEST_CASE("a cycle begins with the node that has most arrows") {
    CHECK(draw(people(), {{1, 2, "PAID"}, {2, 1, "PAID"}, {2, 3, "PAID"}, {2, 4, "LIKES"}}) == R"(
(Bob:User) -+- LIKES -> (Tea:Drink)
            |- PAID --> (Ada:User) --- PAID -> (Bob:User) ...
            `- PAID --> (Cid:User)
)");
}

TEST_CASE("relationships between the same two nodes share an arrow") {
    const std::vector<DrawnEdge> edges = {
        {1, 2, "PAID"}, {1, 2, "KNOWS"}, {1, 2, "PAID"}, {2, 1, "PAID"}};
    CHECK(draw({{"Ada", 1}, {"Bob", 2}}, edges) == R"(
(Ada) --- KNOWS, PAID x2 -> (Bob) --- PAID -> (Ada) ...
)");
}

TEST_CASE("a node's own arrows are drawn once, where fewest lead to it") {
    const std::vector<DrawnEdge> edges = {
        {1, 2, "TO"}, {2, 3, "TO"}, {1, 3, "TO"}, {3, 4, "TO"}, {5, 3, "TO"}};
    CHECK(draw({{"A", 1}, {"B", 2}, {"C", 3}, {"D", 4}, {"E", 5}}, edges) == R"(
(A) -+- TO -> (B) --- TO -> (C) ...
     `- TO -> (C) --- TO -> (D)
(E) --- TO -> (C) ...
)");
}

TEST_CASE("parts that are not connected are below each other, and lone nodes at the end") {
    CHECK(draw({{"A", 1}, {"B", 2}, {"C", 3}, {"D", 4}, {"E", 5}, {"F", 6}},
               {{2, 6, "TO"}, {4, 5, "TO"}}) == R"(
(B) --- TO -> (F)

(D) --- TO -> (E)

(A)
(C)
)");
    CHECK(draw_graph({}, {}, 80).empty());
}

TEST_CASE("what does not fit on a line goes on at the beginning of another") {
    std::vector<DrawnNode> nodes;
    std::vector<DrawnEdge> edges;
    for (int i = 0; i < 6; ++i) {
        nodes.push_back({std::string("Stop ") + static_cast<char>('A' + i), i});
        if (i > 0) edges.push_back({i - 1, i, "NEXT"});
    }
    CHECK(draw(nodes, edges, 60) == R"(
(Stop A) --- NEXT -> (Stop B) --- NEXT -> (Stop C) ...
(Stop C) --- NEXT -> (Stop D) --- NEXT -> (Stop E) ...
(Stop E) --- NEXT -> (Stop F)
)");
    // A single arrow is never wrapped, even if it exceeds the width.
    CHECK(draw({{"A", 1}, {"B", 2}, {"C", 3}}, {{1, 2, "TO"}, {2, 3, "TO"}}, 1) == R"(
(A) --- TO -> (B) ...
(B) --- TO -> (C)
)");
}

TEST_CASE("nodes with equal texts have numbers, and unknown ones their ids") {
    CHECK(draw({{"Ada", 7}, {"Ada", 8}}, {{7, 8, "KNOWS"}, {8, 99, "KNOWS"}}) == R"(
(Ada #1) --- KNOWS -> (Ada #2) --- KNOWS -> (99)
)");
}

TEST_CASE("wide characters keep the lines straight, and none steers the terminal") {
    CHECK(draw({{"\u963f\u8fbe", 1}, {"B\x1b", 2}, {"C", 3}}, {{1, 2, "\u7231"}, {1, 3, "TO"}}) ==
          "\n(\u963f\u8fbe) -+- TO -> (C)\n"
          "        `- \u7231 -> (B\\x1b)\n");
}

std::size_t count_of(std::string_view text, std::string_view part) {
    std::size_t count = 0;
    for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
    return count;
}

TEST_CASE("in any graph each arrow is drawn once, and lines keep to the width") {
    Random random(3);
    for (int round = 0; round < 300; ++round) {
        const std::size_t count = 5 + random.below(20);
        std::vector<DrawnNode> nodes;
        for (std::size_t i = 0; i < count; ++i)
            nodes.push_back({"n" + std::to_string(i), static_cast<std::int64_t>(i)});
        std::vector<DrawnEdge> edges;
        // Give each edge a unique type, so that it can be found in the drawing.
        for (std::size_t i = random.below(30); i > 0; --i) {
            edges.push_back({static_cast<std::int64_t>(random.below(count)),
                             static_cast<std::int64_t>(random.below(count)),
                             "<" + std::to_string(i) + ">"});
        }
        const std::string text = draw_graph(nodes, edges, 90);
        CAPTURE(text);
        for (const DrawnEdge& edge : edges) CHECK(count_of(text, edge.type) == 1);
        for (const DrawnNode& node : nodes) CHECK(count_of(text, "(" + node.text + ")") > 0);
        for (std::size_t begin = 0; begin < text.size(); begin = text.find('\n', begin) + 1)
            CHECK(text.find('\n', begin) - begin <= 90);
    }
}

}  // namespace
}  // namespace dlog::cli
