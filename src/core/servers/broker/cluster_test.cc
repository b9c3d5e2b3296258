/// Tests clusters of complete nodes from a client's point of view.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/describe_topic_partitions.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/unregister_broker.h"

namespace dlog::broker::testing {

/// Waits for all nodes and creates the topic "t" with one partition. Returns its leader.
std::int32_t start_with_topic(Nodes& nodes) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    return leader_of(nodes, 1, "t");
}

TEST_CASE("a node that joins late learns the cluster from a snapshot of its metadata") {
    Nodes nodes(3, 1,
                {{"metadata.log.max.record.bytes.between.snapshots", "2000"},
                 {"metadata.log.segment.bytes", "1048576"}});
    nodes.wait_for_all();
    for (int i = 0; i < 60; ++i) {
        const std::string topic = "t" + std::to_string(i);
        nodes.run(1 + i % 3, [&](Wire& wire) { return create_replicated(wire, topic, 1); });
    }
    CHECK(nodes.world.last_lines(1'000'000).contains("took a snapshot of the cluster metadata"));
    nodes.add(4, {1, 4});
    nodes.wait_for_all();
    for (const std::string topic : {"t0", "t30", "t59"}) CHECK(leader_of(nodes, 4, topic) > 0);
    // The node also reads the records from its own disk.
    nodes.world.crash(nodes.host(4));
    nodes.world.restart(nodes.host(4));
    nodes.wait_for_all();
    CHECK(leader_of(nodes, 4, "t0") > 0);
}

