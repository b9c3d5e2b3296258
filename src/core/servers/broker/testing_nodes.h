/// Test fixture: a cluster of complete nodes on the simulator, and common client requests.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "node/broker_config.h"
#include "port/clock.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/metadata.h"

namespace dlog::broker::testing {

using protocol::MetadataRequest;
using protocol::MetadataResponse;

inline std::string host_name(std::int32_t node) {
    return "n" + std::to_string(node);
}

/// Hosts n1, n2, … are nodes 1, 2, … of one cluster, on two cores each.
struct Nodes {
    explicit Nodes(std::int32_t count, std::uint64_t seed = 1, metadata::ConfigMap more = {},
                   node::ProofConfig proof_config = {})
        : world(seed),
          client(world.add_host("client")),
          settings(std::move(more)),
          proofs(std::move(proof_config)) {
        std::vector<std::int32_t> all;
        for (std::int32_t node = 1; node <= count; ++node) all.push_back(node);
        for (const std::int32_t node : all) add(node, all);
    }

    /// Adds a node that is configured with the nodes `known`. If there are none, it runs
    /// standalone.
    void add(std::int32_t node, const std::vector<std::int32_t>& known) {
        hosts.push_back(&world.add_host(host_name(node), 2));
        configure(node, known);
        hosts.back()->boot([this, node](sim::Host& booted) {
            return std::make_unique<NodeProgram>(booted, configs.at(node));
        });
    }

    /// Takes effect at the node's next start.
    void configure(std::int32_t node, const std::vector<std::int32_t>& known) {
        const int replicas = std::clamp(static_cast<int>(known.size()), 1, 3);
        node::NodeConfig config;
        config.node_id = NodeId(node);
        config.listeners = {{.listen = {"0.0.0.0", 9092}, .advertised = {host_name(node), 9092}}};
        config.data_dir = "data";
        for (const std::int32_t other : known) {
            config.cluster_nodes[NodeId(other)] = {host_name(other), 9190};
        }
        config.rack = "r" + std::to_string(node);
        config.default_replication_factor = replicas;
        config.offsets_topic_replication_factor = static_cast<std::int16_t>(replicas);
        config.offsets_topic_partitions = 3;
        config.transactions_topic_replication_factor = static_cast<std::int16_t>(replicas);
        config.transactions_topic_partitions = 3;
        config.settings = settings;
        config.proofs = proofs;
        REQUIRE(node::apply_settings(config).has_value());
        configs.insert_or_assign(node, std::move(config));
    }

    sim::Host& host(std::int32_t node) { return *hosts[static_cast<std::size_t>(node - 1)]; }
    NodeProgram& program(std::int32_t node) {
        return static_cast<NodeProgram&>(*host(node).program());
    }
    [[nodiscard]] bool are_all_ready() {
        return std::ranges::all_of(hosts, [](sim::Host* host) {
            const auto* program = static_cast<NodeProgram*>(host->program());
            return program != nullptr && program->has_started;
        });
    }
    void wait_for_all() {
        const bool is_ready = world.run_until([&] { return are_all_ready(); }, seconds(30));
        REQUIRE_MESSAGE(is_ready, world.last_lines(40));
    }
    void kill_and_restart(std::int32_t node) {
        world.crash(host(node));
        world.run_for(seconds(1));
        world.restart(host(node));
        wait_for_all();
    }

    static Task<void> run_script(port::Ports& ports, std::string host, Script script,
                                 bool& is_done) {
        Wire wire{.ports = ports};
        const bool is_connected = co_await connect(wire, std::move(host));
        CHECK(is_connected);
        if (is_connected) co_await script(wire);
        is_done = true;
    }
    /// Runs `script` on a connection to `node`.
    void run(std::int32_t node, Script script) {
        bool is_done = false;
        client.ports().spawn.spawn(
            run_script(client.ports(), host_name(node), std::move(script), is_done));
        const bool finished = world.run_until([&] { return is_done; }, seconds(60));
        REQUIRE_MESSAGE(finished, world.last_lines(40));
    }

    sim::World world;
    sim::Host& client;
    metadata::ConfigMap settings;
    node::ProofConfig proofs;
    std::vector<sim::Host*> hosts;
    std::map<std::int32_t, node::NodeConfig> configs;
};

inline MetadataRequest about(const std::string& topic) {
    MetadataRequest request;
    request.topics.emplace().push_back({.name = topic});
    request.allow_auto_topic_creation = false;
    return request;
}

inline Task<MetadataResponse> ask_metadata(Wire& wire, std::string topic) {
    auto reply = co_await call(wire, 12, about(topic));
    co_return reply.message;
}

inline Task<void> create_replicated(Wire& wire, std::string name, std::int32_t partitions,
                                    std::vector<std::pair<std::string, std::string>> configs = {}) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back(
        {.name = name, .num_partitions = partitions, .replication_factor = -1});
    auto& wanted = request.topics.back().configs;
    for (auto& [key, value] : configs) wanted.push_back({.name = key, .value = value});
    const auto reply = co_await call(wire, 7, std::move(request));
    CHECK_MESSAGE(reply.message.topics.at(0).error_code == ErrorCode::kNone,
                  reply.message.topics.at(0).error_message.value_or(""));
}

