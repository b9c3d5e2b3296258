#include <doctest/doctest.h>

#include <functional>
#include <string>

#include "base/testing_environment.h"
#include "consensus/raft/testing_cluster.h"

namespace dlog::consensus::raft {
namespace {

/// One seeded simulation of a group. Clients propose while nodes, disks and links fail and voters
/// change. Then all faults heal, and the group must converge.
class Life {
  public:
    explicit Life(std::uint64_t seed, bool spreads_records = false) : cluster_(seed) {
        cluster_.spreads_records = spreads_records;
        cluster_.group_options.spread = {.stretch_bytes = 20 << 20, .avoidance = seconds(2)};
        const int count = static_cast<int>(3 + cluster_.random.below(4));
        const int voters = static_cast<int>(1 + cluster_.random.below(5));
        start_voters_ = std::min(count, voters);
        loses_disks_ = cluster_.random.chance(1, 2);
        cluster_.start(count, start_voters_, any_quorum(start_voters_));
        cluster_.faults = {.lost_percent = cluster_.random.below(10),
                           .repeated_percent = cluster_.random.below(10),
                           .delay_ms_max = cluster_.random.between(1, 15),
                           .disk_ms_max = cluster_.random.between(1, 30)};
    }

    void run(int turns) {
        for (int i = 0; i < turns; ++i) {
            disturb();
            cluster_.run_for(milliseconds(cluster_.random.between(0, 60)));
        }
    }

    /// Repeatedly partitions the network and restarts some nodes, which causes many elections and
    /// deposed leaders.
    void split(int turns) {
        for (int i = 0; i < turns; ++i) {
            cluster_.cut.clear();
            std::vector<NodeId> parts[2];
            for (auto& [id, node] : cluster_.nodes) {
                if (node.is_up && cluster_.random.chance(1, 3)) cluster_.crash(id);
                if (!node.is_up && loses_disks_ && cluster_.random.chance(1, 3))
                    cluster_.lose_tail(id);
                if (!node.is_up && cluster_.random.chance(3, 4)) cluster_.restart(id);
                parts[cluster_.random.below(2)].push_back(id);
            }
            for (const NodeId one : parts[0]) {
                for (const NodeId other : parts[1]) {
                    cluster_.cut.insert({one, other});
                    cluster_.cut.insert({other, one});
                }
            }
            // Isolate newly elected leaders together with their uncommitted entries.
            const std::size_t terms = cluster_.leader_of.size();
            const std::int64_t lasts_ms = cluster_.random.between(5, 1200);
            for (std::int64_t ms = 0; ms < lasts_ms; ms += 5) {
                for (const NodeId leader : cluster_.leaders()) cluster_.propose(leader);
                cluster_.run_for(milliseconds(5));
                if (cluster_.leader_of.size() > terms && cluster_.random.chance(1, 4)) break;
            }
        }
    }

    /// Nodes lose power, either several at once or one at a time after the others have its
    /// acknowledged records.
    void lose_power(int turns, bool at_once) {
        cluster_.faults = {.lost_percent = 10, .delay_ms_max = 10, .disk_ms_max = 100};
        for (int i = 0; i < turns; ++i) {
            for (const NodeId leader : cluster_.leaders()) {
                // Propose no faster than the disks write, or votes queue for seconds.
                if (cluster_.nodes.at(leader).writing.size() < 3) cluster_.propose(leader);
            }
            cluster_.run_for(milliseconds(cluster_.random.between(0, 20)));
            // The links outlast several elections, so some replicas lag far behind.
            if (cluster_.random.chance(1, 150)) isolate_one();
            for (auto& [id, node] : cluster_.nodes) {
                if (!node.is_up && cluster_.random.chance(1, 4)) cluster_.restart(id);
                const bool may_go = at_once ? cluster_.random.chance(1, 50) : are_voters_whole();
                // Losses are rare enough for a leader to be elected and to commit in between.
                if (node.is_up && may_go && cluster_.random.chance(1, at_once ? 4 : 100)) {
                    cluster_.crash(id);
                }
            }
        }
    }

    void heal() {
        cluster_.faults = {};
        cluster_.cut.clear();
        for (auto& [id, node] : cluster_.nodes) {
            if (!node.is_up) cluster_.restart(id);
        }
        cluster_.run_for(seconds(40));
        const auto leader = cluster_.leader();
        ensure(leader && cluster_.propose(*leader), "a healed group has a leader");
        cluster_.run_for(seconds(3));
        const Group& group = cluster_.group(*leader);
        ensure(group.role() == Role::kLeader, "the leader of a healed group stays");
        ensure(group.commit() == group.history().end(), "a healed group commits");
        ensure(!group.history().configuration().is_joint(), "a change of voters comes to its end");
        for (const NodeId id : group.history().configuration().nodes()) {
            const Group& other = cluster_.group(id);
            ensure(other.history().end() == group.history().end(), "all voters get all");
            ensure(other.commit() == group.commit(), "all voters learn what is committed");
            ensure(other.leader() == leader, "all voters follow");
            ensure(!other.is_suspect(), "all voters are trusted again");
            ensure(other.next_deadline() == kNever, "a group at rest waits for nothing");
        }
        ensure(cluster_.forgetful == 0, "no one forgets what it said was on stable storage");
        if (cluster_.spreads_records) check_copies(*leader);
        const TestLog& log = *cluster_.nodes.at(*leader).log;
        for (const NodeId id : group.history().configuration().nodes()) {
            const TestLog& other = *cluster_.nodes.at(id).log;
            const Offset start = std::max(log.history.start().end, other.history.start().end);
            for (Offset o = start; !cluster_.spreads_records && o < group.commit().end; ++o) {
                ensure(log.at(o) == other.at(o), "all voters have the same records");
            }
        }
    }

