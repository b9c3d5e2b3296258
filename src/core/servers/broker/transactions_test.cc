/// Tests Kafka transactions across the partitions of complete nodes.
#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "broker/testing_transactions.h"
#include "coordination/transaction/owner.h"
#include "node/core.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/list_ranges.h"
#include "protocol/messages/list_transactions.h"
#include "protocol/messages/write_txn_markers.h"

namespace dlog::broker::testing {
namespace {

struct Place {
    std::string topic;
    std::int32_t partition = 0;
};

/// Writes like a Kafka 4 client: the broker adds the partition to the transaction.
Task<ErrorCode> write(Wire& wire, std::string id, Identity identity, Place place,
                      std::vector<std::string> values, std::int32_t sequence = 0,
                      std::int16_t version = 12) {
    const Buffer batch = batch_of(values,
                                  {.producer_id = ProducerId(identity.id),
                                   .producer_epoch = ProducerEpoch(identity.epoch),
                                   .base_sequence = sequence,
                                   .is_transactional = true},
                                  wire.ports.clock.wall_now().ms);
    auto request = produce_request(place.topic, place.partition, batch);
    request.transactional_id = id;
    const auto reply = co_await call(wire, version, std::move(request));
    co_return reply.message.responses.at(0).partition_responses.at(0).error_code;
}

/// Creates the topic "t" and initializes the producer "id".
Task<Identity> begin(Wire& wire, std::int32_t partitions) {
    co_await create_topic(wire, "t", partitions);
    std::int32_t node = -1;
    co_await find_coordinator(wire, "id", node);
    Identity producer;
    CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
    co_return producer;
}

Task<ErrorCode> add(Wire& wire, std::string id, Identity identity, std::string topic,
                    std::int32_t partition) {
    protocol::AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = id;
    request.v3_and_below_producer_id = identity.id;
    request.v3_and_below_producer_epoch = identity.epoch;
    request.v3_and_below_topics.push_back({.name = topic, .partitions = {partition}});
    const auto reply = co_await call(wire, 3, std::move(request));
    co_return reply.message.results_by_topic_v3_and_below.at(0)
        .results_by_partition.at(0)
        .partition_error_code;
}

Task<std::string> state_of(Wire& wire, std::string id) {
    protocol::DescribeTransactionsRequest request;
    request.transactional_ids = {id};
    const auto reply = co_await call(wire, 0, std::move(request));
    const auto& told = reply.message.transaction_states.at(0);
    if (told.error_code == ErrorCode::kNone) co_return told.transaction_state;
    co_return std::string(protocol::error_code_name(told.error_code));
}

Task<void> await_state(Wire& wire, std::string id, std::string wanted) {
    for (int tries = 0; tries < 500; ++tries) {
        if (co_await state_of(wire, id) == wanted) co_return;
        co_await port::sleep_for(wire.ports.clock, kPause);
    }
    CHECK(co_await state_of(wire, id) == wanted);
}

TEST_CASE("what a transaction wrote is read when it has been committed, and never if aborted") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 2);
        std::int32_t node = -1;
        co_await find_coordinator(wire, "id", node);
        CHECK(node == 1);
        Identity producer;
        CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"b"}, 1) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 1}, {"c"}) == ErrorCode::kNone);
        std::string values;
        co_await read_committed(wire, "t", 0, values);
        CHECK(values.empty());
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kNone);
        // The next transaction begins while the markers of the first are being written.
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"x"}) == ErrorCode::kNone);
        CHECK(co_await end(wire, "id", producer, false) == ErrorCode::kNone);
        co_await await_state(wire, "id", "CompleteAbort");
        co_await read_committed(wire, "t", 0, values);
        CHECK(values == "a b ");
        co_await read_committed(wire, "t", 1, values);
        CHECK(values == "c ");
    });
    const std::string metrics = cluster.metrics();
    CHECK(metrics.contains("\ndlog_transactions_committed_total 1\n"));
    CHECK(metrics.contains("\ndlog_transactions_aborted_total 1\n"));
    CHECK(metrics.contains("\ndlog_transactions_open 0\n"));
}

using Ranges = std::vector<protocol::ListRangesResponse::RangesPartitionResponse>;

