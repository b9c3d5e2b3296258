/// Tests read quorums on complete nodes in the simulator, and produces the table of
/// docs/guides/cluster/read-and-write-quorums.md.
#include "snapshots/read_quorum.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/testing_files.h"
#include "broker/testing_nodes.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::snapshots {
namespace {

using namespace broker::testing;
using QuorumSettings = std::vector<std::pair<std::string, std::string>>;

/// In ascending order of precedence when several nodes are read.
enum class Seen : std::uint8_t { kRejected, kCurrent, kStale };

/// Fetches up to the high watermark that the node reports, which can take several requests.
Task<void> fetch_to_end(Wire& wire, RackAnswer& result) {
    for (std::int64_t end = 1; std::ssize(result.values) < end;) {
        const auto reply =
            co_await call(wire, 12, fetch_request("t", 0, std::ssize(result.values)));
        const auto& partition = reply.message.responses.at(0).partitions.at(0);
        result.error = partition.error_code;
        if (result.error != ErrorCode::kNone) co_return;
        std::ranges::copy(values_in(partition.records.view()), std::back_inserter(result.values));
        end = partition.high_watermark;
    }
}

/// Three nodes with the topic "t". The client reaches all nodes at all times.
struct QuorumCluster : Nodes {
    explicit QuorumCluster(const QuorumSettings& topic, std::uint64_t seed = 1) : Nodes(3, seed) {
        wait_for_all();
        run(1, [&](Wire& wire) { return create_replicated(wire, "t", 1, topic); });
        world.run_for(seconds(2));
        leader = leader_of(*this, 1, "t");
        follower = leader % 3 + 1;
        REQUIRE(write({leader}));
        world.run_for(seconds(1));
    }

    void isolate(std::int32_t node) {
        for (const std::int32_t other : all_but(node)) {
            world.network().set_blocked(host(node).number(), host(other).number(), true);
            world.network().set_blocked(host(other).number(), host(node).number(), true);
        }
    }
    static std::vector<std::int32_t> all_but(std::int32_t node) {
        std::vector<std::int32_t> others{1, 2, 3};
        std::erase(others, node);
        return others;
    }
    /// Returns true if one of the nodes acknowledges a new value with acks=all.
    bool write(const std::vector<std::int32_t>& nodes) {
        return std::ranges::any_of(nodes, [&](std::int32_t node) {
            const std::string value = std::to_string(++attempts);
            const Buffer batch = batch_of({value});
            ErrorCode error = ErrorCode::kNone;
            run(node, [&](Wire& wire) -> Task<void> {
                error = (co_await produce(wire, "t", 0, batch)).error_code;
            });
            if (error == ErrorCode::kNone) acknowledged.push_back(value);
            return error == ErrorCode::kNone;
        });
    }
    /// Fetches the whole partition from each node, be it a leader or a follower.
    Seen read(const std::vector<std::int32_t>& nodes) {
        Seen seen = Seen::kRejected;
        for (const std::int32_t node : nodes) {
            RackAnswer result;
            run(node, [&](Wire& wire) { return fetch_to_end(wire, result); });
            if (result.error != ErrorCode::kNone) continue;
            const bool has_all = std::ranges::all_of(acknowledged, [&](const std::string& value) {
                return std::ranges::count(result.values, value) > 0;
            });
            seen = std::max(seen, has_all ? Seen::kCurrent : Seen::kStale);
        }
        return seen;
    }

