/// Tests snapshots and cuts on complete nodes in the simulator. tests/system/sim adds random
/// faults.
#include "snapshots/cuts.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "coordination/runtime/marker_writer.h"
#include "node/core.h"
#include "partition/hybrid_clock.h"
#include "protocol/messages/list_ranges.h"
#include "protocol/messages/update_features.h"
#include "snapshots/clock_poll.h"
#include "snapshots/snapshots.h"

namespace dlog::snapshots {
namespace {

using namespace broker::testing;

/// Has the topic "t", with one partition.
struct CutCluster : Nodes {
    explicit CutCluster(std::int32_t count = 3) : Nodes(count == 1 ? 0 : count) {
        if (count == 1) add(1, {});
        wait_for_all();
        run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
        world.run_for(seconds(2));
        topic = core(1)->view->find(std::string_view("t"))->topic->id;
        leader = leader_of(*this, 1, "t");
        follower = leader % count + 1;
    }

    node::Core* core(std::int32_t node) { return program(node).node->cores()[0]; }

    template <class T>
    static Task<void> store_result(node::Core* on, Task<T> task, std::optional<T>* result) {
        co_await port::yield(on->ports.spawn);
        *result = co_await std::move(task);
    }
    template <class T>
    void start(std::int32_t node, Task<T> task, std::optional<T>* result) {
        core(node)->ports.spawn.spawn(store_result(core(node), std::move(task), result));
    }
    template <class T>
    T await(std::int32_t node, Task<T> task) {
        std::optional<T> result;
        start(node, std::move(task), &result);
        REQUIRE(world.run_until([&] { return result.has_value(); }, seconds(20)));
        return *std::move(result);
    }
    Task<Result<Cuts>> request(std::int32_t node, std::optional<Snapshot> snapshot = {}) {
        return find_cuts(core(node), {.partitions = {{topic, PartitionId(0)}},
                                      .snapshot = std::move(snapshot),
                                      .deadline = core(node)->ports.clock.now() + seconds(5)});
    }
    Result<Cuts> cut(std::int32_t node, std::optional<Snapshot> snapshot = {}) {
        return await(node, request(node, std::move(snapshot)));
    }

    void write(const std::string& value) {
        run(leader, [&](Wire& wire) { return append_values(wire, "t", {value}); });
    }
    /// Leaves a transaction with one record open.
    Identity begin(const std::string& id) {
        Identity identity;
        run(coordinator_of(id), [&](Wire& wire) -> Task<void> {
            CHECK(co_await init(wire, id, identity) == ErrorCode::kNone);
        });
        const Buffer batch = batch_of({id}, {.producer_id = ProducerId(identity.id),
                                             .producer_epoch = ProducerEpoch(identity.epoch),
                                             .base_sequence = 0,
                                             .is_transactional = true});
        auto produce = produce_request("t", 0, batch);
        produce.transactional_id = id;
        run(leader, [&](Wire& wire) -> Task<void> {
            const auto reply = co_await call(wire, 12, produce);
            CHECK(reply.message.responses.at(0).partition_responses.at(0).error_code ==
                  ErrorCode::kNone);
        });
        return identity;
    }
    void commit(const std::string& id, Identity identity) {
        run(coordinator_of(id), [&](Wire& wire) -> Task<void> {
            CHECK(co_await end(wire, id, identity, true) == ErrorCode::kNone);
        });
    }
    std::int32_t coordinator_of(const std::string& id) {
        std::int32_t node = -1;
        run(leader, [&](Wire& wire) { return find_coordinator(wire, id, node); });
        return node;
    }
    std::uint64_t syncs() {
        std::uint64_t sum = 0;
        for (sim::Host* const one : hosts) sum += one->disk().syncs;
        return sum;
    }