/// Requests the ranges of both partitions of "t" up to `ends`.
Task<void> list_ranges(Wire& wire, std::vector<std::int64_t> ends, std::int64_t producer,
                       Ranges& ranges) {
    protocol::ListRangesRequest request;
    request.producers = {producer};
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions = {{.partition_index = 0, .end = ends[0]},
                        {.partition_index = 1, .end = ends[1]}};
    const auto reply = co_await call(wire, 0, std::move(request));
    ranges = reply.message.topics.at(0).partitions;
    for (const auto& range : ranges) CHECK(range.error_code == ErrorCode::kNone);
}

Task<void> write_marker(Wire& wire, Identity producer, std::int32_t partition,
                        ErrorCode expected = ErrorCode::kNone) {
    protocol::WriteTxnMarkersRequest request;
    auto& marker = request.markers.emplace_back();
    marker.producer_id = producer.id;
    marker.producer_epoch = static_cast<std::int16_t>(producer.epoch + 1);
    marker.transaction_result = true;
    marker.topics.push_back({.name = "t", .partition_indexes = {partition}});
    marker.transaction_version = 2;
    const auto reply = co_await call(wire, 2, std::move(request));
    CHECK(reply.message.markers.at(0).topics.at(0).partitions.at(0).error_code == expected);
}

TEST_CASE("a marker with a negative producer id or epoch is rejected") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        const Identity producer = co_await begin(wire, 1);
        co_await write_marker(wire, {.id = -1, .epoch = 0}, 0, ErrorCode::kInvalidRequest);
        co_await write_marker(wire, {.id = producer.id, .epoch = -2}, 0,
                              ErrorCode::kInvalidRequest);
    });
}

TEST_CASE("a reader of several partitions is told of a transaction that has ended in one of them") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        Identity producer = co_await begin(wire, 2);
        Ranges ranges;
        co_await list_ranges(wire, {-1, -1}, producer.id, ranges);
        CHECK((ranges[0].is_plain && ranges[1].is_plain));
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 1}, {"b"}) == ErrorCode::kNone);
        co_await write_marker(wire, producer, 0);

        co_await list_ranges(wire, {-1, -1}, producer.id, ranges);
        CHECK((ranges[0].first == 0 && ranges[0].end == 2 && !ranges[0].is_plain));
        CHECK((ranges[1].first == 0 && ranges[1].end == 0 && ranges[1].unseen.empty()));
        co_await list_ranges(wire, {2, 0}, producer.id, ranges);
        CHECK(ranges[0].unseen.empty());
        CHECK(ranges[0].seen.at(0).epoch == producer.epoch + 1);
        CHECK(ranges[1].unseen.at(0).epoch == producer.epoch + 1);
        CHECK(ranges[1].seen.empty());

        co_await write_marker(wire, producer, 1);
        co_await list_ranges(wire, {2, 0}, producer.id, ranges);
        CHECK(ranges[1].end == 2);
        CHECK(ranges[1].unseen.at(0).epoch == 0);
        co_await list_ranges(wire, {2, 2}, producer.id, ranges);
        CHECK((ranges[0].unseen.empty() && ranges[1].unseen.empty()));
        CHECK(ranges[1].seen.at(0).epoch == producer.epoch + 1);
    });
}

TEST_CASE("a producer of old adds its partitions itself, and may write to no other") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        Identity producer = co_await begin(wire, 2);
        constexpr std::int16_t kOld = 9;
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}, 0, kOld) ==
              ErrorCode::kInvalidTxnState);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}, 0, 11) ==
              ErrorCode::kTransactionAbortable);
        CHECK(co_await add(wire, "id", producer, "t", 0) == ErrorCode::kNone);
        CHECK(co_await add(wire, "id", producer, "t", 7) == ErrorCode::kUnknownTopicOrPartition);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}, 0, kOld) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 1}, {"b"}, 0, kOld) ==
              ErrorCode::kInvalidTxnState);
        CHECK(co_await end(wire, "id", producer, true, 3) == ErrorCode::kNone);
        co_await await_state(wire, "id", "CompleteCommit");
        // The epoch stays the same, and the producer must add the partition again.
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"c"}, 1, kOld) ==
              ErrorCode::kInvalidTxnState);
        std::string values;
        co_await read_committed(wire, "t", 0, values);
        CHECK(values == "a ");
    });
}

