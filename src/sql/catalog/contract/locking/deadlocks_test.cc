#include "contract/locking/deadlocks.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace dlog::locking {
namespace {

using Resolutions = std::vector<Resolution>;

/// A higher process id is younger. Every wait has sequence number 1.
WaitGraph make_graph(const std::vector<std::pair<Process, Process>>& for_holders,
                     const std::vector<std::pair<Process, Process>>& in_queues = {}) {
    WaitGraph graph;
    for (const auto* const edges : {&for_holders, &in_queues}) {
        for (const auto& [waiter, blocker] : *edges) {
            graph.waits.push_back({waiter, 1, waiter});
            graph.edges.push_back({waiter, 1, blocker, edges == &for_holders});
        }
    }
    return confirmed(graph, graph);
}

TEST_CASE("a chain of waits is no deadlock") {
    CHECK(resolve_cycles(make_graph({{1, 2}, {2, 3}, {4, 2}}, {{4, 1}})).empty());
}

TEST_CASE("the youngest session of each cycle is its victim") {
    CHECK(resolve_cycles(make_graph({{1, 3}, {3, 2}, {2, 1}, {9, 1}, {4, 5}, {5, 4}})) ==
          Resolutions{{3, 1, {3, 2, 1}}, {5, 1, {5, 4}}});
}

TEST_CASE("one victim suffices for two cycles in which it is the youngest") {
    const Resolutions victims = resolve_cycles(make_graph({{1, 3}, {3, 1}, {2, 3}, {3, 2}}));
    REQUIRE(victims.size() == 1);
    CHECK(victims[0].process == 3);
}

TEST_CASE("a session that waits for another of its own transactions is a victim") {
    CHECK(resolve_cycles(make_graph({{1, 1}})) == Resolutions{{1, 1, {1}}});
}

TEST_CASE("sessions that only queue within a deadlock are left alone") {
    CHECK(resolve_cycles(make_graph({{1, 2}, {2, 1}, {7, 1}, {8, 1}}, {{8, 7}, {2, 8}})) ==
          Resolutions{{2, 1, {2, 1}}});
}

TEST_CASE("a cycle through the order of a queue moves a waiter ahead, and aborts nobody") {
    CHECK(resolve_cycles(make_graph({{1, 2}, {3, 1}}, {{2, 3}})) == Resolutions{{2, 1, {}}});
}

TEST_CASE("a cycle counts only if both readings show the same waits") {
    const WaitGraph first = make_graph({{1, 2}, {2, 1}});
    WaitGraph second = first;
    second.waits[0].sequence = second.edges[0].sequence = 2;
    CHECK(!resolve_cycles(second).empty());
    CHECK(resolve_cycles(confirmed(first, second)).empty());
}

TEST_CASE("an edge of a withdrawn request is ignored") {
    WaitGraph graph = make_graph({{1, 2}, {2, 1}});
    graph.waits[0].sequence = 2;
    CHECK(resolve_cycles(graph).empty());
}

TEST_CASE("a deadlock is found behind thousands of older waiters") {
    std::vector<std::pair<Process, Process>> edges = {{5001, 5002}, {5002, 5001}};
    for (Process process = 1; process <= 5000; ++process)
        edges.emplace_back(process, process == 1 ? 5001 : process - 1);
    CHECK(resolve_cycles(make_graph(edges)) == Resolutions{{5002, 1, {5002, 5001}}});
}

TEST_CASE("a cycle of thousands of sessions is found, whatever their ages") {
    for (const Process direction : {1, -1}) {
        constexpr Process kCount = 3000;
        std::vector<std::pair<Process, Process>> edges;
        for (Process process = 0; process < kCount; ++process)
            edges.emplace_back(process, (process + kCount + direction) % kCount);
        const Resolutions victims = resolve_cycles(make_graph(edges));
        REQUIRE(victims.size() == 1);
        CHECK(victims[0].process == kCount - 1);
    }
}

}  // namespace
}  // namespace dlog::locking