    TopicId topic;
    std::int32_t leader = 0;
    std::int32_t follower = 0;
};

TEST_CASE("a cut passes an open transaction, and repeats after its commit") {
    CutCluster cluster;
    cluster.write("a");
    const Identity open = cluster.begin("open");
    const Cut alone = cluster.cut(cluster.follower).value().cuts.at(0);
    CHECK(alone.range.end == Offset(1));
    CHECK(alone.range.record_count == 1);
    CHECK(alone.excluded.empty());
    cluster.write("b");
    const Cuts before = cluster.cut(cluster.follower).value();
    CHECK(before.cuts.at(0).range.end == Offset(3));
    CHECK(before.cuts.at(0).excluded ==
          std::vector<storage::TransactionStart>{{Offset(1), ProducerId(open.id)}});
    cluster.commit("open", open);
    const Cut after = cluster.cut(cluster.follower).value().cuts.at(0);
    CHECK(after.excluded.empty());
    CHECK(after.range.record_count == 3);
    CHECK(after.has_commit_times);
    CHECK(cluster.cut(cluster.leader, before.snapshot).value().cuts.at(0).excluded ==
          before.cuts.at(0).excluded);
}

TEST_CASE("a transaction commits after a snapshot that passed it, even on a lagging clock") {
    CutCluster cluster;
    std::string id = "open";
    while (cluster.coordinator_of(id) == cluster.leader) id += '+';
    const Identity open = cluster.begin(id);
    cluster.write("a");
    const HybridTime ahead = cluster.cut(cluster.leader).value().snapshot.time + seconds(30).ns;
    cluster.core(cluster.leader)->shard.hybrid_clock().observe(ahead);
    const Cuts before = cluster.cut(cluster.leader).value();
    REQUIRE(before.cuts.at(0).excluded.size() == 1);
    cluster.commit(id, open);
    cluster.world.run_for(seconds(1));
    CHECK_MESSAGE(cluster.cut(cluster.leader, before.snapshot).value().cuts.at(0).excluded ==
                      before.cuts.at(0).excluded,
                  "the commit violates the snapshot");
}

TEST_CASE("a new leader finds the coordinator, and a dead node delays no snapshot") {
    CutCluster cluster;
    (void)cluster.begin("open");
    cluster.write("a");
    cluster.world.crash(cluster.host(cluster.leader));
    cluster.world.run_for(seconds(3));
    const Instant start = cluster.world.now();
    const Cuts found = cluster.cut(cluster.follower).value();
    CHECK(cluster.world.now() - start < milliseconds(200));
    CHECK(found.snapshot.unpolled_nodes == std::vector{cluster.leader});
    CHECK(found.cuts.at(0).range.end == Offset(2));
    CHECK(found.cuts.at(0).excluded.size() == 1);
}

TEST_CASE("a snapshot without a quorum of a partition fails if the partition has later writes") {
    CutCluster cluster;
    cluster.write("a");
    Snapshot snapshot = cluster.cut(1).value().snapshot;
    snapshot.unpolled_nodes = {2, 3};
    CHECK(cluster.cut(1, snapshot).has_value());
    cluster.write("b");
    CHECK(cluster.cut(1, snapshot).error().code == kNotCovered);
}

TEST_CASE("a leader whose write quorum lacks a voter serves cuts, which repeat or fail") {
    for (const bool changes_leader : {false, true}) {
        CutCluster cluster;
        cluster.run(1, [](Wire& wire) {
            return create_replicated(wire, "all", 1, {{"write.quorum", "3"}});
        });
        cluster.world.run_for(seconds(2));
        cluster.topic = cluster.core(1)->view->find(std::string_view("all"))->topic->id;
        const std::int32_t leader = leader_of(cluster, 1, "all");
        const std::int32_t dead = leader % 3 + 1;
        const std::int32_t third = dead % 3 + 1;
        cluster.run(leader, [](Wire& wire) { return append_values(wire, "all", {"a"}); });
        const Snapshot early = cluster.cut(third).value().snapshot;
        cluster.world.crash(cluster.host(dead));
        cluster.world.run_for(seconds(3));
        // This batch is stamped before the snapshot, and commits when the voter returns.
        cluster.run(leader, [](Wire& wire) {
            return append_values(wire, "all", {"b"}, ErrorCode::kRequestTimedOut);
        });
        const Cuts during = cluster.cut(third).value();
        CHECK(during.cuts.at(0).range.end == Offset(1));
        CHECK(cluster.cut(leader, during.snapshot).value().cuts.at(0).range.end == Offset(1));
        CHECK(cluster.cut(third, early).value().cuts.at(0).range.end == Offset(1));

        if (changes_leader) {
            cluster.world.crash(cluster.host(leader));
            cluster.world.run_for(seconds(3));
            cluster.world.restart(cluster.host(leader));
        }
        cluster.world.restart(cluster.host(dead));
        cluster.world.run_for(seconds(10));
        CHECK(cluster.cut(third, during.snapshot).error().code == kNotCovered);
        CHECK(cluster.cut(third).value().cuts.at(0).range.end == Offset(2));
    }
}

TEST_CASE("after the clocks are raised, every node stamps later") {
    CutCluster cluster;
    const HybridTime time = cluster.cut(1).value().snapshot.time + seconds(30).ns;
    cluster.core(cluster.follower)
        ->ports.spawn.spawn(raise_clocks(cluster.core(cluster.follower), time));
    cluster.world.run_for(milliseconds(100));
    cluster.write("a");
    CHECK(cluster.cut(1, Snapshot{.time = time}).value().cuts.at(0).range.end == Offset(0));
}

TEST_CASE("reads of an idle cluster sync nothing") {
    for (const std::int32_t count : {1, 3}) {
        CutCluster cluster(count);
        cluster.write("a");
        REQUIRE(cluster.cut(1).has_value());
        cluster.world.run_for(seconds(20));
        const std::uint64_t syncs = cluster.syncs();
        for (int i = 0; i < 10; ++i) {
            CHECK(cluster.cut(1).value().cuts.at(0).range.end == Offset(1));
            cluster.world.run_for(seconds(1));
        }
        CHECK(cluster.syncs() == syncs);
        CHECK(cluster.core(1)->part<Snapshots>().counters().pushes == 0);
    }
}

TEST_CASE("requests that wait for a poll share the next one") {
    CutCluster cluster;
    std::vector<std::optional<Result<Cuts>>> results(50);
    for (auto& result : results) cluster.start(1, cluster.request(1), &result);
    cluster.world.run_for(seconds(1));
    for (const auto& result : results) CHECK(result.value().has_value());
    CHECK(cluster.core(1)->part<Snapshots>().poll().count() == 2);
}

TEST_CASE("a client's timestamp in the future raises no clock") {
    CutCluster cluster;
    cluster.write("a");
    protocol::ListRangesRequest request;
    request.wants_cuts = true;
    request.snapshot_time = INT64_MAX;
    request.timeout_ms = 1000;
    request.topics.push_back({.name = "t", .partitions = {{.partition_index = 0}}});
    const std::int64_t soon = milliseconds(cluster.client.ports().clock.wall_now().ms + 5000).ns;
    cluster.run(cluster.follower, [&](Wire& wire) -> Task<void> {
        const auto reply = co_await call(wire, 0, request);
        CHECK(reply.message.snapshot_time > 0);
        CHECK(reply.message.snapshot_time < soon);
        CHECK(reply.message.topics.at(0).partitions.at(0).end == 1);
    });
    for (node::Core* const core : cluster.program(cluster.leader).node->cores()) {
        CHECK(core->shard.hybrid_clock().bound().value < soon);
    }
}

TEST_CASE("only the leader serves a fetch of a cut, and it passes open transactions") {
    CutCluster cluster;
    (void)cluster.begin("open");
    cluster.write("a");
    auto request = fetch_request("t", 0, 0);
    request.isolation_level = 100;
    cluster.run(cluster.leader, [&](Wire& wire) -> Task<void> {
        const auto reply = co_await call(wire, 12, request);
        const auto& data = reply.message.responses.at(0).partitions.at(0);
        CHECK(values_in(data.records.view()) == std::vector<std::string>{"open", "a"});
        CHECK(data.aborted_transactions.has_value());
    });
    cluster.run(cluster.follower, [&](Wire& wire) -> Task<void> {
        const auto reply = co_await call(wire, 12, request);
        CHECK(reply.message.responses.at(0).partitions.at(0).error_code ==
              ErrorCode::kNotLeaderOrFollower);
    });
}

TEST_CASE("a read in a gap names the nearest readable time, and a new snapshot succeeds") {
    CutCluster cluster(1);
    cluster.write("a");
    const Snapshot snapshot = cluster.cut(1).value().snapshot;
    cluster.write("b");
    cluster.kill_and_restart(1);
    const Error error = cluster.cut(1, snapshot).error();
    CHECK(error.code == kInGap);
    CHECK_MESSAGE(error.message.contains("the nearest readable time"), error.message);
    CHECK(cluster.cut(1).value().cuts.at(0).range.end == Offset(2));
}

}  // namespace
}  // namespace dlog::snapshots