    std::int32_t leader = -1;
    std::int32_t follower = -1;
    int attempts = 0;
    std::vector<std::string> acknowledged;
};

/// Isolates one node for ten seconds, uses both sides, and heals the network.
std::string partition_row(const std::string& name, const QuorumSettings& settings, bool is_leader) {
    QuorumCluster cluster(settings);
    const std::int32_t isolated = is_leader ? cluster.leader : cluster.follower;
    const std::vector<std::int32_t> others = QuorumCluster::all_but(isolated);
    cluster.isolate(isolated);
    cluster.world.run_for(seconds(10));
    std::vector<std::string> cells{name, is_leader ? "leader" : "follower"};
    cells.emplace_back(cluster.write(others) ? "acknowledged" : "fails");
    cells.emplace_back(cluster.write({isolated}) ? "acknowledged" : "fails");
    cluster.world.run_for(seconds(1));
    constexpr const char* kSeen[] = {"fails", "current", "**stale**"};
    cells.emplace_back(kSeen[std::to_underlying(cluster.read(others))]);
    cells.emplace_back(kSeen[std::to_underlying(cluster.read({isolated}))]);
    cluster.world.network().open_all_links();
    cluster.world.run_for(seconds(30));
    CHECK(cluster.write({1, 2, 3}));
    cluster.world.run_for(seconds(1));
    const Seen healed = cluster.read({1, 2, 3});
    CHECK(healed != Seen::kRejected);
    cells.emplace_back(healed == Seen::kCurrent ? "no" : "**yes**");
    return "| " + joined(cells, " | ") + " |\n";
}

/// Reads all replicas right after each write, while the network changes at random.
std::map<Seen, int> count_reads(const QuorumSettings& settings, std::uint64_t seed) {
    QuorumCluster cluster(settings, seed);
    Random random(seed);
    const auto any_node = [&] { return static_cast<std::int32_t>(random.next() % 3 + 1); };
    std::map<Seen, int> counts;
    for (int step = 0; step < 40; ++step) {
        const std::uint64_t fault = random.next() % 8;
        if (fault <= 3) cluster.world.network().open_all_links();
        if (fault == 0) cluster.isolate(any_node());
        if (fault == 1 && step % 4 == 0) cluster.kill_and_restart(any_node());
        cluster.world.run_for(milliseconds(static_cast<std::int64_t>(random.next() % 600)));
        (void)cluster.write({1, 2, 3});
        for (int read = 0; read < 3; ++read) ++counts[cluster.read({any_node()})];
    }
    return counts;
}

TEST_CASE("the guide's table is what each setting does in a network partition") {
    const std::pair<std::string, QuorumSettings> kProfiles[] = {
        {"CP", {{"write.quorum", "3"}, {"read.quorum", "1"}}},
        {"AP",
         {{"write.quorum", "1"}, {"read.quorum", "1"}, {"unclean.leader.election.enable", "true"}}},
        {"majority", {{"read.quorum", "majority"}}},
        {"default", {}}};
    std::string rows;
    for (const auto& [name, settings] : kProfiles) {
        rows += partition_row(name, settings, false);
        rows += partition_row(name, settings, true);
    }
    std::ifstream file(source_path("docs/guides/cluster/read-and-write-quorums.md"));
    const std::string page{std::istreambuf_iterator<char>(file), {}};
    CHECK_MESSAGE(page.contains("--- |\n" + rows + '\n'), "the table must be:\n", rows);
}

TEST_CASE("reads miss acknowledged writes with R + W = N, and never with R + W > N") {
    int stale_reads = 0;
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        CAPTURE(seed);
        stale_reads += count_reads({{"read.quorum", "1"}}, seed)[Seen::kStale];
        for (const auto& [writes, reads] : {std::pair{"2", "2"}, {"3", "1"}}) {
            CAPTURE(std::string(reads));
            auto counts = count_reads({{"write.quorum", writes}, {"read.quorum", reads}}, seed);
            CHECK(counts[Seen::kStale] == 0);
            CHECK(counts[Seen::kCurrent] > 40);
        }
    }
    CHECK(stale_reads > 0);
}

TEST_CASE("with W = N and R = 1, the survivors serve reads and cuts after their leader has died") {
    QuorumCluster cluster(QuorumSettings{{"write.quorum", "3"}, {"read.quorum", "1"}});
    REQUIRE(cluster.write({cluster.leader}));
    cluster.world.run_for(milliseconds(100));
    cluster.world.crash(cluster.host(cluster.leader));
    cluster.world.run_for(seconds(2));
    for (const std::int32_t node : QuorumCluster::all_but(cluster.leader)) {
        CHECK(cluster.read({node}) == Seen::kCurrent);
        cluster.run(node, [&](Wire& wire) -> Task<void> {
            protocol::ListRangesRequest ranges;
            ranges.topics.emplace_back().name = "t";
            ranges.topics[0].partitions.emplace_back();
            ranges.wants_cuts = true;
            ranges.timeout_ms = 2000;
            const auto cuts =
                co_await call(wire, protocol::ListRangesRequest::kHighestVersion, ranges);
            CHECK(cuts.message.error_code == ErrorCode::kNone);
            CHECK(cuts.message.topics.at(0).partitions.at(0).end ==
                  std::ssize(cluster.acknowledged));
        });
    }
}

