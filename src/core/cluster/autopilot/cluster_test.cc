/// The autopilot on whole simulated nodes, under load. DLOG_AUTOPILOT_NODES sets the size of the
/// cluster that is balanced.
#include <doctest/doctest.h>

#include <cmath>
#include <map>
#include <set>

#include "autopilot/status.h"
#include "base/random.h"
#include "base/testing_environment.h"
#include "broker/testing_nodes.h"
#include "node/core.h"
#include "replicas/cluster.h"

namespace dlog::broker::testing {
namespace {

constexpr Duration kPilotInterval = milliseconds(200);

/// A cluster with the topic "t", and a producer for each of its partitions.
class PilotedCluster {
  public:
    PilotedCluster(std::int32_t node_count, std::int32_t partition_count, std::uint64_t seed,
                   metadata::ConfigMap settings)
        : nodes(node_count, seed, with_defaults(std::move(settings))),
          batch_bytes(static_cast<std::size_t>(partition_count), 100),
          acknowledged_(batch_bytes.size()),
          written_at_(batch_bytes.size()) {
        nodes.wait_for_all();
        nodes.run(1, [&](Wire& wire) { return create_replicated(wire, "t", partition_count); });
        for (std::size_t i = 0; i < batch_bytes.size(); ++i)
            nodes.client.ports().spawn.spawn(keep_producing(i));
    }

    /// Returns the first core of a node that is up.
    node::Core& observer() {
        std::int32_t node = 1;
        while (!nodes.host(node).is_up() || !nodes.program(node).has_started) ++node;
        return *nodes.program(node).node->cores().front();
    }
    const std::vector<metadata::PartitionState>& partitions() {
        return observer().view->find("t")->topic->partitions;
    }
    std::int32_t leader(std::size_t number) {
        const node::TopicView* const topic = observer().view->find("t");
        const replicas::Lead* const lead =
            topic == nullptr
                ? nullptr
                : observer().shared.cluster->leaders().find(
                      {topic->topic->id, PartitionId(static_cast<std::int32_t>(number))});
        return lead == nullptr ? -1 : lead->leader.value;
    }
    bool is_free_of(std::int32_t node) {
        return std::ranges::none_of(partitions(),
                                    [&](const auto& one) { return one.is_held_by(NodeId(node)); });
    }
    std::int64_t revisions() {
        std::int64_t sum = 0;
        for (const auto& partition : partitions()) sum += partition.revision;
        return sum;
    }

    /// Returns the traffic of the busiest node, relative to the mean.
    double imbalance() {
        std::map<std::int32_t, double> traffic;
        double sum = 0;
        for (std::size_t i = 0; i < batch_bytes.size(); ++i) {
            const auto bytes = static_cast<double>(batch_bytes[i]);
            for (const NodeId node : partitions()[i].replicas) traffic[node.value] += bytes;
            traffic[leader(i)] += 2 * bytes;
            sum += 5 * bytes;
        }
        const auto busiest =
            std::ranges::max_element(traffic, {}, [](auto one) { return one.second; });
        return busiest->second * static_cast<double>(nodes.hosts.size()) / sum;
    }

    /// Checks the condition once per round.
    bool run_until(const std::function<bool()>& is_done, Duration limit) {
        for (const Instant end = nodes.world.now() + limit; !is_done() && nodes.world.now() < end;)
            nodes.world.run_for(kPilotInterval);
        return is_done();
    }
    bool accepts_writes() {
        const Instant since = nodes.world.now() + milliseconds(100);
        return run_until([&] { return std::ranges::min(written_at_) > since; }, seconds(5));
    }

    std::string status() {
        std::string json;
        observer().ports.spawn.spawn(describe_into(&observer(), &json));
        REQUIRE(nodes.world.run_until([&] { return !json.empty(); }, seconds(10)));
        return json;
    }

    void check_nothing_is_lost() {
        is_over_ = true;
        nodes.world.run_for(seconds(2));
        for (std::size_t i = 0; i < batch_bytes.size(); ++i)
            nodes.run(leader(i), [&](Wire& wire) { return check_partition(wire, i); });
    }