TEST_CASE("a topic made on any node is served by its leader, and the others name it") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(2, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    // As in Kafka, the other nodes may learn of a topic after its creation is acknowledged.
    nodes.world.run_for(seconds(1));
    const std::int32_t leader = leader_of(nodes, 1, "t");
    REQUIRE(leader > 0);
    CHECK(leader_of(nodes, 2, "t") == leader);
    CHECK(leader_of(nodes, 3, "t") == leader);
    const std::int32_t follower = leader % 3 + 1;
    nodes.run(follower, [](Wire& wire) {
        return append_values(wire, "t", {"x"}, ErrorCode::kNotLeaderOrFollower);
    });
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    std::vector<std::string> values;
    nodes.run(leader, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a", "b"});
}

std::string metrics_of(Nodes& nodes, std::int32_t node) {
    std::string text;
    nodes.host(node).ports().spawn.spawn(read_metrics(*nodes.program(node).node, text));
    CHECK(nodes.world.run_until([&] { return !text.empty(); }, seconds(10)));
    return text;
}

TEST_CASE("when a leader dies another one has all that was acknowledged") {
    Nodes nodes(3);
    std::int32_t leader = start_with_topic(nodes);
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    nodes.world.crash(nodes.host(leader));
    const Instant before = nodes.client.ports().clock.now();
    const std::int32_t next = next_leader_of(nodes, leader % 3 + 1, "t", leader);
    REQUIRE(next > 0);
    nodes.run(next, [](Wire& wire) { return append_values(wire, "t", {"c"}); });
    CHECK((nodes.client.ports().clock.now() - before).ms() < 650);
    std::vector<std::string> values;
    nodes.run(next, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a", "b", "c"});
    nodes.world.run_for(seconds(2));
    const std::string metrics = metrics_of(nodes, next);
    CHECK(metrics.contains("\ndlog_partitions_leaderless 0\n"));
    CHECK(!metrics.contains("\ndlog_partitions_under_replicated 0\n"));
    for (const std::string phase : {"", "detection_", "election_", "activation_"}) {
        const std::string name = "\ndlog_failover_" + phase + "seconds_";
        CHECK(metrics.contains(name + "count "));
        CHECK(!metrics.contains(name + "count 0\n"));
        const std::string sum = name + "sum ";
        CHECK(std::stod(metrics.substr(metrics.find(sum)).substr(sum.size())) < 1);
    }
    CHECK(metrics.contains("\ndlog_peer_up{node=\"" + std::to_string(leader) + "\"} 0\n"));

    // The node restarts and can lead again: two of three replicas are a quorum.
    nodes.world.restart(nodes.host(leader));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(2));
    nodes.world.crash(nodes.host(next));
    const std::int32_t last = next_leader_of(nodes, leader, "t", next);
    REQUIRE(last > 0);
    nodes.run(last, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a", "b", "c"});
}

Task<void> hear_leader(Wire& wire, std::int32_t& leader, std::size_t& brokers) {
    const MetadataResponse answer = co_await ask_metadata(wire, "t");
    leader = answer.topics.at(0).partitions.at(0).leader_id;
    brokers = answer.brokers.size();
}

TEST_CASE("a leader that is cut off from the others sends its clients to them") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    const auto set_cut = [&](bool is_cut) {
        const std::uint32_t alone = nodes.host(leader).number();
        for (std::int32_t node = 1; node <= 3; ++node) {
            const std::uint32_t other = nodes.host(node).number();
            if (other == alone) continue;
            nodes.world.network().set_blocked(alone, other, is_cut);
            nodes.world.network().set_blocked(other, alone, is_cut);
        }
    };
    std::size_t brokers = 0;
    const auto named_leader = [&] {
        std::int32_t named = 0;
        nodes.run(leader, [&](Wire& wire) { return hear_leader(wire, named, brokers); });
        return named;
    };
    nodes.world.run_for(seconds(2));  // Let the followers acknowledge the leader.
    set_cut(true);
    nodes.world.run_for(seconds(1));
    CHECK(named_leader() == -1);
    CHECK(brokers == 2);
    const std::int32_t next = next_leader_of(nodes, leader % 3 + 1, "t", leader);
    set_cut(false);
    nodes.world.run_for(seconds(2));
    CHECK(named_leader() == next);
    CHECK(brokers == 3);
}

Task<void> append_numbered(Wire& wire, std::int32_t sequence, ErrorCode expected) {
    const record::BatchSpec spec{.producer_id = ProducerId(7),
                                 .producer_epoch = ProducerEpoch(0),
                                 .base_sequence = sequence};
    const auto answer = co_await produce(wire, "t", 0, batch_of({"a"}, spec));
    CHECK(answer.error_code == expected);
}

TEST_CASE("a gap in a producer's sequence is told as one when nobody led before") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    const auto append = [&](std::int32_t sequence, ErrorCode expected) {
        nodes.run(leader, [=](Wire& wire) { return append_numbered(wire, sequence, expected); });
    };
    append(0, ErrorCode::kNone);
    append(2, ErrorCode::kOutOfOrderSequenceNumber);
    append(1, ErrorCode::kNone);
}

TEST_CASE("a producer whose batches met two leaders is told to send them again, not of a gap") {
    Nodes nodes(3);
    const std::int32_t first = start_with_topic(nodes);
    nodes.world.crash(nodes.host(first));
    const std::int32_t leader = next_leader_of(nodes, first % 3 + 1, "t", first);
    const auto append = [&](std::int32_t sequence, ErrorCode expected) {
        nodes.run(leader, [=](Wire& wire) { return append_numbered(wire, sequence, expected); });
    };
    append(1, ErrorCode::kNotLeaderOrFollower);
    append(0, ErrorCode::kNone);
    append(2, ErrorCode::kNotLeaderOrFollower);
    append(1, ErrorCode::kNone);
    append(2, ErrorCode::kNone);
    nodes.world.run_for(seconds(6));
    append(4, ErrorCode::kOutOfOrderSequenceNumber);
}

