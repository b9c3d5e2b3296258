/// Faults of one node or link that do not end: the others must work meanwhile, and the faulty node
/// must not act on stale metadata. The victims and the timing are generated from seeds.
#include "node/health.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/testing_environment.h"
#include "broker/testing_lasting_faults.h"
#include "broker/testing_nodes.h"
#include "control/controller.h"
#include "control/metadata_leases.h"
#include "node/core.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/list_ranges.h"
#include "sim/run_task.h"

namespace dlog::broker::testing {
namespace {

constexpr Duration kFaultDuration = seconds(12);

/// Has the topic "t", with one partition per node. Odd seeds hit the controller.
struct FaultyCluster : Nodes {
    explicit FaultyCluster(std::uint64_t seed)
        : Nodes(seed % 3 == 0 ? 5 : 3, seed), count(static_cast<std::int32_t>(hosts.size())) {
        wait_for_all();
        run(1, [this](Wire& wire) { return create_replicated(wire, "t", count); });
        Random random(seed);
        world.run_for(milliseconds(random.between(2000, 3000)));
        const std::int32_t controller = core(1).shared.controller->leader().value().value;
        const auto other_than = [&](std::int32_t node) {
            return static_cast<std::int32_t>((node + random.between(0, count - 2)) % count + 1);
        };
        victim = seed % 2 == 1 ? controller : other_than(controller);
        peer = seed % 4 == 0 ? controller : other_than(victim);
    }

    node::Core& core(std::int32_t node) { return *program(node).node->cores().front(); }

    void inflict(LastingFault fault) {
        testing::inflict(world, fault, {hosts, host(victim), host(peer)}, kFaultDuration);
    }

    /// Writes to each partition at the leader that `node` names. Returns the failures.
    std::string write_all(std::int32_t node) {
        MetadataResponse metadata;
        run(node, [&](Wire& wire) -> Task<void> { metadata = co_await ask_metadata(wire, "t"); });
        std::string failures;
        for (const auto& partition : metadata.topics.at(0).partitions) {
            ErrorCode error = partition.error_code;
            const auto write = [&](Wire& wire) -> Task<void> {
                const Buffer batch = batch_of({std::string(2000, 'x')});
                error = (co_await produce(wire, "t", partition.partition_index, batch)).error_code;
            };
            if (error == ErrorCode::kNone) run(partition.leader_id, write);
            if (error == ErrorCode::kNone) continue;
            failures += "partition " + std::to_string(partition.partition_index) + " at node " +
                        std::to_string(partition.leader_id) + ": " +
                        std::to_string(std::to_underlying(error)) + "; ";
        }
        return failures;
    }

    /// Takes a snapshot of all partitions, as an SQL statement on `node` does.
    ErrorCode cut_all(std::int32_t node) {
        protocol::ListRangesRequest request;
        request.wants_cuts = true;
        request.timeout_ms = 1000;
        auto& topic = request.topics.emplace_back();
        topic.name = "t";
        for (std::int32_t i = 0; i < count; ++i)
            topic.partitions.emplace_back().partition_index = i;
        ErrorCode error = ErrorCode::kNone;
        run(node, [&](Wire& wire) -> Task<void> {
            error = (co_await call(wire, protocol::ListRangesRequest::kHighestVersion, request))
                        .message.error_code;
        });
        return error;
    }

    /// Returns the number of partitions for which a node returns records, or takes some.
    int count_served() {
        int served = 0;
        for (std::int32_t node = 1; node <= count; ++node) {
            run(node, [&](Wire& wire) -> Task<void> {
                for (std::int32_t i = 0; i < count; ++i) {
                    const auto read = co_await call(wire, 12, fetch_request("t", i, 0));
                    const auto written = co_await produce(wire, "t", i, batch_of({"x"}));
                    if (read.message.responses.at(0).partitions.at(0).error_code ==
                            ErrorCode::kNone ||
                        written.error_code == ErrorCode::kNone) {
                        ++served;
                    }
                }
            });
        }
        return served;
    }

    [[nodiscard]] std::int32_t bystander() const {
        std::int32_t node = 1;
        while (node == victim || node == peer) ++node;
        return node;
    }