    Nodes nodes;
    /// Each producer sends one batch of this size per round.
    std::vector<std::size_t> batch_bytes;

  private:
    static metadata::ConfigMap with_defaults(metadata::ConfigMap settings) {
        settings.insert({{"autopilot.mode", "act"},
                         {"autopilot.interval.ms", std::to_string(kPilotInterval.ms())},
                         {"autopilot.node.lost.ms", "4000"}});
        return settings;
    }

    static Task<void> describe_into(node::Core* core, std::string* json) {
        const auto entries = co_await autopilot::describe(core, {.is_owner = true}, 500);
        *json = entries ? planner::status_json(*entries) : entries.error().message;
    }

    Task<void> keep_producing(std::size_t number) {
        port::Ports& ports = nodes.client.ports();
        Wire wire{.ports = ports};
        std::int32_t connected = -1;
        Instant next = ports.clock.now() + milliseconds(static_cast<std::int64_t>(number % 200));
        for (int sequence = 0; !is_over_; ++sequence) {
            next = std::max(next + kPilotInterval, ports.clock.now());
            co_await port::SleepUntil(ports.clock, next);
            const std::int32_t node = leader(number);
            if (node < 0 || (node != connected && !co_await connect(wire, host_name(node))))
                continue;
            connected = -1;
            std::string value = std::to_string(sequence);
            value.resize(batch_bytes[number], ' ');
            const Buffer batch = batch_of({value}, {}, ports.clock.wall_now().ms);
            protocol::Writer writer;
            REQUIRE(protocol::encode_request_frame(
                writer, 9, 1, "test",
                produce_request("t", static_cast<std::int32_t>(number), batch)));
            if (!co_await send_bytes(wire, writer.take())) continue;
            const auto reply = co_await receive<protocol::ProduceResponse>(wire, 9, 1);
            if (!reply) continue;
            connected = node;
            const auto& result = reply->message.responses.at(0).partition_responses.at(0);
            if (result.error_code != ErrorCode::kNone) continue;
            acknowledged_[number].emplace_back(result.base_offset, sequence);
            written_at_[number] = ports.clock.now();
        }
    }

    Task<void> check_partition(Wire& wire, std::size_t number) {
        std::vector<int> stored;
        REQUIRE(!acknowledged_[number].empty());
        while (std::ssize(stored) <= acknowledged_[number].back().first) {
            const auto reply = co_await call(
                wire, 12,
                fetch_request("t", static_cast<std::int32_t>(number), std::ssize(stored)));
            const auto values =
                values_in(reply.message.responses.at(0).partitions.at(0).records.view());
            REQUIRE(!values.empty());
            for (const std::string& value : values) stored.push_back(std::stoi(value));
        }
        CHECK(std::ranges::all_of(acknowledged_[number], [&](auto one) {
            return stored.at(static_cast<std::size_t>(one.first)) == one.second;
        }));
    }