Task<void> create_and_describe(Wire& wire, std::size_t& leaderless) {
    co_await create_replicated(wire, "t", 8);
    MetadataRequest all;
    all.topics.reset();
    const auto metadata = co_await call(wire, 12, std::move(all));
    const auto described = co_await call(wire, 0, protocol::DescribeTopicPartitionsRequest());
    const auto count = [&](const auto& topics) {
        REQUIRE(topics.size() == 1);
        CHECK(topics[0].partitions.size() == 8);
        for (const auto& partition : topics[0].partitions) {
            if (partition.leader_id < 0) ++leaderless;
        }
    };
    count(metadata.message.topics);
    count(described.message.topics);
}

/// Sends the request with replica id -2, as debugging tools do.
Task<void> ask_for_end(Wire& wire, std::int64_t& end) {
    protocol::ListOffsetsRequest request;
    request.replica_id = -2;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.push_back({.partition_index = 0, .timestamp = -1});
    const auto reply = co_await call(wire, 7, std::move(request));
    const auto& answer = reply.message.topics.at(0).partitions.at(0);
    CHECK(answer.error_code == ErrorCode::kNone);
    end = answer.offset;
}

TEST_CASE("each replica tells a tool where its own log ends") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    const std::int32_t late = leader % 3 + 1;
    const std::int32_t other = late % 3 + 1;
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    nodes.world.run_for(seconds(1));
    for (const std::int32_t node : {leader, other}) {
        const std::uint32_t there = nodes.host(node).number();
        nodes.world.network().set_blocked(there, nodes.host(late).number(), true);
    }
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"c"}); });
    nodes.world.run_for(seconds(1));
    for (const auto& [node, expected] :
         std::map<std::int32_t, std::int64_t>{{leader, 3}, {other, 3}, {late, 2}}) {
        std::int64_t end = -1;
        nodes.run(node, [&](Wire& wire) { return ask_for_end(wire, end); });
        CHECK(end == expected);
    }
}

TEST_CASE("whoever asks for all topics hears of a new one with its leaders") {
    for (std::int32_t node = 1; node <= 3; ++node) {
        Nodes nodes(3, static_cast<std::uint64_t>(node));
        nodes.wait_for_all();
        std::size_t leaderless = 0;
        nodes.run(node, [&](Wire& wire) { return create_and_describe(wire, leaderless); });
        CHECK(leaderless == 0);
    }
}

TEST_CASE("a consumer reads from the replica in its rack") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    nodes.world.run_for(seconds(1));
    const std::int32_t near = leader % 3 + 1;
    const auto fetch = [&](std::int32_t node, const std::string& rack) {
        RackAnswer answer;
        nodes.run(node, [&](Wire& wire) { return fetch_from_rack(wire, rack, answer); });
        CHECK(answer.error == ErrorCode::kNone);
        return answer;
    };
    const RackAnswer elsewhere = fetch(leader, "r" + std::to_string(near));
    CHECK(elsewhere.values.empty());
    CHECK(elsewhere.preferred == near);
    const std::vector<std::string> all{"a"};
    const RackAnswer here = fetch(near, "r" + std::to_string(near));
    CHECK(here.values == all);
    CHECK(here.preferred == -1);
    for (const std::string& rack :
         {"r" + std::to_string(leader), std::string("r9"), std::string()}) {
        const RackAnswer answer = fetch(leader, rack);
        CHECK(answer.values == all);
        CHECK(answer.preferred == -1);
    }
}

TEST_CASE("a consumer is never sent to a replica whose node has just died") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    nodes.world.run_for(seconds(1));
    const std::int32_t near = leader % 3 + 1;
    // The node crashes silently, so the others detect the failure only after a delay.
    nodes.world.crash(nodes.host(near));
    RackAnswer answer;
    nodes.run(leader, [&](Wire& wire) {
        return fetch_from_rack(wire, "r" + std::to_string(near), answer);
    });
    CHECK(answer.preferred == -1);
    CHECK(answer.values == std::vector<std::string>{"a"});
}

Task<void> count_brokers(Wire& wire, std::size_t& brokers) {
    const MetadataResponse answer = co_await ask_metadata(wire, "t");
    brokers = answer.brokers.size();
}