/// Creates the verified topic "t".
inline Task<void> create_verified(Wire& wire) {
    return create_replicated(wire, "t", 1, {{"verification", "true"}});
}

inline Task<void> find_leader(Wire& wire, std::string topic, std::int32_t& leader) {
    const MetadataResponse answer = co_await ask_metadata(wire, std::move(topic));
    CHECK(answer.topics.at(0).error_code == ErrorCode::kNone);
    leader = answer.topics.at(0).partitions.at(0).leader_id;
}

/// Returns the leader of partition 0, as reported by `node`.
inline std::int32_t leader_of(Nodes& nodes, std::int32_t node, const std::string& topic) {
    std::int32_t leader = -1;
    nodes.run(node, [&](Wire& wire) { return find_leader(wire, topic, leader); });
    return leader;
}

/// Waits for a leader other than `before`. Failure detection takes some time.
inline std::int32_t next_leader_of(Nodes& nodes, std::int32_t node, const std::string& topic,
                                   std::int32_t before) {
    for (int tries = 0; tries < 1000; ++tries) {
        const std::int32_t leader = leader_of(nodes, node, topic);
        if (leader != before) return leader;
        nodes.world.run_for(milliseconds(10));
    }
    return -1;
}

/// Runs `script` on the leader of "t", as reported by `asked`, until it returns true. Retries are
/// needed because a restarted node may regain leadership at any time.
inline void at_leader(Nodes& nodes, std::int32_t asked, std::function<Task<bool>(Wire&)> script) {
    for (int tries = 0; tries < 200; ++tries) {
        bool is_done = false;
        const std::int32_t leader = leader_of(nodes, asked, "t");
        if (leader > 0) {
            // `run` keeps the closure alive.
            // NOLINTNEXTLINE(cppcoreguidelines-avoid-capturing-lambda-coroutines)
            nodes.run(leader, [&](Wire& wire) -> Task<void> { is_done = co_await script(wire); });
        }
        if (is_done) return;
        nodes.world.run_for(milliseconds(50));
    }
    FAIL("nobody leads");
}

inline Task<void> append_values(Wire& wire, std::string topic, std::vector<std::string> values,
                                ErrorCode expected = ErrorCode::kNone) {
    const auto answer = co_await produce(wire, topic, 0, batch_of(values));
    CHECK(answer.error_code == expected);
}

inline Task<void> read_values(Wire& wire, std::string topic, std::vector<std::string>& values) {
    auto reply = co_await call(wire, 12, fetch_request(topic, 0, 0));
    const auto& partition = reply.message.responses.at(0).partitions.at(0);
    CHECK(partition.error_code == ErrorCode::kNone);
    values = values_in(partition.records.view());
}

struct RackAnswer {
    ErrorCode error = ErrorCode::kNone;
    std::vector<std::string> values = {};
    std::int32_t preferred = 0;
};

/// Fetches as a consumer that specifies its rack.
inline Task<void> fetch_from_rack(Wire& wire, std::string rack, RackAnswer& answer) {
    auto request = fetch_request("t", 0, 0);
    request.rack_id = std::move(rack);
    auto reply = co_await call(wire, 12, std::move(request));
    const auto& partition = reply.message.responses.at(0).partitions.at(0);
    answer = {.error = partition.error_code, .preferred = partition.preferred_read_replica};
    if (answer.error == ErrorCode::kNone) answer.values = values_in(partition.records.view());
}

inline Task<void> reassign(Wire& wire, std::string topic, std::vector<std::int32_t> replicas) {
    protocol::AlterPartitionReassignmentsRequest request;
    auto& asked = request.topics.emplace_back();
    asked.name = topic;
    asked.partitions.push_back({.partition_index = 0, .replicas = replicas});
    const auto reply = co_await call(wire, 0, std::move(request));
    CHECK(reply.message.responses.at(0).partitions.at(0).error_code == ErrorCode::kNone);
}

inline Task<void> replicas_of(Wire& wire, std::string topic, std::vector<std::int32_t>& replicas) {
    const MetadataResponse answer = co_await ask_metadata(wire, topic);
    replicas = answer.topics.at(0).partitions.at(0).replica_nodes;
}

/// Polls `node` until the partition's replicas are `wanted`. Returns false on timeout.
inline bool await_replicas(Nodes& nodes, std::int32_t node, std::vector<std::int32_t> wanted) {
    std::vector<std::int32_t> replicas;
    for (int tries = 0; tries < 300 && replicas != wanted; ++tries) {
        nodes.world.run_for(milliseconds(50));
        nodes.run(node, [&](Wire& wire) { return replicas_of(wire, "t", replicas); });
        std::ranges::sort(replicas);
    }
    return replicas == wanted;
}

}  // namespace dlog::broker::testing