TEST_CASE("a fenced producer and a stranger write nothing") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        co_await create_topic(wire, "t", 1);
        std::int32_t node = -1;
        co_await find_coordinator(wire, "id", node);
        Identity zombie;
        CHECK(co_await init(wire, "id", zombie) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", zombie, {"t", 0}, {"x"}) == ErrorCode::kNone);
        Identity producer;
        CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
        CHECK(producer.id == zombie.id);
        CHECK(co_await write(wire, "id", zombie, {"t", 0}, {"y"}, 1) ==
              ErrorCode::kInvalidProducerEpoch);
        CHECK(co_await end(wire, "id", zombie, true) == ErrorCode::kProducerFenced);
        CHECK(co_await end(wire, "id", zombie, true, 1) == ErrorCode::kInvalidProducerEpoch);
        Identity stranger{.id = 999'999, .epoch = 0};
        CHECK(co_await write(wire, "id", stranger, {"t", 0}, {"z"}) ==
              ErrorCode::kInvalidProducerIdMapping);
        CHECK(co_await write(wire, "unknown", stranger, {"t", 0}, {"z"}) ==
              ErrorCode::kInvalidProducerIdMapping);
        CHECK(co_await end(wire, "unknown", stranger, true) ==
              ErrorCode::kInvalidProducerIdMapping);
        Identity nobody;
        CHECK(co_await init(wire, "id", nobody, INT32_MAX) ==
              ErrorCode::kInvalidTransactionTimeout);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}) == ErrorCode::kNone);
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kNone);
        co_await await_state(wire, "id", "CompleteCommit");
        std::string values;
        co_await read_committed(wire, "t", 0, values);
        CHECK(values == "a ");
    });
}

TEST_CASE("batches of one connection stay in order while the first waits to join") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        Identity producer = co_await begin(wire, 1);
        constexpr std::int16_t kVersion = 12;
        constexpr std::int32_t kCount = 5;
        const std::int32_t first = wire.correlation_id + 1;
        for (std::int32_t i = 0; i < kCount; ++i) {
            const Buffer batch =
                batch_of({std::to_string(i)}, {.producer_id = ProducerId(producer.id),
                                               .producer_epoch = ProducerEpoch(producer.epoch),
                                               .base_sequence = i,
                                               .is_transactional = true});
            auto request = produce_request("t", 0, batch);
            request.transactional_id = "id";
            co_await send(wire, kVersion, std::move(request));
        }
        for (std::int32_t i = 0; i < kCount; ++i) {
            const auto reply =
                co_await receive<protocol::ProduceResponse>(wire, kVersion, first + i);
            REQUIRE(reply.has_value());
            const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
            CHECK(answer.error_code == ErrorCode::kNone);
            CHECK(answer.base_offset == i);
        }
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kNone);
    });
}

TEST_CASE("a transaction outlives the failover of its coordinator and of a participant") {
    Nodes nodes(3);
    nodes.wait_for_all();
    // The partition leader and the coordinator must be different nodes.
    std::int32_t coordinator = -1;
    nodes.run(1, [&](Wire& wire) { return find_coordinator(wire, "id", coordinator); });
    std::int32_t participant = coordinator;
    std::string topic;
    for (int i = 0; participant == coordinator; ++i) {
        topic = "t" + std::to_string(i);
        nodes.run(1, [&](Wire& wire) { return create_replicated(wire, topic, 1); });
        participant = leader_of(nodes, 1, topic);
    }
    Identity producer;
    nodes.run(coordinator, [&](Wire& wire) -> Task<void> {
        CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
    });
    nodes.run(participant, [&](Wire& wire) -> Task<void> {
        CHECK(co_await write(wire, "id", producer, {topic, 0}, {"a"}) == ErrorCode::kNone);
    });
    // With a torn write, the participant could not make a majority with the third node alone.
    nodes.world.run_for(milliseconds(50));
    // Without its leader, the partition cannot accept the marker.
    nodes.world.crash(nodes.host(participant));
    nodes.run(coordinator, [&](Wire& wire) -> Task<void> {
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kNone);
    });
    nodes.world.crash(nodes.host(coordinator));
    nodes.world.restart(nodes.host(participant));
    const std::int32_t third = 6 - coordinator - participant;
    std::int32_t next = coordinator;
    while (next == coordinator) {
        nodes.run(third, [&](Wire& wire) { return find_coordinator(wire, "id", next); });
    }
    nodes.run(next, [](Wire& wire) { return await_state(wire, "id", "CompleteCommit"); });
    const std::int32_t leader = leader_of(nodes, third, topic);
    std::string values;
    nodes.run(leader, [&](Wire& wire) { return read_committed(wire, topic, 0, values); });
    CHECK(values == "a ");
    // The producer continues.
    nodes.run(leader, [&](Wire& wire) -> Task<void> {
        CHECK(co_await write(wire, "id", producer, {topic, 0}, {"b"}) == ErrorCode::kNone);
    });
    nodes.run(next, [&](Wire& wire) -> Task<void> {
        CHECK(co_await end(wire, "id", producer, false) == ErrorCode::kNone);
        co_await await_state(wire, "id", "CompleteAbort");
    });
}