TEST_CASE("clients hear of a dead node until they know its successors, and no longer") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    const std::int32_t other = leader % 3 + 1;
    nodes.world.kill(nodes.host(leader));
    const auto brokers = [&] {
        std::size_t count = 0;
        nodes.run(other, [&](Wire& wire) { return count_brokers(wire, count); });
        return count;
    };
    REQUIRE(next_leader_of(nodes, other, "t", leader) > 0);
    CHECK(brokers() == 3);
    nodes.world.run_for(seconds(4));
    CHECK(brokers() == 2);
    nodes.world.restart(nodes.host(leader));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(1));
    CHECK(brokers() == 3);
}

TEST_CASE("a cluster that is restarted whole knows its topics and its records") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    nodes.run(leader_of(nodes, 1, "t"), [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    for (sim::Host* host : nodes.hosts) nodes.world.crash(*host);
    nodes.world.run_for(milliseconds(100));
    for (sim::Host* host : nodes.hosts) nodes.world.restart(*host);
    nodes.wait_for_all();
    const std::int32_t leader = leader_of(nodes, 3, "t");
    REQUIRE(leader > 0);
    std::vector<std::string> values;
    nodes.run(leader, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a"});
}

TEST_CASE("a node that stops hands over first") {
    Nodes nodes(3);
    const std::int32_t leader = start_with_topic(nodes);
    nodes.program(leader).stop_soon();
    const std::int32_t next = next_leader_of(nodes, leader % 3 + 1, "t", leader);
    REQUIRE(next > 0);
    nodes.run(next, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    CHECK(nodes.world.run_until([&] { return nodes.program(leader).has_stopped; }, seconds(20)));
}

protocol::CreateTopicsRequest creation_of(const std::string& topic) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({.name = topic, .num_partitions = 1, .replication_factor = 2});
    return request;
}

Task<void> try_to_create(Wire& wire, ErrorCode& code) {
    const auto reply = co_await call(wire, 7, creation_of("t"));
    code = reply.message.topics.at(0).error_code;
}

TEST_CASE("one of two nodes is told that nothing can be changed alone, and stops all the same") {
    Nodes nodes(2);
    nodes.wait_for_all();
    nodes.world.crash(nodes.host(2));
    ErrorCode code = ErrorCode::kNone;
    nodes.run(1, [&](Wire& wire) { return try_to_create(wire, code); });
    CHECK(code == ErrorCode::kRequestTimedOut);
    nodes.run(1, [](Wire& wire) { return send(wire, 7, creation_of("u")); });
    nodes.program(1).stop_soon();
    CHECK(nodes.world.run_until([&] { return nodes.program(1).has_stopped; }, seconds(10)));
}

TEST_CASE("every node knows who coordinates a group, and that follows the leader") {
    Nodes nodes(3);
    nodes.wait_for_all();
    const auto coordinator = [&](std::int32_t node) {
        std::int32_t found = -1;
        nodes.run(node, [&found](Wire& wire) -> Task<void> {
            return [](Wire& one, std::int32_t& out) -> Task<void> {
                protocol::FindCoordinatorRequest request;
                request.coordinator_keys = {"g"};
                auto reply = co_await call(one, 4, std::move(request));
                CHECK(reply.message.coordinators.at(0).error_code == ErrorCode::kNone);
                out = reply.message.coordinators.at(0).node_id;
            }(wire, found);
        });
        return found;
    };
    const std::int32_t first = coordinator(1);
    REQUIRE(first > 0);
    CHECK(coordinator(2) == first);
    CHECK(coordinator(3) == first);
    nodes.world.crash(nodes.host(first));
    nodes.world.run_for(milliseconds(500));
    const std::int32_t next = coordinator(first % 3 + 1);
    CHECK(next > 0);
    CHECK(next != first);
}

namespace {

/// An empty `node` sets the cluster-wide default.
Task<void> set_setting(Wire& wire, std::string node, std::string name, std::string value) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = node;
    resource.configs.push_back({.name = name, .config_operation = 0, .value = value});
    const auto reply = co_await call(wire, 1, std::move(request));
    CHECK_MESSAGE(reply.message.responses.at(0).error_code == ErrorCode::kNone,
                  reply.message.responses.at(0).error_message.value_or(""));
}

/// Finds, for each node, the other nodes that share a partition of the topic with it.
Task<void> find_company(Wire& wire, std::string topic,
                        std::map<std::int32_t, std::set<std::int32_t>>& company) {
    const MetadataResponse answer = co_await ask_metadata(wire, std::move(topic));
    for (const auto& partition : answer.topics.at(0).partitions) {
        for (const std::int32_t node : partition.replica_nodes) {
            company[node].insert(partition.replica_nodes.begin(), partition.replica_nodes.end());
            company[node].erase(node);
        }
    }
}

}  // namespace

TEST_CASE("an operator says with how many others a node shares partitions") {
    Nodes nodes(6);
    nodes.wait_for_all();
    for (const std::size_t width : {5, 2}) {
        const std::string topic = "t" + std::to_string(width);
        nodes.run(2, [&](Wire& wire) {
            return set_setting(wire, "", "placement.scatter.width", std::to_string(width));
        });
        nodes.run(1, [&](Wire& wire) { return create_replicated(wire, topic, 60); });
        std::map<std::int32_t, std::set<std::int32_t>> company;
        nodes.run(1, [&](Wire& wire) { return find_company(wire, topic, company); });
        REQUIRE(company.size() == 6);
        for (const auto& [node, others] : company) CHECK(others.size() == width);
    }
}

TEST_CASE("a partition moves to other nodes with all its records, and files go in time") {
    Nodes nodes(4);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    std::vector<std::int32_t> before;
    nodes.run(1, [&](Wire& wire) { return replicas_of(wire, "t", before); });
    REQUIRE(before.size() == 3);
    nodes.run(leader_of(nodes, 1, "t"),
              [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    std::int32_t newcomer = 1;
    while (std::ranges::find(before, newcomer) != before.end()) ++newcomer;
    const std::int32_t gone = before[0];
    std::vector<std::int32_t> wanted{newcomer, before[1], before[2]};
    nodes.run(2, [&](Wire& wire) { return reassign(wire, "t", wanted); });
    std::ranges::sort(wanted);
    CHECK_MESSAGE(await_replicas(nodes, newcomer, wanted), nodes.world.last_lines(30));
    const std::int32_t leader = leader_of(nodes, newcomer, "t");
    CHECK(leader != gone);
    std::vector<std::string> values;
    nodes.run(leader, [&](Wire& wire) { return read_values(wire, "t", values); });
    CHECK(values == std::vector<std::string>{"a", "b"});
    const auto has_files = [&] {
        return !nodes.host(gone).disk().image.files_under("data/topics/t").empty();
    };
    CHECK(has_files());
    CHECK(nodes.world.run_until([&] { return !has_files(); }, seconds(120)));
}

Task<void> delete_topic(Wire& wire, std::string name) {
    protocol::DeleteTopicsRequest request;
    request.topics.push_back({.name = std::move(name)});
    const auto reply = co_await call(wire, 6, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
}

TEST_CASE("what a partition left behind on a node goes with its topic, and comes back with it") {
    Nodes nodes(4);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    std::vector<std::int32_t> before;
    nodes.run(1, [&](Wire& wire) { return replicas_of(wire, "t", before); });
    nodes.run(leader_of(nodes, 1, "t"),
              [](Wire& wire) { return append_values(wire, "t", {"a", "b"}); });
    std::int32_t newcomer = 1;
    while (std::ranges::find(before, newcomer) != before.end()) ++newcomer;
    const std::int32_t gone = before[0];
    std::vector<std::int32_t> others{newcomer, before[1], before[2]};
    std::vector<std::int32_t> again = before;
    std::ranges::sort(again);
    std::ranges::sort(others);
    // Move the replica away, back before its files are deleted, and away again.
    for (const auto& wanted : {others, again, others}) {
        nodes.run(2, [&](Wire& wire) { return reassign(wire, "t", wanted); });
        REQUIRE_MESSAGE(await_replicas(nodes, 2, wanted), nodes.world.last_lines(30));
    }
    const auto has_files = [&] {
        return !nodes.host(gone).disk().image.files_under("data/topics/t").empty();
    };
    CHECK(has_files());
    nodes.run(2, [](Wire& wire) { return delete_topic(wire, "t"); });
    CHECK(nodes.world.run_until([&] { return !has_files(); }, seconds(10)));
}

TEST_CASE("a node that is drained gives its replicas away, and can then be forgotten") {
    Nodes nodes(4);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    std::vector<std::int32_t> replicas;
    nodes.run(1, [&](Wire& wire) { return replicas_of(wire, "t", replicas); });
    const std::int32_t drained = replicas[1];
    const std::int32_t other = drained % 4 + 1;
    nodes.run(other, [&](Wire& wire) {
        return set_setting(wire, std::to_string(drained), "node.draining", "true");
    });
    std::vector<std::int32_t> wanted{1, 2, 3, 4};
    std::erase(wanted, drained);
    CHECK_MESSAGE(await_replicas(nodes, other, wanted), nodes.world.last_lines(30));
    nodes.world.crash(nodes.host(drained));
    nodes.world.run_for(seconds(1));
    ErrorCode code = ErrorCode::kNone;
    nodes.run(other, [&](Wire& wire) -> Task<void> {
        return [](Wire& one, std::int32_t node, ErrorCode& out) -> Task<void> {
            protocol::UnregisterBrokerRequest request;
            request.broker_id = node;
            out = (co_await call(one, 0, std::move(request))).message.error_code;
        }(wire, drained, code);
    });
    CHECK(code == ErrorCode::kNone);
}

Task<void> count_replicas(Wire& wire, std::int32_t node, std::size_t& count) {
    const MetadataResponse answer = co_await ask_metadata(wire, "t");
    count = 0;
    for (const auto& partition : answer.topics.at(0).partitions) {
        count += static_cast<std::size_t>(std::ranges::count(partition.replica_nodes, node));
    }
}

Task<void> read_setting(Wire& wire, std::string node, std::string name, std::string& value) {
    protocol::DescribeConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = std::move(node);
    resource.configuration_keys = {std::move(name)};
    const auto reply = co_await call(wire, 4, std::move(request));
    value = reply.message.results.at(0).configs.at(0).value.value_or("");
}

TEST_CASE("a node that is filled takes replicas from the others until it has its share") {
    Nodes nodes(4);
    nodes.wait_for_all();
    // No replica is assigned to node 4 while it is draining.
    const auto set = [&](const std::string& name, const std::string& value) {
        nodes.run(1, [&](Wire& wire) { return set_setting(wire, "4", name, value); });
    };
    set("node.draining", "true");
    nodes.world.run_for(seconds(2));
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 8); });
    std::size_t count = 0;
    const auto count_on_4 = [&] {
        nodes.run(2, [&](Wire& wire) { return count_replicas(wire, 4, count); });
        return count;
    };
    REQUIRE(count_on_4() == 0);
    set("node.draining", "false");
    set("node.filling", "true");
    nodes.world.run_for(seconds(60));
    // Each node should get 6 of the 24 replicas, as far as its copysets allow.
    CHECK(count_on_4() >= 5);
    CHECK(count_on_4() <= 6);
    std::string value;
    nodes.run(4, [&](Wire& wire) { return read_setting(wire, "4", "node.filling", value); });
    CHECK(value == "false");
}

}  // namespace dlog::broker::testing
