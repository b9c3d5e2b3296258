#include "autopilot/planner/planner.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "autopilot/planner/fixed_topics.h"
#include "autopilot/planner/model.h"
#include "autopilot/planner/testing_cluster.h"

namespace dlog::planner {
namespace {

constexpr Round kLostRounds = 61;

std::size_t count_of(const std::vector<Decision>& decisions, Action action) {
    return static_cast<std::size_t>(std::ranges::count(decisions, action, &Decision::action));
}

std::size_t moves_in(const std::vector<Decision>& decisions) {
    return count_of(decisions, Action::kMoveLeader) + count_of(decisions, Action::kMoveReplica);
}

std::size_t replicas_on(const ModelCluster& cluster, std::int32_t node) {
    std::size_t count = 0;
    for (const Topic& topic : cluster.seen.topics) {
        for (const Partition& partition : topic.partitions) {
            count += static_cast<std::size_t>(
                std::ranges::count(partition.replicas, NodeId(node)) +
                std::ranges::count(partition.former_replicas, NodeId(node)));
        }
    }
    return count;
}

std::set<NodeId> leaders_of(const Topic& topic) {
    std::set<NodeId> leaders;
    for (const Partition& partition : topic.partitions) leaders.insert(partition.replicas.front());
    return leaders;
}

void set_rate(Topic& topic, double rate) {
    for (Partition& partition : topic.partitions)
        partition.produce_rate = partition.fetch_rate = rate;
}

TEST_CASE("50 nodes end within 1.2 times the mean under skewed, shifting load, and then rest") {
    for (std::uint64_t seed = 1; seed <= 2; ++seed) {
        CAPTURE(seed);
        ModelCluster cluster(50, seed == 1 ? 0 : 5, seed);
        Topic& topic = cluster.add_topic("t", 600, 3);
        for (int shift = 0; shift < 3; ++shift) {
            CAPTURE(shift);
            cluster.skew(topic, 20e6, 0.46);
            REQUIRE(cluster.imbalance() > 1.4);
            CHECK(moves_in(cluster.run(250)) < topic.partitions.size() / 3);
            CHECK(cluster.imbalance() < 1.2);
        }
        // Noise may still push a node over its limit, but no partition goes back and forth.
        std::map<std::string, int> moves;
        for (const Decision& decision : cluster.run(400)) CHECK(++moves[decision.subject] == 1);
        cluster.noise = 0;
        (void)cluster.run(2 * kWindowRounds);
        CHECK(cluster.run(kCooldownRounds).empty());
        CHECK(cluster.imbalance() < 1.2);
    }
}

TEST_CASE("no decision endangers a quorum while nodes fail at random, and all are repaired") {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        CAPTURE(seed);
        ModelCluster cluster(12, 4, seed);
        cluster.add_topic("five", 20, 5);
        Topic& topic = cluster.add_topic("three", 100, 3);
        for (int step = 0; step < 12; ++step) {
            cluster.skew(topic, 20e6, 0.6);
            (void)cluster.run(cluster.random.between(1, 50));
            const auto victim = static_cast<std::int32_t>(cluster.random.below(12));
            cluster.set_up(victim, false);
            (void)cluster.run(cluster.random.between(1, 2 * kLostRounds));
            cluster.set_up(victim, true);
        }
        cluster.set_up(0, false);
        (void)cluster.run(3 * kLostRounds);
        CHECK(replicas_on(cluster, 0) == 0);
        CHECK(!cluster.seen.nodes[0].is_controller);
    }
}

TEST_CASE("a node is replaced only once it is lost, in other racks and in few new copysets") {
    ModelCluster cluster(9, 3, 1);
    const Topic& topic = cluster.add_topic("t", 90, 3);
    cluster.set_up(4, false);
    CHECK(cluster.run(kLostRounds - 1).empty());
    CHECK(cluster.last.pause == "node 4 is down");
    const auto decisions = cluster.run(10);
    CHECK(count_of(decisions, Action::kReplaceReplica) == 30);
    CHECK(decisions.at(0).reason == "node 4 has been down for 600 s");
    std::set<std::set<NodeId>> copysets;
    for (const Partition& partition : topic.partitions) {
        std::set<std::int32_t> racks;
        for (const NodeId node : partition.replicas) racks.insert(node.value % 3);
        CHECK(racks.size() == 3);
        copysets.emplace(partition.replicas.begin(), partition.replicas.end());
    }
    CHECK(copysets.size() <= 12);
}

TEST_CASE("a move to a lost node is cancelled, and the repair goes to another") {
    ModelCluster cluster(5, 0, 1);
    Partition& partition = cluster.add_topic("t", 1, 3).partitions[0];
    partition.size_bytes = 10 * ModelCluster::kCopiedBytesPerRound;
    cluster.set_up(0, false);
    (void)cluster.run(kLostRounds);
    REQUIRE(partition.is_moving());
    const NodeId first_target = partition.replicas.back();
    cluster.set_up(first_target.value, false);
    CHECK(count_of(cluster.run(2 * kLostRounds), Action::kCancelMove) == 1);
    CHECK(replicas_on(cluster, 0) + replicas_on(cluster, first_target.value) == 0);
}

TEST_CASE("replicas that cannot be replaced are reported once, with the cause") {
    ModelCluster cluster(3, 0, 1);
    cluster.add_topic("single", 1, 1);
    cluster.add_topic("t", 6, 3);
    cluster.set_up(0, false);
    const auto decisions = cluster.run(2 * kLostRounds);
    REQUIRE(decisions.size() == 2);
    CHECK(decisions[0].reason.ends_with("no write quorum for 1 partition"));
    CHECK(decisions[1].reason.contains("6 replicas"));
    CHECK(cluster.last.decisions.size() == 2);
}

TEST_CASE("a flapping node is neither replaced nor given replicas, and balancing halts") {
    ModelCluster cluster(6, 0, 1);
    cluster.skew(cluster.add_topic("t", 60, 3), 20e6, 0.8);
    std::vector<Decision> decisions;
    for (int cycle = 0; cycle < 30; ++cycle) {
        cluster.set_up(2, cycle % 2 == 1);
        std::ranges::copy(cluster.run(5), std::back_inserter(decisions));
    }
    REQUIRE(decisions.size() == 1);
    CHECK(decisions[0].reason.starts_with("it has failed 3 times"));
    CHECK(cluster.last.pause == "node 2 is flapping");
    CHECK(moves_in(cluster.run(2 * kLostRounds)) > 0);
}

TEST_CASE("proposals change nothing, are reported once, and respect the limit of moves") {
    ModelCluster cluster(10, 0, 1);
    cluster.settings.mode = Mode::kPropose;
    cluster.settings.moves_max = 2;
    cluster.noise = 0;
    cluster.skew(cluster.add_topic("t", 100, 3), 20e6, 0.7);
    const auto proposals = cluster.run(100);
    CHECK(!proposals.empty());
    CHECK(proposals.size() == cluster.last.decisions.size());
    CHECK(count_of(proposals, Action::kMoveReplica) <= 2);
    CHECK(count_of(proposals, Action::kMoveLeader) <= 2);
    CHECK(!cluster.last.is_copying);
}

TEST_CASE("a burst, little traffic and a pinned topic move nothing") {
    ModelCluster cluster(6, 0, 1);
    Topic& topic = cluster.add_topic("orders", 60, 3);
    cluster.skew(topic, 100e3, 0.8);
    CHECK(cluster.run(100).empty());
    cluster.skew(topic, 100e6, 0.8);
    SUBCASE("a burst") {
        for (Partition& partition : topic.partitions)
            partition.produce_rate = partition.fetch_rate = 1e4;
        CHECK(cluster.run(50).empty());
        topic.partitions[0].fetch_rate = topic.partitions[6].fetch_rate = 100e6;
        CHECK(cluster.run(5).empty());
        topic.partitions[0].fetch_rate = topic.partitions[6].fetch_rate = 0;
    }
    SUBCASE("pinned") {
        cluster.settings.pinned = {"other", "ord*"};
    }
    CHECK(moves_in(cluster.run(100)) == 0);
}

TEST_CASE("partitions whose moves do not last are moved ever more rarely") {
    ModelCluster cluster(3, 0, 1);
    Topic& topic = cluster.add_topic("t", 2, 3);
    std::vector<std::size_t> moves;
    for (int day = 0; day < 40; ++day) {
        for (Partition& partition : topic.partitions) {
            partition.fetch_rate = 50e6;
            std::ranges::sort(partition.replicas);
        }
        moves.push_back(moves_in(cluster.run(kCooldownRounds)));
    }
    CHECK(moves.front() == 1);
    CHECK(std::ranges::count(moves.begin() + 20, moves.end(), 0) >= 15);
}

TEST_CASE("a busy topic whose leaders share one core of each node is spread, and then rests") {
    constexpr std::size_t kCores = 4;
    for (const std::size_t factor : {1U, 3U}) {
        CAPTURE(factor);
        ModelCluster cluster(kCores, 0, factor);
        for (Node& node : cluster.seen.nodes) node.cores.resize(kCores);
        Topic& topic = cluster.add_topic("t", 64, factor);
        const auto most_leaders_on_a_core = [&] {
            std::map<std::pair<NodeId, std::size_t>, int> counts;
            int most = 0;
            for (std::size_t i = 0; i < topic.partitions.size(); ++i)
                most = std::max(most, ++counts[{topic.partitions[i].replicas[0], i % kCores}]);
            return most;
        };
        REQUIRE(most_leaders_on_a_core() == 16);
        set_rate(topic, 2e6);
        CHECK(cluster.run(2 * kWindowRounds).empty());
        for (Node& node : cluster.seen.nodes) node.cores[0].busy = 0.7;
        set_rate(topic, 1e3);
        CHECK(cluster.run(2 * kWindowRounds).empty());
        set_rate(topic, 2e6);
        CHECK(cluster.run(kWindowRounds - 1).empty());
        std::map<std::string, int> moves;
        for (const Decision& decision : cluster.run(4 * kCooldownRounds))
            CHECK(++moves[decision.subject] <= 2);
        CHECK(most_leaders_on_a_core() <= 7);
        CHECK(cluster.imbalance() < 1.2);
        CHECK(cluster.run(2 * kCooldownRounds).empty());
    }
}

TEST_CASE("an idle topic's leaders are gathered without a copy, and spread when traffic returns") {
    ModelCluster cluster(6, 0, 1);
    Topic& topic = cluster.add_topic("t", kGatheredPartitionsMin, 3);
    for (int cycle = 0; cycle < 2; ++cycle) {
        CAPTURE(cycle);
        set_rate(topic, 0);
        CHECK(count_of(cluster.run(3 * kCooldownRounds), Action::kMoveReplica) == 0);
        CHECK(leaders_of(topic).size() <= 3);
        // Between the two thresholds, nothing moves in either direction.
        set_rate(topic, 1e3);
        CHECK(cluster.run(2 * kCooldownRounds).empty());
        set_rate(topic, 2e6);
        (void)cluster.run(kWindowRounds);
        CHECK(leaders_of(topic).size() == 6);
        CHECK(cluster.imbalance() < 1.2);
        set_rate(topic, 1e3);
        (void)cluster.run(kWindowRounds);
        CHECK(cluster.run(2 * kCooldownRounds).empty());
    }
}

TEST_CASE("idle topics gather on different nodes, rest there, and can spread at once") {
    ModelCluster cluster(3, 0, 1);
    for (int i = 0; i < 12; ++i) cluster.add_topic("t" + std::to_string(i), 64, 3);
    CHECK(cluster.run(kCooldownRounds - 1).empty());
    CHECK(cluster.run(1).size() == cluster.settings.moves_max);
    (void)cluster.run(kWindowRounds);
    std::set<NodeId> used;
    for (const Topic& topic : cluster.seen.topics) {
        CHECK(leaders_of(topic).size() == 1);
        used.merge(leaders_of(topic));
    }
    CHECK(used.size() > 1);
    CHECK(cluster.run(kWindowRounds).empty());
    set_rate(cluster.seen.topics[0], 2e6);
    (void)cluster.run(kWindowRounds);
    CHECK(cluster.imbalance() < 1.2);
}

TEST_CASE("small, internal, pinned and periodically busy topics are not gathered") {
    ModelCluster cluster(3, 0, 1);
    cluster.settings.pinned = {"pinned"};
    cluster.add_topic("small", kGatheredPartitionsMin - 1, 3);
    cluster.add_topic("__consumer_offsets", 64, 3);
    cluster.add_topic("pinned", 64, 3);
    Topic& periodic = cluster.add_topic("periodic", 64, 3);
    for (int cycle = 0; cycle < 3; ++cycle) {
        set_rate(periodic, 0);
        CHECK(cluster.run(kCooldownRounds - 1).empty());
        set_rate(periodic, 1e3);
        CHECK(cluster.run(1).empty());
    }
}

TEST_CASE("a full disk gives replicas away until it is within ten points of the mean") {
    ModelCluster cluster(6, 0, 1);
    for (Partition& partition : cluster.add_topic("large", 72, 3, 4).partitions)
        partition.size_bytes = ModelCluster::kDiskBytes / 60;
    cluster.add_topic("small", 60, 3);
    const auto decisions = cluster.run(1500);
    CHECK(decisions.at(0).reason.contains("91 % full"));
    for (const NodeSummary& node : cluster.last.nodes) CHECK(node.disk < 0.72);
    CHECK(cluster.run(kCooldownRounds).empty());
}

TEST_CASE("a rack that returns gets its replicas back, and an empty node is filled") {
    ModelCluster cluster(6, 3, 1);
    cluster.add_topic("t", 30, 3);
    for (const std::int32_t node : {0, 3}) cluster.set_up(node, false);
    CHECK(count_of(cluster.run(2 * kLostRounds), Action::kReplaceReplica) == 30);
    for (const std::int32_t node : {0, 3}) cluster.set_up(node, true);
    (void)cluster.run(2 * kCooldownRounds);
    CHECK(replicas_on(cluster, 0) + replicas_on(cluster, 3) == 30);

    cluster.seen.nodes.push_back({.id = NodeId(6), .rack = "r0"});
    const auto decisions = cluster.run(2 * kWindowRounds);
    REQUIRE(decisions.size() == 1);
    CHECK(decisions[0].action == Action::kFillNode);
}

TEST_CASE("a partition above the threshold splits, unless its traffic is one key") {
    ModelCluster cluster(1, 0, 1);
    Topic& topic = cluster.add_topic("t", 3, 1);
    topic.ranges = {.open = {2, 0, 1}, .split_rate = 1e6, .open_max = 4};
    topic.partitions[0].produce_rate = 2e6;
    topic.partitions[1].produce_rate = 9e6;
    topic.partitions[0].hot_key = HotKey{0.1};
    topic.partitions[1].hot_key = HotKey{0.95, Offset(77)};
    CHECK(cluster.run(kWindowRounds).empty());
    const auto decisions = cluster.run(1);
    REQUIRE(decisions.size() == 2);
    CHECK(decisions[0].reason.ends_with("the record at offset 77"));
    CHECK((decisions[1].action == Action::kSplit && decisions[1].partition == 0));
    topic.ranges.open_max = 3;
    CHECK(cluster.run(kWindowRounds).empty());
}

TEST_CASE("a split needs a sample of the keys, and more than one burst") {
    ModelCluster cluster(1, 0, 1);
    Topic& topic = cluster.add_topic("t", 1, 1);
    topic.ranges = {.open = {0}, .split_rate = 1e6, .open_max = 4};
    Partition& partition = topic.partitions[0];
    partition.produce_rate = 2e6;
    CHECK(cluster.run(2 * kWindowRounds).empty());
    partition.hot_key = HotKey{0.1};
    partition.produce_rate = 0;
    CHECK(cluster.run(kWindowRounds).empty());
    partition.produce_rate = 100e6;
    CHECK(cluster.run(5).empty());
    CHECK(cluster.run(1).at(0).action == Action::kSplit);
}

TEST_CASE("the coldest neighbours merge once their sum is below the threshold") {
    ModelCluster cluster(1, 0, 1);
    cluster.noise = 0;
    Topic& topic = cluster.add_topic("t", 3, 1);
    topic.ranges = {.open = {2, 0, 1}, .split_rate = 1e6, .merge_rate = 0.25e6, .open_max = 4};
    for (Partition& partition : topic.partitions) partition.produce_rate = 0.2e6;
    CHECK(cluster.run(2 * kWindowRounds).empty());
    topic.partitions[2].produce_rate = 0;
    const Decision merge = cluster.run(kWindowRounds).at(0);
    CHECK((merge.action == Action::kMerge && merge.partition == 2 && merge.merged_partition == 0));
    topic.ranges.open_min = 3;
    CHECK(cluster.run(kWindowRounds).empty());
}

TEST_CASE("a client that saturates a shared core is limited, until it slows down") {
    ModelCluster cluster(1, 0, 1);
    CoreLoad& core = cluster.seen.nodes[0].cores.emplace_back(
        CoreLoad{.busy = 0.99, .clients = {{"user loader", 0.8, 9000}}});
    CHECK(cluster.run(10).empty());
    core.clients.push_back({"user shop", 0.01, 50});
    CHECK(cluster.run(2).empty());
    CHECK(cluster.run(1).at(0).change == "limit it to 56 % of the core");
    core.busy = 0.7;
    core.clients[0].share = 0.56;
    CHECK(cluster.run(50).empty());
    CHECK(cluster.last.limits.at(0).client == "user loader");
    SUBCASE("it slows down") {
        core.clients[0].share = 0.1;
    }
    SUBCASE("the mode changes") {
        cluster.settings.mode = Mode::kPropose;
    }
    CHECK(count_of(cluster.run(3), Action::kLiftLimit) == 1);
    CHECK(cluster.last.limits.empty());
}

TEST_CASE("a client is not limited for a core that others, or the node itself, saturate") {
    ModelCluster cluster(1, 0, 1);
    cluster.seen.nodes[0].cores = {
        {.busy = 1, .clients = {{"user a", 0.45, 900}, {"user b", 0.4, 900}}},
        {.busy = 1, .clients = {{"user a", 0.2, 900}, {"user b", 0.01, 900}}},
        {.busy = 1, .clients = {{"", 0.9, 900}, {"user b", 0.01, 900}}}};
    CHECK(cluster.run(10).empty());
}

}  // namespace
}  // namespace dlog::planner