TEST_CASE("a transaction whose producer is gone is aborted when its time is over") {
    Nodes nodes(1, 1, {{"transaction.abort.timed.out.transaction.cleanup.interval.ms", "100"}});
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) -> Task<void> {
        co_await create_replicated(wire, "t", 1);
        std::int32_t node = -1;
        co_await find_coordinator(wire, "id", node);
        Identity producer;
        CHECK(co_await init(wire, "id", producer, 1'000) == ErrorCode::kNone);
        CHECK(co_await write(wire, "id", producer, {"t", 0}, {"a"}) == ErrorCode::kNone);
        CHECK(co_await state_of(wire, "id") == "Ongoing");
        co_await await_state(wire, "id", "CompleteAbort");
        CHECK(co_await end(wire, "id", producer, true) == ErrorCode::kProducerFenced);
        std::string values;
        co_await read_committed(wire, "t", 0, values);
        CHECK(values.empty());
    });
}

/// An open SQL transaction in the topic "t". A client stands in for the node that owns it.
struct SqlTransaction {
    /// The owner is the leader of "t" or the next node. It is also the coordinator, or is not.
    SqlTransaction(Nodes& cluster, bool is_leader, bool is_coordinator) : nodes(cluster) {
        nodes.wait_for_all();
        nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
        const std::int32_t leader = next_leader_of(nodes, 1, "t", -1);
        owner = is_leader ? leader : after(leader);
        const LeaderEpoch epoch = nodes.program(owner).node->cores().front()->shared.dir.meta.epoch;
        for (std::uint32_t i = 1; id.empty() || (coordinator == owner) != is_coordinator; ++i) {
            REQUIRE(i < 100);
            id = coordination::transaction::sql_id(
                {.node = NodeId(owner), .incarnation = static_cast<std::uint64_t>(epoch.value)}, i);
            nodes.run(1, [&](Wire& wire) { return find_coordinator(wire, id, coordinator); });
        }
        nodes.run(coordinator, [&](Wire& wire) -> Task<void> {
            CHECK(co_await init(wire, id, producer, 600'000) == ErrorCode::kNone);
        });
        nodes.run(leader, [&](Wire& wire) -> Task<void> {
            CHECK(co_await write(wire, id, producer, {"t", 0}, {"lost"}) == ErrorCode::kNone);
            co_await append_values(wire, "t", {"later"});
        });
        nodes.world.run_for(seconds(3));
        nodes.run(coordinator, [&](Wire& wire) -> Task<void> {
            CHECK(co_await state_of(wire, id) == "Ongoing");
        });
    }

    [[nodiscard]] std::int32_t after(std::int32_t node) const {
        return node % static_cast<std::int32_t>(nodes.hosts.size()) + 1;
    }

    /// Returns how long it takes until a read_committed consumer gets past the transaction.
    Duration await_abort(std::int32_t asked, std::int32_t failed) {
        const Instant began = nodes.world.now();
        std::string values;
        while (values.empty() && nodes.world.now() < began + seconds(10)) {
            nodes.world.run_for(milliseconds(10));
            const std::int32_t leader = next_leader_of(nodes, asked, "t", failed);
            nodes.run(leader, [&](Wire& wire) -> Task<void> {
                const auto reply = co_await call(wire, 12, fetch_request("t", 0, 0));
                const auto& partition = reply.message.responses.at(0).partitions.at(0);
                if (partition.error_code != ErrorCode::kNone) co_return;
                co_await read_committed(wire, "t", 0, values);
            });
        }
        CHECK(values == "later ");
        return nodes.world.now() - began;
    }

    Nodes& nodes;
    std::int32_t owner = -1;
    std::int32_t coordinator = -1;
    std::string id;
    Identity producer;
};

TEST_CASE("the SQL transaction of a dead node ends within a second, whatever else that node led") {
    for (std::uint64_t variant = 0; variant < 8; ++variant) {
        CAPTURE(variant);
        Nodes nodes(3, variant + 1, {{"transaction.state.log.num.partitions", "12"}});
        SqlTransaction open(nodes, (variant & 1U) != 0, (variant & 2U) != 0);
        if ((variant & 4U) != 0) {
            nodes.world.kill(nodes.host(open.owner));
        } else {
            nodes.world.crash(nodes.host(open.owner));
        }
        CHECK(open.await_abort(open.after(open.owner), open.owner).ms() < 1000);
    }
}

TEST_CASE("a node that its coordinator cannot hear loses its SQL transaction, and cannot commit") {
    Nodes nodes(3);
    SqlTransaction open(nodes, false, false);
    const std::int32_t leader = leader_of(nodes, 1, "t");
    nodes.world.network().set_blocked(nodes.host(open.owner).number(),
                                      nodes.host(open.coordinator).number(), true);
    CHECK(open.await_abort(leader, open.owner).ms() < 1000);
    nodes.run(open.coordinator, [&](Wire& wire) -> Task<void> {
        CHECK(co_await end(wire, open.id, open.producer, true) == ErrorCode::kProducerFenced);
    });
}

TEST_CASE("the SQL transaction of a node that can send but not receive ends within a second") {
    for (std::uint64_t variant = 0; variant < 4; ++variant) {
        CAPTURE(variant);
        Nodes nodes(3, variant + 1, {{"transaction.state.log.num.partitions", "12"}});
        SqlTransaction open(nodes, (variant & 1U) != 0, (variant & 2U) != 0);
        for (std::int32_t other = open.after(open.owner); other != open.owner;
             other = open.after(other)) {
            nodes.world.network().set_blocked(nodes.host(other).number(),
                                              nodes.host(open.owner).number(), true);
        }
        CHECK(open.await_abort(open.after(open.owner), open.owner).ms() < 1000);
    }
}

TEST_CASE("a coordinator that restarts does not abort the SQL transaction of a healthy node") {
    Nodes nodes(3);
    SqlTransaction open(nodes, false, false);
    nodes.kill_and_restart(open.coordinator);
    nodes.world.run_for(seconds(20));
    nodes.run(1, [&](Wire& wire) { return find_coordinator(wire, open.id, open.coordinator); });
    nodes.run(open.coordinator, [&](Wire& wire) -> Task<void> {
        CHECK(co_await end(wire, open.id, open.producer, true) == ErrorCode::kNone);
    });
}

TEST_CASE("a node without an SQL engine aborts the SQL transactions of its previous process") {
    Nodes nodes(0);
    nodes.add(1, {});
    SqlTransaction open(nodes, true, true);
    nodes.kill_and_restart(1);
    CHECK(open.await_abort(1, -1).ms() < 1000);
    std::string metrics;
    nodes.host(1).ports().spawn.spawn(read_metrics(*nodes.program(1).node, metrics));
    nodes.world.run_for(seconds(1));
    CHECK(metrics.contains("\ndlog_transactions_orphaned_total 1\n"));
}

TEST_CASE("an ACL for all transactional ids does not cover the ids of SQL") {
    Cluster cluster;
    cluster.run([](Wire& wire) -> Task<void> {
        std::int32_t node = -1;
        co_await find_coordinator(wire, "id", node);
        Identity producer;
        CHECK(co_await init(wire, "dlog-sql-1-1", producer) == ErrorCode::kNone);
        protocol::CreateAclsRequest request;
        // Allows all operations on all transactional ids.
        request.creations.push_back({.resource_type = 5,
                                     .resource_name = "*",
                                     .principal = "User:ANONYMOUS",
                                     .host = "*",
                                     .operation = 2,
                                     .permission_type = 3});
        (void)co_await call(wire, 3, std::move(request));
        constexpr ErrorCode kDenied = ErrorCode::kTransactionalIdAuthorizationFailed;
        CHECK(co_await end(wire, "dlog-sql-1-1", producer, false) == kDenied);
        CHECK(co_await init(wire, "dlog-sql-1-1", producer) == kDenied);
        CHECK(co_await init(wire, "id", producer) == ErrorCode::kNone);
    });
}

}  // namespace
}  // namespace dlog::broker::testing