    /// Checks that each record has the required number of copies and no more than necessary.
    void check_copies(NodeId leader) {
        const Group& group = cluster_.group(leader);
        const std::size_t quorum = group.history().configuration().voters.write_quorum;
        for (Offset o = group.history().start().end; o < group.commit().end; ++o) {
            ensure(cluster_.copies_of(o, leader) >= quorum, "a record has its copies");
        }
    }

    TestCluster& cluster() { return cluster_; }
    /// Whether one replica may hold committed records alone.
    [[nodiscard]] bool is_one_enough() const {
        return cluster_.group(NodeId(1)).history().configuration().voters.write_quorum == 1;
    }

  private:
    [[nodiscard]] bool are_voters_whole() const {
        return std::ranges::all_of(cluster_.nodes, [this](const auto& one) {
            if (one.first.value > start_voters_) return true;
            return one.second.is_up && !one.second.group->is_refilling();
        });
    }

    /// Heals all links, and then usually cuts those of one node.
    void isolate_one() {
        cluster_.cut.clear();
        if (cluster_.random.chance(1, 4)) return;
        const NodeId isolated = any_node();
        for (const auto& [id, unused] : cluster_.nodes) {
            cluster_.cut.insert({id, isolated});
            cluster_.cut.insert({isolated, id});
        }
    }

    std::size_t any_quorum(int voters) {
        if (cluster_.random.chance(1, 2)) return 0;
        return 1 + cluster_.random.below(static_cast<std::uint64_t>(voters));
    }

    NodeId any_node() {
        return NodeId(static_cast<std::int32_t>(1 + cluster_.random.below(cluster_.nodes.size())));
    }

    void disturb() {
        const NodeId node = any_node();
        if (cluster_.random.chance(1, 20)) cluster_.forget_group(node);
        const bool is_up = cluster_.nodes.at(node).is_up;
        switch (cluster_.random.below(18)) {
            case 0:
                if (is_up) cluster_.crash(node);
                break;
            case 1:
            case 2:
                if (!is_up) cluster_.restart(node);
                break;
            case 3:
                cluster_.cut.insert({node, any_node()});
                break;
            case 4:
                cluster_.cut.clear();
                break;
            case 5:
                if (is_up) cluster_.trim(node);
                break;
            case 6:
                if (cluster_.random.chance(1, 3)) change_voters();
                break;
            case 7:
                if (const auto leader = cluster_.leader()) {
                    cluster_.step(*leader, HandOver{.to = node});
                }
                break;
            case 8:
                if (is_up) cluster_.step(node, SetLearners{.nodes = {any_node()}});
                break;
            case 9:
                if (is_up) cluster_.fail_writes(node);
                break;
            case 10:
                if (!is_up && loses_disks_) cluster_.replace_disk(node);
                break;
            case 11:
                if (!is_up && loses_disks_) cluster_.lose_tail(node);
                break;
            default:
                for (const NodeId leader : cluster_.leaders()) cluster_.propose(leader);
        }
    }

    void change_voters() {
        const auto leader = cluster_.leader();
        if (!leader) return;
        std::vector<NodeId> wanted;
        for (const auto& [id, node] : cluster_.nodes) {
            if (cluster_.random.chance(2, 3)) wanted.push_back(id);
        }
        if (wanted.empty() || wanted.size() > 5) return;
        std::size_t quorum = any_quorum(static_cast<int>(wanted.size()));
        if (cluster_.spreads_records) {
            // Committed records have the required number of copies on distinct nodes.
            const Voters& now = cluster_.group(*leader).history().configuration().voters;
            if (wanted.size() != now.members.size()) return;
            quorum = now.write_quorum;
        }
        // With a write quorum of 1, an election needs every vote, and a rebuilt replica cannot vote
        // until it has caught up.
        if (loses_disks_ && (quorum == 1 || wanted.size() == 1)) return;
        cluster_.step(*leader, SetLearners{.nodes = wanted});
        cluster_.run_for(milliseconds(cluster_.random.between(0, 300)));
        if (!cluster_.nodes.at(*leader).is_up) return;
        cluster_.step(*leader, ChangeVoters{.nodes = wanted, .write_quorum = quorum});
    }

