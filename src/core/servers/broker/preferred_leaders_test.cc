/// Tests automatic preferred leader election in a simulated cluster.
#include "control/preferred_leaders.h"

#include <set>

#include "broker/testing_nodes.h"

namespace dlog::broker::testing {

namespace {

constexpr std::int32_t kBalancedPartitions = 12;

Task<void> find_leaders(Wire& wire, std::multiset<std::int32_t>& leaders, std::size_t& displaced) {
    const MetadataResponse answer = co_await ask_metadata(wire, "t");
    leaders.clear();
    displaced = 0;
    for (const auto& partition : answer.topics.at(0).partitions) {
        leaders.insert(partition.leader_id);
        if (partition.leader_id != partition.replica_nodes.at(0)) ++displaced;
    }
}

struct Leaders {
    std::multiset<std::int32_t> nodes;
    /// The number of partitions that are not led by their preferred replica.
    std::size_t displaced = 0;
};

Leaders leaders_as_seen_by(Nodes& nodes, std::int32_t node) {
    Leaders leaders;
    nodes.run(node,
              [&](Wire& wire) { return find_leaders(wire, leaders.nodes, leaders.displaced); });
    return leaders;
}

bool await_preferred(Nodes& nodes, Duration within) {
    const Instant end = nodes.world.now() + within;
    while (nodes.world.now() < end) {
        if (leaders_as_seen_by(nodes, 1).displaced == 0) return true;
        nodes.world.run_for(milliseconds(100));
    }
    return false;
}

void make_cluster(Nodes& nodes) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", kBalancedPartitions); });
    REQUIRE_MESSAGE(await_preferred(nodes, seconds(5)), nodes.world.last_lines(40));
}

}  // namespace

TEST_CASE("after a restart in order of each node, each leads what prefers it within seconds") {
    Nodes nodes(3);
    make_cluster(nodes);
    for (const std::int32_t node : {1, 2, 3}) {
        CAPTURE(node);
        nodes.program(node).stop_soon();
        REQUIRE(nodes.world.run_until([&] { return nodes.program(node).has_stopped; }, seconds(9)));
        nodes.world.crash(nodes.host(node));
        nodes.world.restart(nodes.host(node));
        nodes.wait_for_all();
        CHECK_MESSAGE(await_preferred(nodes, seconds(4)), nodes.world.last_lines(60));
    }
}

TEST_CASE("a node that was lost leads again once clients can follow, not before") {
    Nodes nodes(3);
    make_cluster(nodes);
    const Instant lost = nodes.world.now();
    nodes.kill_and_restart(2);
    nodes.world.run_for(seconds(5));
    CHECK(leaders_as_seen_by(nodes, 1).nodes.count(2) == 0);
    CHECK_MESSAGE(await_preferred(nodes, seconds(15)), nodes.world.last_lines(60));
    CHECK(nodes.world.now() >= lost + control::kClientBackoff);
}

TEST_CASE("a node that has just come back leaves the partitions of the next one lost to others") {
    // This is a preference: in about one run of four, the returned node wins a few elections.
    constexpr std::uint64_t kSeeds = 6;
    std::size_t led_by_returned = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Nodes nodes(3, seed);
        make_cluster(nodes);
        nodes.kill_and_restart(2);
        nodes.world.run_for(seconds(2));
        nodes.world.crash(nodes.host(3));
        nodes.world.run_for(seconds(2));
        const Leaders leaders = leaders_as_seen_by(nodes, 2);
        CHECK(leaders.nodes.count(1) + leaders.nodes.count(2) == kBalancedPartitions);
        led_by_returned += leaders.nodes.count(2);
    }
    CHECK(led_by_returned <= 2 * kSeeds);
}

TEST_CASE("a node that is lost again and again leads nothing until it stays") {
    Nodes nodes(3);
    make_cluster(nodes);
    for (int life = 0; life < 8; ++life) {
        nodes.kill_and_restart(2);
        nodes.world.run_for(seconds(1));
    }
    nodes.world.run_for(seconds(60));
    CHECK(leaders_as_seen_by(nodes, 1).nodes.count(2) == 0);
    CHECK_MESSAGE(await_preferred(nodes, seconds(300)), nodes.world.last_lines(60));
}

TEST_CASE("a node that stops is not called lost, and different nodes take over from it") {
    Nodes nodes(3);
    make_cluster(nodes);
    // A follower that has not yet seen the first election could not take over.
    nodes.world.run_for(seconds(1));
    nodes.program(1).stop_soon();
    REQUIRE(nodes.world.run_until([&] { return nodes.program(1).has_stopped; }, seconds(20)));
    nodes.world.run_for(seconds(2));
    const Leaders leaders = leaders_as_seen_by(nodes, 2);
    CHECK(leaders.nodes.count(2) > kBalancedPartitions / 3);
    CHECK(leaders.nodes.count(3) > kBalancedPartitions / 3);
    const std::string log = nodes.world.last_lines(1'000'000);
    CHECK(log.contains("a node has stopped"));
    CHECK(!log.contains("is considered down"));
}

}  // namespace dlog::broker::testing
