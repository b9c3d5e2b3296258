#include "metadata/settings/quorums.h"

#include <doctest/doctest.h>

#include "metadata/reassignment.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

TEST_CASE("a read quorum fits the replicas, and a reassignment keeps R + W > N") {
    TestCluster cluster;
    cluster.add_nodes(1, 5);
    const auto create = [&](std::string name, std::string quorum) {
        return cluster.create({.name = std::move(name),
                               .assignments = {{0, nodes_of({1, 2, 3})}},
                               .configs = {{"read.quorum", std::move(quorum)}}});
    };
    const auto move = [&](std::string name, std::vector<std::int32_t> nodes) {
        return cluster.ask(AlterPartitionReassignments{
            {{.topic = std::move(name), .replicas = nodes_of(std::move(nodes))}}})[0];
    };
    CHECK(create("four", "4").message.contains("read.quorum: it must be at most"));
    CHECK(create("zero", "0").code == protocol::ErrorCode::kInvalidConfig);
    CHECK(create("two", "2").message == "");
    CHECK(create("most", "majority").message == "");
    CHECK(move("two", {1}).message.contains("read.quorum: it must be at most"));
    CHECK(move("two", {1, 2, 3, 4, 5}).message.contains("set read.quorum=majority"));
    CHECK(move("two", {3, 4, 5}).message == "");
    CHECK(move("most", {1, 2, 3, 4, 5}).message == "");
}

TEST_CASE("a write quorum below the majority needs unclean elections for as long as it is set") {
    const ConfigMap one{{"write.quorum", "1"}};
    const ConfigMap available{{"write.quorum", "1"}, {"unclean.leader.election.enable", "true"}};
    CHECK(check_new_quorum({}, available, 3).has_value());
    CHECK_FALSE(check_new_quorum(available, one, 3).has_value());
}

}  // namespace
}  // namespace dlog::metadata