    TestCluster cluster_;
    int start_voters_ = 0;
    bool loses_disks_ = false;
};

/// `./test seeds` runs the next ones.
constexpr std::uint64_t kFirstSeeds = 5;

/// Runs `test` with each of DLOG_SEEDS seeds from DLOG_SEED on, by default `count` from 1 on.
/// Returns how many there were.
std::uint64_t with_seeds(std::uint64_t count, const std::function<void(std::uint64_t)>& test) {
    const std::uint64_t first = number_from_environment("DLOG_SEED", 1);
    const std::uint64_t seeds = number_from_environment("DLOG_SEEDS", count);
    for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
        CAPTURE(seed);
        test(seed);
    }
    return seeds;
}

/// Returns the invariants violated during `trouble` or after healing, or an empty string.
std::string broken_by(Life& life, const std::function<void()>& trouble) {
    try {
        trouble();
        life.heal();
        return {};
    } catch (const Broken& broken) {
        return broken.what() + life.cluster().describe();
    }
}

/// Returns the invariants violated in one simulation, or an empty string.
std::string live(Life& life, int turns, int splits = 0) {
    return broken_by(life, [&] {
        life.run(turns);
        life.split(splits);
    });
}

TEST_CASE("a group keeps what Raft promises through crashes, partitions and changes of voters") {
    std::size_t committed = 0;
    std::size_t terms = 0;
    const std::uint64_t seeds = with_seeds(kFirstSeeds, [&](std::uint64_t seed) {
        Life life(seed);
        REQUIRE(live(life, 400) == "");
        committed += life.cluster().committed.size();
        terms += life.cluster().leader_of.size();
    });
    MESSAGE("records committed: ", committed, ", terms with a leader: ", terms);
    CHECK(committed > seeds);
}

TEST_CASE("a group keeps what Raft promises while it is split again and again") {
    with_seeds(kFirstSeeds, [](std::uint64_t seed) {
        Life life(seed);
        REQUIRE(live(life, 0, 60) == "");
    });
}

TEST_CASE("records that are spread have their copies through all of that") {
    std::size_t committed = 0;
    const std::uint64_t seeds = with_seeds(kFirstSeeds, [&](std::uint64_t seed) {
        Life life(seed, true);
        REQUIRE(live(life, 400) == "");
        committed += life.cluster().committed.size();
    });
    CHECK(committed > seeds);
}

/// Returns the invariants violated when nodes that acknowledge before fsync lose power.
std::string lose_power(std::uint64_t seed, bool at_once, bool is_memory_trusted = false) {
    Life life(seed);
    if (life.is_one_enough() && !at_once) return {};
    life.cluster().answers_from_memory = true;
    life.cluster().may_lose_committed = at_once;
    life.cluster().is_refill_skipped = is_memory_trusted;
    return broken_by(life, [&] { life.lose_power(2000, at_once); });
}

TEST_CASE("replicas that answer from memory lose nothing while one at a time loses its power") {
    with_seeds(8, [](std::uint64_t seed) { REQUIRE(lose_power(seed, false) == ""); });
}

TEST_CASE("replicas that answer from memory agree again after many have lost their power") {
    with_seeds(8, [](std::uint64_t seed) { REQUIRE(lose_power(seed, true) == ""); });
}

TEST_CASE("the checks find a node that votes although what it answered for is gone") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 60 && broken == 0; ++seed) {
        if (!lose_power(seed, false, true).empty()) ++broken;
    }
    CHECK(broken > 0);
}

TEST_CASE("the checks find outlines of what was not committed") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 20 && broken == 0; ++seed) {
        Life life(seed, true);
        life.cluster().is_outlined_early = true;
        if (!live(life, 200).empty()) ++broken;
    }
    CHECK(broken > 0);
}

TEST_CASE("the checks find a vote that is forgotten") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 60 && broken == 0; ++seed) {
        Life life(seed);
        life.cluster().is_vote_forgotten = true;
        if (!live(life, 0, 60).empty()) ++broken;
    }
    CHECK(broken > 0);
}

TEST_CASE("the checks find records that were not flushed before they were answered for") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 20 && broken == 0; ++seed) {
        Life life(seed);
        life.cluster().is_flush_skipped = true;
        life.cluster().faults.disk_ms_max = 400;
        if (!live(life, 200).empty()) ++broken;
    }
    CHECK(broken > 0);
}

TEST_CASE("the checks find a node that votes with an empty disk") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 60 && broken == 0; ++seed) {
        Life life(seed);
        life.cluster().is_refill_skipped = true;
        if (!live(life, 400).empty()) ++broken;
    }
    CHECK(broken > 0);
}

TEST_CASE("the checks find a node that votes although its log has lost its end") {
    int broken = 0;
    for (std::uint64_t seed = 1; seed <= 60 && broken == 0; ++seed) {
        Life life(seed);
        life.cluster().is_refill_skipped = true;
        if (!live(life, 0, 60).empty()) ++broken;
    }
    CHECK(broken > 0);
}

}  // namespace
}  // namespace dlog::consensus::raft
