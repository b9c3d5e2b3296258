/// Tests nodes that join a running cluster: new nodes, upgraded ones, and members that lost their
/// disk.
#include "control/membership.h"

#include "broker/testing_nodes.h"
#include "metadata/features.h"
#include "port/stored_twice.h"
#include "protocol/messages/update_features.h"

namespace dlog::broker::testing {

namespace {

/// Waits until the node has rebuilt all of its replicas in its new data directory.
bool await_refill(Nodes& nodes, std::int32_t node) {
    return nodes.world.run_until(
        [&] {
            const auto bytes = nodes.host(node).disk().contents("data/meta");
            const std::string meta(bytes.begin(), bytes.end());
            return meta.contains("\nmember ") && !meta.contains("\nrefilling yes\n");
        },
        seconds(60));
}

ErrorCode set_feature_level(Nodes& nodes, std::int16_t level) {
    protocol::UpdateFeaturesRequest request;
    request.timeout_ms = 5000;
    request.feature_updates.push_back(
        {.feature = std::string(metadata::kFeatureName), .max_version_level = level});
    ErrorCode code{};
    nodes.run(1, [&](Wire& wire) -> Task<void> {
        const auto reply = co_await call(wire, 1, request);
        code = reply.message.error_code;
    });
    return code;
}

}  // namespace

TEST_CASE("a rolling upgrade reaches the next feature level, and then keeps older programs out") {
    constexpr std::int16_t kNext = metadata::kLatestFeatureLevel + 1;
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    std::vector<std::string> written;
    const auto restart_at = [&](std::int32_t node, std::int16_t level) {
        CHECK(set_feature_level(nodes, kNext) == ErrorCode::kInvalidUpdateVersion);
        nodes.configs.at(node).feature_level = level;
        nodes.kill_and_restart(node);
        nodes.world.run_for(seconds(20));  // The preferred leader takes over again.
        written.push_back(std::to_string(written.size()));
        nodes.run(leader_of(nodes, node, "t"),
                  [&](Wire& wire) { return append_values(wire, "t", {written.back()}); });
    };
    restart_at(1, kNext);
    restart_at(1, metadata::kLatestFeatureLevel);
    for (const std::int32_t node : {3, 2, 1}) restart_at(node, kNext);
    CHECK(set_feature_level(nodes, kNext) == ErrorCode::kNone);
    CHECK(set_feature_level(nodes, metadata::kLatestFeatureLevel) ==
          ErrorCode::kInvalidUpdateVersion);

    nodes.configs.at(2).feature_level = metadata::kLatestFeatureLevel;
    nodes.world.crash(nodes.host(2));
    nodes.world.restart(nodes.host(2));
    CHECK_FALSE(nodes.world.run_until([&] { return nodes.are_all_ready(); }, seconds(20)));
    std::vector<std::string> values;
    nodes.run(leader_of(nodes, 1, "t"), [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == written);
}

TEST_CASE("a node whose disk is gone comes back under its number and has everything again") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 3); });
    nodes.run(leader_of(nodes, 1, "t"),
              [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    for (const std::int32_t node : {2, 1, 3}) {
        CAPTURE(node);
        nodes.world.crash(nodes.host(node));
        nodes.host(node).disk().replace();
        nodes.world.run_for(seconds(1));
        nodes.world.restart(nodes.host(node));
        nodes.wait_for_all();
        REQUIRE_MESSAGE(await_refill(nodes, node), nodes.world.last_lines(60));
        nodes.world.run_for(seconds(1));
    }
    // Every disk has now been replaced.
    std::vector<std::string> values;
    nodes.run(leader_of(nodes, 2, "t"), [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a", "b"});
}

TEST_CASE("a node with a new disk takes part in an election that waits for all controllers") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    nodes.world.run_for(seconds(1));
    for (const std::int32_t node : {1, 2, 3}) nodes.world.crash(nodes.host(node));
    nodes.host(2).disk().replace();
    sim::HostDisk& disk = nodes.host(3).disk();
    for (const std::string& path : disk.image.files_under("data/topics/__cluster_metadata")) {
        const std::vector<std::uint8_t> torn{1, 2, 3};
        if (path.ends_with(".log"))
            REQUIRE(
                disk.image.write(*disk.image.find(path).value(), disk.contents(path).size(), torn));
    }
    for (const std::int32_t node : {1, 2, 3}) nodes.world.restart(nodes.host(node));
    nodes.wait_for_all();
    CHECK(nodes.host(3).log().has("may have lost acknowledged records"));
    CHECK(await_refill(nodes, 2));
}

TEST_CASE("a partition that is created while two of its three nodes refill elects a leader") {
    Nodes nodes(5, 1, {{"leader.replication.throttled.rate", "20000"}});
    nodes.wait_for_all();
    const auto create_on = [&](std::string name, std::vector<std::int32_t> replicas) {
        protocol::CreateTopicsRequest request;
        request.topics.push_back({.name = name, .num_partitions = -1, .replication_factor = -1});
        request.topics[0].assignments.push_back({.partition_index = 0, .broker_ids = replicas});
        nodes.run(1, [&](Wire& wire) -> Task<void> {
            const auto reply = co_await call(wire, 7, request);
            CHECK(reply.message.topics.at(0).error_code == ErrorCode::kNone);
        });
    };
    create_on("large", {1, 2, 3, 4, 5});
    nodes.run(leader_of(nodes, 1, "large"),
              [](Wire& wire) { return append_values(wire, "large", {std::string(500'000, '.')}); });
    nodes.world.run_for(seconds(11));
    for (const std::int32_t node : {4, 5}) {
        nodes.world.crash(nodes.host(node));
        nodes.host(node).disk().replace();
        nodes.world.restart(nodes.host(node));
    }
    nodes.wait_for_all();
    create_on("t", {1, 4, 5});
    for (const std::int32_t node : {4, 5}) {
        REQUIRE(!nodes.host(node).log().has("rebuilt all replicas"));
    }
    CHECK(leader_of(nodes, 1, "t") > 0);
    CHECK((await_refill(nodes, 4) && await_refill(nodes, 5)));
}

TEST_CASE("a disk that was replaced is refused when it comes back") {
    Nodes nodes(3);
    nodes.wait_for_all();
    sim::HostDisk& disk = nodes.host(2).disk();
    nodes.world.crash(nodes.host(2));
    const sim::Image old = disk.image;
    disk.replace();
    // Start counts begin at the second in which the data directory was created.
    nodes.world.run_for(seconds(3));
    nodes.world.restart(nodes.host(2));
    nodes.wait_for_all();
    nodes.world.crash(nodes.host(2));
    disk.image = old;
    nodes.world.restart(nodes.host(2));
    CHECK(nodes.world.run_until(
        [&] { return nodes.world.last_lines(20).contains("reason=from an outdated process"); },
        seconds(20)));
    CHECK(!nodes.program(2).has_started);
}

TEST_CASE("a copy of a disk from before the last start is refused") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.world.crash(nodes.host(2));
    sim::HostDisk& disk = nodes.host(2).disk();
    const std::vector<std::uint8_t> old = disk.contents("data/meta");
    nodes.world.restart(nodes.host(2));
    nodes.wait_for_all();
    nodes.world.crash(nodes.host(2));
    for (const std::string& path : port::copies_of("data/meta"))
        REQUIRE(disk.image.write(*disk.image.find(path).value(), 0, old));
    nodes.world.restart(nodes.host(2));
    nodes.world.run_for(seconds(5));
    CHECK(nodes.world.last_lines(20).contains("reason=from an outdated process"));
    CHECK(!nodes.program(2).has_started);
}

TEST_CASE("a new disk joins at its second start if its predecessor was created in the future") {
    for (const bool have_peers_forgotten : {false, true}) {
        Nodes nodes(3);
        nodes.wait_for_all();
        const auto replace_disk = [&](Duration skew) {
            nodes.world.crash(nodes.host(2));
            nodes.host(2).disk().replace();
            nodes.host(2).set_wall_skew(skew);
        };
        replace_disk(seconds(365 * 86'400));
        nodes.world.restart(nodes.host(2));
        nodes.wait_for_all();
        REQUIRE(await_refill(nodes, 2));
        replace_disk({});
        if (have_peers_forgotten) {
            for (const std::int32_t node : {1, 3}) nodes.world.crash(nodes.host(node));
            for (const std::int32_t node : {1, 3}) nodes.world.restart(nodes.host(node));
        }
        nodes.world.restart(nodes.host(2));
        nodes.world.run_for(seconds(8));
        REQUIRE(!nodes.program(2).has_started);
        nodes.kill_and_restart(2);
        nodes.wait_for_all();
        CHECK(await_refill(nodes, 2));
    }
}

TEST_CASE("what replicas get that catch up has a limit, and others are not slowed down by it") {
    Nodes nodes(3, 1, {{"leader.replication.throttled.rate", "20000"}});
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::vector<std::string> values(10, std::string(10'000, '.'));
    const Instant begun = nodes.world.now();
    nodes.run(leader, [&](Wire& wire) { return append_values(wire, "t", values); });
    CHECK(nodes.world.now() < begun + seconds(1));
    nodes.world.run_for(seconds(11));
    const std::int32_t other = leader % 3 + 1;
    nodes.world.crash(nodes.host(other));
    nodes.host(other).disk().replace();
    nodes.world.run_for(seconds(1));
    nodes.world.restart(nodes.host(other));
    const Instant restarted = nodes.world.now();
    nodes.wait_for_all();
    CHECK(await_refill(nodes, other));
    CHECK(nodes.world.now() > restarted + seconds(5));
    CHECK(nodes.world.now() < restarted + seconds(15));
}

TEST_CASE("a node that is started joins the cluster, takes replicas, and is found again") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    nodes.run(leader_of(nodes, 1, "t"), [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    nodes.add(4, {1, 4});
    nodes.wait_for_all();
    nodes.run(4, [](Wire& wire) { return reassign(wire, "t", {4, 2, 3}); });
    CHECK_MESSAGE(await_replicas(nodes, 4, {2, 3, 4}), nodes.world.last_lines(30));

    CHECK(await_refill(nodes, 4));

    // The other nodes were started without the new node in their configuration.
    for (sim::Host* host : nodes.hosts) nodes.world.crash(*host);
    nodes.world.run_for(milliseconds(100));
    for (sim::Host* host : nodes.hosts) nodes.world.restart(*host);
    nodes.wait_for_all();
    nodes.world.crash(nodes.host(2));
    nodes.world.run_for(seconds(1));
    const std::int32_t leader = next_leader_of(nodes, 1, "t", 2);
    REQUIRE_MESSAGE(leader > 0, nodes.world.last_lines(60));
    std::vector<std::string> values;
    nodes.run(leader, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a"});
}

}  // namespace dlog::broker::testing