TEST_CASE("a leader with a lease serves no offsets, ranges or cuts without its read quorum") {
    QuorumCluster cluster(QuorumSettings{{"read.quorum", "3"}});
    const auto check_reads = [&](ErrorCode expected) {
        cluster.run(cluster.leader, [&](Wire& wire) -> Task<void> {
            protocol::ListOffsetsRequest offsets;
            offsets.replica_id = -1;
            offsets.topics.emplace_back().name = "t";
            offsets.topics[0].partitions.emplace_back().timestamp = -1;
            const auto listed = co_await call(wire, 6, offsets);
            CHECK(listed.message.topics.at(0).partitions.at(0).error_code == expected);
            protocol::ListRangesRequest ranges;
            ranges.topics.emplace_back().name = "t";
            ranges.topics[0].partitions.emplace_back();
            constexpr std::int16_t kVersion = protocol::ListRangesRequest::kHighestVersion;
            const auto range = co_await call(wire, kVersion, ranges);
            CHECK(range.message.topics.at(0).partitions.at(0).error_code == expected);
            ranges.wants_cuts = true;
            ranges.timeout_ms = 2000;
            const auto cuts = co_await call(wire, kVersion, ranges);
            CHECK(cuts.message.error_code == expected);
        });
        const Seen seen = expected == ErrorCode::kNone ? Seen::kCurrent : Seen::kRejected;
        CHECK(cluster.read({cluster.leader}) == seen);
    };
    check_reads(ErrorCode::kNone);
    cluster.isolate(cluster.follower);
    cluster.world.run_for(seconds(2));
    CHECK(cluster.write({cluster.leader}));
    check_reads(ErrorCode::kReplicaNotAvailable);
    cluster.world.network().open_all_links();
    cluster.world.run_for(seconds(5));
    check_reads(ErrorCode::kNone);
}

TEST_CASE("only voters confirm a read, and a leader vouches for no later term") {
    using consensus::raft::LogPosition;
    const auto at = [](int term, int end) { return LogPosition{LeaderEpoch(term), Offset(end)}; };
    const std::vector<NodeId> nodes{NodeId(1), NodeId(2), NodeId(3)};
    const consensus::Configuration three = consensus::make_configuration(nodes);
    const ReplicaEnd leader{NodeId(1), at(2, 10), true};
    const auto confirms = [&](const consensus::Configuration& voters, ReadQuorum quorum,
                              ReplicaEnd other) {
        return is_confirmed(voters, quorum, std::vector{leader, other}, at(2, 10));
    };
    CHECK(confirms(three, {2}, {NodeId(2), at(2, 15)}));
    CHECK_FALSE(confirms(three, {2}, {NodeId(2), at(3, 11)}));
    CHECK(confirms(three, {2}, {NodeId(2), at(3, 10)}));
    CHECK_FALSE(confirms(three, {2}, {NodeId(4), at(2, 10)}));
    CHECK_FALSE(confirms(three, {3}, {NodeId(2), at(2, 10)}));
    // The setting write.quorum=3 has not reached the Raft group yet.
    CHECK(confirms(three, {1, false}, {NodeId(2), at(3, 11)}));
    CHECK_FALSE(confirms(three, {1, true}, {NodeId(2), at(3, 11)}));
    const std::vector<NodeId> next{NodeId(1), NodeId(4), NodeId(5)};
    const auto joint = consensus::joint_configuration(three, next);
    CHECK_FALSE(confirms(joint, {2}, {NodeId(2), at(2, 10)}));
    CHECK_FALSE(confirms(joint, {2}, {NodeId(4), at(2, 10)}));
}

}  // namespace
}  // namespace dlog::snapshots
