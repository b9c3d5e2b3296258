/// Tests the timestamps of complete nodes.
#include "partition/commit_times.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "broker/testing_nodes.h"
#include "node/core.h"

namespace dlog::broker::testing {
namespace {

/// Returns the recent commit index entries of the node's replica of "t".
std::vector<storage::CommitEntry> commit_entries_on(Nodes& nodes, std::int32_t node) {
    for (node::Core* const core : nodes.program(node).node->cores()) {
        for (const partition::PartitionPtr& log : core->shard.partitions()) {
            if (log->key().topic == "t") return log->commit_times().index().recent().entries;
        }
    }
    return {};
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

}  // namespace
}  // namespace dlog::broker::testing
