#include "control/raft_group_config.h"

#include <doctest/doctest.h>

#include <vector>

namespace dlog::control {
namespace {

std::vector<NodeId> nodes_from(std::int32_t first, std::int32_t count) {
    std::vector<NodeId> nodes;
    for (std::int32_t i = 0; i < count; ++i) nodes.emplace_back(first + i);
    return nodes;
}

TEST_CASE("a group of more holders than can vote at once starts all the same") {
    const metadata::PartitionState partition{.replicas = nodes_from(1, 12),
                                             .target_replicas = nodes_from(21, 12),
                                             .first_quorum = metadata::kNoFirstQuorum};
    REQUIRE(partition.holders().size() > consensus::kVotersMax);
    const replicas::GroupStart start = group_start(partition, {}, NodeId(21));
    CHECK(consensus::is_valid(start.voters));
    CHECK(start.voters.find(NodeId(21)) == nullptr);
    CHECK(start.stands_first);
    CHECK(start.refills_among.nodes().size() == 24);
    CHECK(start.refills_among.voters.write_quorum == 24);
}

TEST_CASE("a new partition's group begins with the replicas it was made with") {
    const metadata::PartitionState partition{.replicas = nodes_from(1, 3), .first_quorum = 2};
    const replicas::GroupStart start = group_start(partition, {.write_quorum = 1}, NodeId(2));
    CHECK(start.voters.nodes() == nodes_from(1, 3));
    CHECK(start.voters.voters.write_quorum == 2);
    CHECK_FALSE(start.stands_first);
    CHECK(start.refills_among.voters.write_quorum == 1);
}

}  // namespace
}  // namespace dlog::control
