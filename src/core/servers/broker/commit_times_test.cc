/// Tests the timestamps of complete nodes.
#include "partition/commit_times.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "broker/testing_nodes.h"
#include "node/core.h"
#include "sim/run_task.h"

namespace dlog::broker::testing {
namespace {

/// Returns the timestamps of the node's replica of "t".
partition::CommitTimes& commit_times_on(Nodes& nodes, std::int32_t node) {
    for (node::Core* const core : nodes.program(node).node->cores()) {
        for (const partition::PartitionPtr& log : core->shard.partitions()) {
            if (log->key().topic == "t") return log->commit_times();
        }
    }
    DLOG_UNREACHABLE();
}

std::vector<storage::CommitEntry> commit_entries_on(Nodes& nodes, std::int32_t node) {
    return commit_times_on(nodes, node).index().recent().entries;
}

Task<void> find_cut_of(partition::CommitTimes* times, HybridTime time, storage::CutResult* cut) {
    *cut = (co_await times->find_cut(time)).value();
}

TEST_CASE("a leader whose wall clock jumps to 2099 keeps stamping with the cluster's time") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t follower = leader % 3 + 1;
    nodes.host(leader).set_wall_skew(seconds(80LL * 365 * 86'400));
    nodes.world.run_for(seconds(2));
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    const std::int64_t now = milliseconds(nodes.host(follower).ports().clock.wall_now().ms).ns;
    const HybridTime time = commit_entries_on(nodes, leader).at(0).latest;
    CHECK(time.value < now + seconds(2).ns);
    CHECK(time.value > now - seconds(2).ns);
}

TEST_CASE("a follower that crashed gets its lost timestamps from an idle leader") {
    Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t follower = leader % 3 + 1;
    for (int i = 0; i < 3; ++i) {
        nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
    }
    nodes.world.run_for(milliseconds(100));
    nodes.kill_and_restart(follower);
    nodes.wait_for_all();
    nodes.world.run_for(seconds(2));
    CHECK(commit_entries_on(nodes, leader).size() == 3);
    CHECK(commit_entries_on(nodes, follower) == commit_entries_on(nodes, leader));
}

TEST_CASE("a corrupt commit index file is read from another replica, while one has it") {
    Nodes nodes(3, 1);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    HybridTime time;
    for (int i = 0; i < 600; ++i) {
        nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"a"}); });
        if (i == 10) time = commit_entries_on(nodes, leader).back().latest;
    }
    nodes.world.run_for(seconds(15));
    for (const std::int32_t corrupt_count : {1, 2, 3}) {
        sim::HostDisk& disk = nodes.host((leader + corrupt_count + 1) % 3 + 1).disk();
        for (const std::string& path : disk.image.files_under("data/topics/t")) {
            if (path.ends_with(storage::kCommitFileSuffix)) REQUIRE(disk.flip_bit(path, 100, 3));
        }
        storage::CutResult cut;
        REQUIRE(sim::run_task(nodes.world, nodes.host(leader).ports(),
                              find_cut_of(&commit_times_on(nodes, leader), time, &cut)));
        REQUIRE(cut.has_value() == (corrupt_count < 3));
        if (cut) CHECK(cut->end == Offset(11));
    }
}

}  // namespace
}  // namespace dlog::broker::testing