    const std::int32_t count;
    std::int32_t victim = 0;
    std::int32_t peer = 0;  ///< the other end of a faulty link
};

/// The first ACL denies everything else, as Kafka's does.
Task<bool> deny_topic(Wire& wire) {
    const auto rule = [](access::ResourceType type, std::string name,
                         access::Permission permission) {
        return protocol::CreateAclsRequest::AclCreation{
            .resource_type = static_cast<std::int8_t>(type),
            .resource_name = std::move(name),
            .principal = "User:ANONYMOUS",
            .host = "*",
            .operation = static_cast<std::int8_t>(access::Operation::kAll),
            .permission_type = static_cast<std::int8_t>(permission)};
    };
    protocol::CreateAclsRequest request;
    request.creations = {
        rule(access::ResourceType::kCluster, "kafka-cluster", access::Permission::kAllow),
        rule(access::ResourceType::kTopic, "t", access::Permission::kDeny)};
    co_return (co_await call(wire, 3, request)).message.results.at(1).error_code ==
        ErrorCode::kNone;
}

Task<bool> drop_topic(Wire& wire) {
    protocol::DeleteTopicsRequest request;
    request.topic_names = {"t"};
    request.timeout_ms = 20'000;
    const ErrorCode error = (co_await call(wire, 5, request)).message.responses.at(0).error_code;
    // An earlier attempt with an unknown outcome may have deleted it.
    co_return error == ErrorCode::kNone || error == ErrorCode::kUnknownTopicOrPartition;
}

/// Returns the seeds of one case. `DLOG_SEED` and `DLOG_ROUNDS` select others.
std::vector<std::uint64_t> fault_seeds(LastingFault fault) {
    const std::uint64_t count = 2 * number_from_environment("DLOG_ROUNDS", 1);
    const std::uint64_t first =
        number_from_environment("DLOG_SEED", 1) + std::to_underlying(fault) * count;
    std::vector<std::uint64_t> seeds;
    while (seeds.size() < count) seeds.push_back(first + seeds.size());
    return seeds;
}

node::Health verdict_on(LastingFault fault) {
    if (fault <= LastingFault::kFailedDisk) return node::Health::kDiskFailed;
    if (fault <= LastingFault::kOneWay) return node::Health::kLinkBroken;
    return fault == LastingFault::kStalledLogs ? node::Health::kStalled : node::Health::kCutOff;
}

void check_progress(LastingFault fault, std::uint64_t seed) {
    FaultyCluster cluster(seed);
    const node::Health expected = verdict_on(fault);
    const bool is_link = expected == node::Health::kLinkBroken;
    const Instant began = cluster.world.now();
    cluster.inflict(fault);
    // An idle node does not use its disk.
    if (!is_link && expected != node::Health::kCutOff) (void)cluster.write_all(cluster.bystander());
    cluster.world.run_for(began + kPauseMax - cluster.world.now());
    for (int round = 0; round < 3; ++round) {
        for (std::int32_t node = 1; node <= cluster.count; ++node) {
            if (node == cluster.victim && !is_link) continue;
            CAPTURE(node);
            CHECK(cluster.write_all(node) == "");
            CHECK(cluster.cut_all(node) == ErrorCode::kNone);
            if (is_link && (node == cluster.victim || node == cluster.peer)) continue;
            CHECK(node::health_of(cluster.core(node)) == node::Health::kHealthy);
        }
        cluster.world.run_for(seconds(2));
    }
    for (const auto& partition : cluster.core(cluster.victim).shard.partitions()) {
        if (!is_link && partition->key().topic == "t") CHECK_FALSE(partition->leadership().is_here);
    }
    CHECK(node::health_of(cluster.core(cluster.victim)) == expected);
    cluster.world.heal();
    cluster.world.run_for(seconds(4));
    CHECK(node::health_of(cluster.core(cluster.victim)) == node::Health::kHealthy);
    // A partition takes no writes while it returns to its preferred leader.
    cluster.world.run_for(seconds(6));
    CHECK(cluster.write_all(cluster.victim) == "");
}

TEST_CASE("the healthy nodes write and take snapshots while a node or a link stays faulty") {
    for (const LastingFault fault : kLastingFaults) {
        for (const std::uint64_t seed : fault_seeds(fault)) {
            CAPTURE(fault);
            CAPTURE(seed);
            check_progress(fault, seed);
        }
    }
}

TEST_CASE("no node serves a topic once a DENY or its deletion is acknowledged") {
    for (const LastingFault fault :
         {LastingFault::kStalledDisk, LastingFault::kLink, LastingFault::kIsolation}) {
        for (const std::uint64_t seed : fault_seeds(fault)) {
            CAPTURE(fault);
            CAPTURE(seed);
            FaultyCluster cluster(seed);
            REQUIRE(cluster.write_all(1) == "");
            cluster.inflict(fault);
            cluster.world.run_for(seconds(1));
            REQUIRE(cluster.count_served() > 0);
            const Instant began = cluster.world.now();
            bool is_done = false;
            while (!is_done && cluster.world.now() < began + kFaultDuration) {
                cluster.run(cluster.bystander(), [&](Wire& wire) -> Task<void> {
                    is_done =
                        co_await (Random(seed).chance(1, 2) ? deny_topic(wire) : drop_topic(wire));
                });
            }
            CHECK(is_done);
            CHECK(cluster.world.now() - began < control::kMetadataLease + kPauseMax);
            CHECK(cluster.count_served() == 0);
        }
    }
}

TEST_CASE("a fetch that waits beyond its node's lease returns no records") {
    FaultyCluster cluster(2);
    cluster.run(1, [&](Wire& wire) { return reassign(wire, "t", {cluster.victim}); });
    REQUIRE(await_replicas(cluster, 1, {cluster.victim}));
    cluster.inflict(LastingFault::kIsolation);
    cluster.run(cluster.victim, [&](Wire& wire) -> Task<void> {
        auto request = fetch_request("t", 0, 0);
        request.max_wait_ms = 15'000;
        request.min_bytes = 1 << 20;
        CHECK((co_await produce(wire, "t", 0, batch_of({"x"}))).error_code == ErrorCode::kNone);
        const auto reply = co_await call(wire, 12, request);
        CHECK(reply.message.responses.at(0).partitions.at(0).error_code ==
              ErrorCode::kNotLeaderOrFollower);
    });
}

TEST_CASE("a deleted partition whose write hangs delays no later change") {
    FaultyCluster cluster(1);
    const std::int32_t node = cluster.bystander();
    cluster.host(cluster.victim).disk().segments_stalled_until = cluster.world.now() + seconds(60);
    (void)cluster.write_all(node);
    cluster.host(cluster.victim).disk().segments_stalled_until = {};
    cluster.run(node, [](Wire& wire) -> Task<void> { CHECK(co_await drop_topic(wire)); });
    cluster.run(node, [](Wire& wire) { return create_replicated(wire, "t", 3); });
    cluster.world.run_for(seconds(3));
    CHECK(cluster.core(cluster.victim).view->find("t") != nullptr);
    CHECK(cluster.write_all(cluster.victim) == "");
}

TEST_CASE("a sole replica whose write hangs makes its node unhealthy") {
    FaultyCluster cluster(2);
    cluster.run(1, [&](Wire& wire) { return reassign(wire, "t", {cluster.victim}); });
    REQUIRE(await_replicas(cluster, 1, {cluster.victim}));
    cluster.host(cluster.victim).disk().segments_stalled_until = cluster.world.now() + seconds(60);
    cluster.run(cluster.victim, [](Wire& wire) -> Task<void> {
        CHECK((co_await produce(wire, "t", 0, batch_of({"x"}))).error_code != ErrorCode::kNone);
    });
    cluster.world.run_for(seconds(11));
    CHECK(node::health_of(cluster.core(cluster.victim)) == node::Health::kStalled);
}

TEST_CASE("a leader applies no retention while its settings may be stale") {
    FaultyCluster cluster(2);
    cluster.run(1, [&](Wire& wire) { return reassign(wire, "t", {cluster.victim}); });
    REQUIRE(await_replicas(cluster, 1, {cluster.victim}));
    REQUIRE(cluster.write_all(1) == "");
    cluster.inflict(LastingFault::kIsolation);
    cluster.world.run_for(control::kMetadataLease);
    node::Core& home = cluster.core(cluster.victim);
    node::Core& core = home.other(home.view->find("t")->owner(0));
    const TopicId topic = core.view->find("t")->topic->id;
    storage::LogConfig config = core.view->find("t")->log_config;
    config.retention_ms = 1;
    core.shard.set_config(topic, PartitionId(0), config);
    const partition::PartitionPtr log = core.shard.find(topic, PartitionId(0));
    REQUIRE(log->leadership().is_here);
    REQUIRE(sim::run_task(cluster.world, core.ports, log->apply_retention()));
    CHECK(log->log_start_offset() == Offset(0));
    cluster.world.heal();
    cluster.world.run_for(seconds(4));
    REQUIRE(sim::run_task(cluster.world, core.ports, log->apply_retention()));
    CHECK(log->log_start_offset() == Offset(1));
}

TEST_CASE("a validation is repeated if the controller fails before it responds") {
    FaultyCluster cluster(1);
    cluster.inflict(LastingFault::kIsolation);
    cluster.run(cluster.peer, [](Wire& wire) -> Task<void> {
        protocol::CreateTopicsRequest request;
        request.validate_only = true;
        request.topics.push_back({.name = "u", .num_partitions = 1, .replication_factor = 1});
        CHECK((co_await call(wire, 7, request)).message.topics.at(0).error_code ==
              ErrorCode::kNone);
    });
}

TEST_CASE("a DENY does not wait for a node that has stopped") {
    FaultyCluster cluster(1);
    cluster.program(cluster.victim).stop_soon();
    REQUIRE(cluster.world.run_until([&] { return cluster.program(cluster.victim).has_stopped; },
                                    seconds(10)));
    const Instant began = cluster.world.now();
    cluster.run(cluster.peer, [](Wire& wire) -> Task<void> { CHECK(co_await deny_topic(wire)); });
    CHECK(cluster.world.now() - began < seconds(1));
}

}  // namespace
}  // namespace dlog::broker::testing