    std::vector<std::vector<std::pair<std::int64_t, int>>> acknowledged_;
    std::vector<Instant> written_at_;
    bool is_over_ = false;
};

TEST_CASE("the busiest node ends within 1.2 times the mean under skewed, shifting load") {
    const auto count =
        static_cast<std::int32_t>(number_from_environment("DLOG_AUTOPILOT_NODES", 6));
    PilotedCluster cluster(count, 6 * count, 1, {{"autopilot.balance.min.bytes.per.second", "0"}});
    for (std::int32_t shift = 0; shift < 2; ++shift) {
        CAPTURE(shift);
        // The partitions that a sixth of the nodes lead get five times the load.
        for (std::size_t i = 0; i < cluster.batch_bytes.size(); ++i)
            cluster.batch_bytes[i] =
                cluster.partitions()[i].preferred_leader().value % 6 == shift ? 5000 : 1000;
        cluster.nodes.world.run_for(seconds(1));
        REQUIRE(cluster.imbalance() > 1.5);
        cluster.nodes.world.run_for(seconds(shift == 0 ? 20 : 45));
        CHECK_MESSAGE(cluster.imbalance() < 1.2, cluster.status());
    }
    const std::int64_t revisions = cluster.revisions();
    // A balanced cluster makes no moves. But measurement noise can push a node above the limit of
    // 1.1 if it is near it. A replica move, which takes two revisions, is then correct.
    const std::int64_t allowed = cluster.imbalance() < 1.08 ? 0 : 2 * std::max(1, count / 25);
    cluster.nodes.world.run_for(seconds(15));
    CHECK_MESSAGE(cluster.revisions() - revisions <= allowed, cluster.status());
    CHECK(cluster.imbalance() < 1.2);
    CHECK(cluster.status().contains("times the mean"));
    cluster.check_nothing_is_lost();
}

TEST_CASE("a cluster survives the loss of half of its nodes, one after the other") {
    for (std::uint64_t seed = 1; seed <= 2; ++seed) {
        CAPTURE(seed);
        PilotedCluster cluster(6, 8, seed, {{"autopilot.move.bytes.per.second", "1000"}});
        Random random(seed);
        cluster.nodes.world.run_for(seconds(2));
        // Three of the five controllers are lost, so one of them must have been replaced.
        for (std::int32_t lost = 1; lost <= 3; ++lost) {
            cluster.nodes.world.kill(cluster.nodes.host(lost));
            if (lost == 1) {
                REQUIRE(cluster.run_until([&] { return cluster.revisions() > 0; }, seconds(10)));
                // A further node restarts while the replicas move.
                cluster.nodes.world.run_for(milliseconds(random.between(0, 1000)));
                sim::Host& victim =
                    cluster.nodes.host(static_cast<std::int32_t>(random.between(2, 6)));
                cluster.nodes.world.kill(victim);
                cluster.nodes.world.run_for(milliseconds(500));
                cluster.nodes.world.restart(victim);
            }
            REQUIRE_MESSAGE(
                cluster.run_until([&] { return cluster.is_free_of(lost); }, seconds(120)),
                cluster.status());
            CHECK(cluster.accepts_writes());
            cluster.nodes.world.run_for(seconds(6));
        }
        const std::string status = cluster.status();
        CHECK_MESSAGE(status.contains("replace-controller"), status);
        CHECK(status.contains("node 3 has been down for"));
        cluster.check_nothing_is_lost();
    }
}

TEST_CASE("a repair copies at the configured rate") {
    PilotedCluster cluster(4, 1, 1, {{"autopilot.move.bytes.per.second", "300000"}});
    cluster.batch_bytes[0] = 200'000;
    cluster.nodes.world.run_for(seconds(6));
    cluster.batch_bytes[0] = 100;
    const std::int32_t lost = cluster.partitions()[0].replicas.back().value;
    cluster.nodes.world.kill(cluster.nodes.host(lost));
    REQUIRE(cluster.run_until([&] { return cluster.revisions() > 0; }, seconds(10)));
    // The partition has about 6 MB.
    CHECK(!cluster.run_until([&] { return cluster.is_free_of(lost); }, seconds(10)));
    CHECK(cluster.run_until([&] { return cluster.is_free_of(lost); }, seconds(20)));
}

TEST_CASE("by default a repair is only proposed, once, and when off nothing is recorded") {
    for (const std::string mode : {"propose", "off"}) {
        PilotedCluster cluster(4, 1, 1, {{"autopilot.mode", mode}});
        cluster.nodes.world.kill(cluster.nodes.host(cluster.partitions()[0].replicas.back().value));
        cluster.nodes.world.run_for(seconds(12));
        CHECK(cluster.revisions() == 0);
        const std::string status = cluster.status();
        const std::string decisions = status.substr(status.find("\"decisions\""));
        CAPTURE(status);
        CHECK(decisions.contains("\"state\":\"proposed\"") == (mode == "propose"));
        CHECK(decisions.find("\"t partition 0") == decisions.rfind("\"t partition 0"));
        CHECK((cluster.observer().view->find("__autopilot") == nullptr) == (mode == "off"));
    }
}

}  // namespace
}  // namespace dlog::broker::testing
