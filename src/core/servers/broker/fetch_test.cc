// Tests how a fetch divides its byte limit among partitions on several cores (KIP-74, KIP-227), and
// which log end a leader reports.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/testing_nodes.h"
#include "node/core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::broker::testing {
namespace {

constexpr std::int32_t kFetchedPartitions = 6;
constexpr int kBatches = 4;

Buffer any_batch() {
    return batch_of({std::string(2'000, 'v')});
}

/// Each partition gets `kBatches` batches; returns the size of one.
Task<std::size_t> fill(Wire& wire) {
    co_await create_topic(wire, "t", kFetchedPartitions);
    for (std::int32_t i = 0; i < kFetchedPartitions * kBatches; ++i) {
        const auto answer = co_await produce(wire, "t", i % kFetchedPartitions, any_batch());
        CHECK(answer.error_code == ErrorCode::kNone);
    }
    co_return any_batch().size();
}

protocol::FetchRequest request_for(const std::vector<std::int32_t>& order,
                                   const std::vector<std::int64_t>& offsets, std::size_t bytes,
                                   std::size_t partition_bytes = 1 << 20) {
    protocol::FetchRequest request = fetch_request("t", 0, 0);
    request.max_bytes = static_cast<std::int32_t>(bytes);
    auto& asked = request.topics.at(0).partitions;
    const auto any = asked.front();
    asked.clear();
    for (const std::int32_t partition : order) {
        asked.push_back(any);
        asked.back().partition = partition;
        asked.back().fetch_offset = offsets[static_cast<std::size_t>(partition)];
        asked.back().partition_max_bytes = static_cast<std::int32_t>(partition_bytes);
    }
    return request;
}

/// Returns the partitions that have records, in response order, and advances the offsets past them.
std::vector<std::int32_t> take_served(const protocol::FetchResponse& answer,
                                      std::vector<std::int64_t>& offsets) {
    std::vector<std::int32_t> served;
    bool is_well = true;
    for (const auto& topic : answer.responses) {
        for (const auto& data : topic.partitions) {
            is_well = is_well && data.error_code == ErrorCode::kNone;
            const std::size_t count = values_in(data.records.view()).size();
            if (count == 0) continue;
            served.push_back(data.partition_index);
            offsets[static_cast<std::size_t>(data.partition_index)] +=
                static_cast<std::int64_t>(count);
        }
    }
    CHECK(is_well);
    return served;
}

Task<void> fetch_in_turn(Wire& wire) {
    const std::size_t batch_bytes = co_await fill(wire);
    std::vector<std::int64_t> offsets(kFetchedPartitions);
    std::vector<std::int32_t> order{0, 1, 2, 3, 4, 5};
    for (std::int32_t turn = 0; turn < kFetchedPartitions * kBatches; ++turn) {
        const auto answer = co_await call(wire, 12, request_for(order, offsets, batch_bytes));
        const std::vector<std::int32_t> served = take_served(answer.message, offsets);
        REQUIRE(served == std::vector<std::int32_t>{turn % kFetchedPartitions});
        // Move the served partition to the end, as clients do.
        std::ranges::rotate(order, order.begin() + 1);
    }
}

TEST_CASE("a full fetch serves partitions in the order of the request, on whichever core") {
    Cluster cluster;
    cluster.run(fetch_in_turn);
}

Task<void> fetch_in_session(Wire& wire) {
    const std::size_t batch_bytes = co_await fill(wire);
    std::vector<std::int64_t> offsets(kFetchedPartitions);
    protocol::FetchRequest request =
        request_for({5, 4, 3, 2, 1, 0}, offsets, 2 * batch_bytes, batch_bytes);
    request.session_epoch = 0;
    std::vector<std::int32_t> all;
    for (int turn = 0; turn < kFetchedPartitions * kBatches / 2; ++turn) {
        const auto answer = co_await call(wire, 12, request);
        const std::vector<std::int32_t> served = take_served(answer.message, offsets);
        REQUIRE(served.size() == 2);
        all.insert(all.end(), served.begin(), served.end());
        request = request_for(served, offsets, 2 * batch_bytes, batch_bytes);
        request.session_id = answer.message.session_id;
        request.session_epoch = turn + 1;
    }
    for (std::size_t i = 0; i < all.size(); ++i) {
        CHECK(all[i] == 5 - static_cast<std::int32_t>(i % kFetchedPartitions));
    }
}

TEST_CASE("in a session the partitions that were served go last (KIP-227)") {
    Cluster cluster;
    cluster.run(fetch_in_session);
}

Task<void> fetch_what_is_left(Wire& wire) {
    const std::size_t batch_bytes = co_await fill(wire);
    std::vector<std::int64_t> offsets(kFetchedPartitions);
    offsets[0] = kBatches - 1;
    // Partition 0 has one batch left. The next partition gets the other two that fit, and the rest
    // get none.
    const auto answer =
        co_await call(wire, 12, request_for({0, 1, 2, 3, 4, 5}, offsets, 3 * batch_bytes + 100));
    CHECK(take_served(answer.message, offsets) == std::vector<std::int32_t>{0, 1});
    CHECK(offsets == std::vector<std::int64_t>{kBatches, 2, 0, 0, 0, 0});
}

TEST_CASE("what one partition leaves of a fetch goes to the next in the order") {
    Cluster cluster;
    cluster.run(fetch_what_is_left);
}

/// The replica of partition 0 on `node`; null if it has none.
replicas::ReplicaPtr replica_at(Nodes& nodes, std::int32_t node, TopicId topic) {
    for (node::Core* const core : nodes.program(node).node->cores()) {
        replicas::Replicas& replicas = core->shared.cluster->at(core->id()).replicas();
        auto replica = replicas.find({.topic = topic, .partition = PartitionId(0)});
        if (replica != nullptr) return replica;
    }
    return nullptr;
}

partition::Leadership leadership_at(Nodes& nodes, std::int32_t node, TopicId topic) {
    const replicas::ReplicaPtr replica = replica_at(nodes, node, topic);
    return replica == nullptr ? partition::Leadership() : replica->partition()->leadership();
}

/// Waits until one of `candidates` leads in an epoch after `before`, and returns it. `is_settled`
/// says whether it already knows what is committed.
std::int32_t await_leader(Nodes& nodes, const std::vector<std::int32_t>& candidates, TopicId topic,
                          LeaderEpoch before, bool is_settled) {
    std::int32_t leader = -1;
    const auto is_led = [&] {
        for (const std::int32_t node : candidates) {
            const partition::Leadership known = leadership_at(nodes, node, topic);
            const bool is_next = known.is_here && known.epoch > before;
            if (is_next && known.knows_committed == is_settled) leader = node;
        }
        return leader > 0;
    };
    REQUIRE_MESSAGE(nodes.world.run_until(is_led, seconds(10)), nodes.world.last_lines(40));
    return leader;
}

void cut_off(Nodes& nodes, std::int32_t alone) {
    for (std::int32_t node = 1; node <= 3; ++node) {
        if (node == alone) continue;
        sim::Network& network = nodes.world.network();
        network.set_blocked(nodes.host(alone).number(), nodes.host(node).number(), true);
        network.set_blocked(nodes.host(node).number(), nodes.host(alone).number(), true);
    }
}

/// Fetches from `offset` without a leader epoch, and stores the error code.
Task<void> fetch_from(Wire& wire, std::int64_t offset, ErrorCode& error) {
    const auto reply = co_await call(wire, 10, fetch_request("t", 0, offset));
    error = reply.message.responses.at(0).partitions.at(0).error_code;
}

Task<void> find_id(Wire& wire, TopicId& topic) {
    const MetadataResponse answer = co_await ask_metadata(wire, "t");
    topic = answer.topics.at(0).topic_id;
}

TEST_CASE("a new leader that is cut off does not call out of range what the next one has") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    TopicId topic;
    nodes.run(1, [&](Wire& wire) { return find_id(wire, topic); });
    const std::int32_t first = await_leader(nodes, {1, 2, 3}, topic, kNoEpoch, true);
    const LeaderEpoch first_epoch = leadership_at(nodes, first, topic).epoch;
    const std::vector<std::int32_t> others{first % 3 + 1, (first + 1) % 3 + 1};

    REQUIRE(replica_at(nodes, first, topic)->hand_over());
    const std::int32_t alone = await_leader(nodes, others, topic, first_epoch, false);
    const LeaderEpoch lone_epoch = leadership_at(nodes, alone, topic).epoch;
    cut_off(nodes, alone);
    const std::int32_t next =
        await_leader(nodes, {first, 6 - first - alone}, topic, lone_epoch, true);
    nodes.run(next, [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });

    ErrorCode error = ErrorCode::kNone;
    REQUIRE(leadership_at(nodes, alone, topic).is_here);
    nodes.run(alone, [&](Wire& wire) { return fetch_from(wire, 2, error); });
    CHECK(error == ErrorCode::kNotLeaderOrFollower);
    // A leader that knows the committed offset does report the error.
    nodes.run(next, [&](Wire& wire) { return fetch_from(wire, 3, error); });
    CHECK(error == ErrorCode::kOffsetOutOfRange);
}

}  // namespace
}  // namespace dlog::broker::testing
