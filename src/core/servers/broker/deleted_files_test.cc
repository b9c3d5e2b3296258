/// Tests that a replica whose directory or last segment was deleted is not mistaken for one with a
/// shorter log.
#include "broker/testing_nodes.h"

namespace dlog::broker::testing {
namespace {

const std::vector<std::string> kKeptValues{"first", "second"};

/// Creates the topic "t" with kKeptValues, which node `absent` lacks. Returns a follower that has
/// them. All nodes are down afterwards.
std::int32_t commit_on_two_nodes(Nodes& nodes, std::int32_t& leader, std::int32_t& absent) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    leader = leader_of(nodes, 1, "t");
    const std::int32_t follower = leader % 3 + 1;
    absent = follower % 3 + 1;
    nodes.world.run_for(seconds(1));
    nodes.world.kill(nodes.host(absent));
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", kKeptValues); });
    nodes.world.kill(nodes.host(leader));
    nodes.world.kill(nodes.host(follower));
    return follower;
}

void check_no_vote_after(void (*lose)(sim::HostDisk&)) {
    Nodes nodes(3, 1, {});
    std::int32_t leader = 0;
    std::int32_t absent = 0;
    const std::int32_t follower = commit_on_two_nodes(nodes, leader, absent);
    lose(nodes.host(follower).disk());

    // These two are a majority, and neither has the records.
    nodes.world.restart(nodes.host(follower));
    nodes.world.restart(nodes.host(absent));
    nodes.world.run_for(seconds(20));
    nodes.world.restart(nodes.host(leader));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(10));

    // The follower can vote again and has the records.
    nodes.world.kill(nodes.host(leader));
    nodes.world.run_for(seconds(5));
    const std::int32_t next = leader_of(nodes, follower, "t");
    REQUIRE(next != leader);
    std::vector<std::string> values;
    nodes.run(next, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == kKeptValues);
}

TEST_CASE("a replica without its directory has no vote until it has copied the log") {
    check_no_vote_after(
        [](sim::HostDisk& disk) { REQUIRE(disk.image.remove_all("data/topics/t").has_value()); });
}

TEST_CASE("a replica without its last segment has no vote until it has copied the log") {
    check_no_vote_after([](sim::HostDisk& disk) {
        for (const std::string& path : disk.image.files_under("data/topics/t")) {
            if (path.ends_with(".log")) REQUIRE(disk.image.remove(path).has_value());
        }
    });
}

TEST_CASE("a node without any of its logs copies them, the metadata too") {
    check_no_vote_after(
        [](sim::HostDisk& disk) { REQUIRE(disk.image.remove_all("data/topics").has_value()); });
}

TEST_CASE("a replica with a corrupt leader epoch copies the log") {
    check_no_vote_after([](sim::HostDisk& disk) {
        for (const std::string& path : disk.image.files_under("data/topics/t")) {
            if (path.ends_with(".log")) REQUIRE(disk.flip_bit(path, 12, 6));
            if (path.ends_with("/log.checkpoint")) REQUIRE(disk.image.remove(path).has_value());
        }
    });
}

}  // namespace
}  // namespace dlog::broker::testing
