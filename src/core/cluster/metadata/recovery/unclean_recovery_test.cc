#include "metadata/recovery/unclean_recovery.h"

#include <doctest/doctest.h>

#include "metadata/reassignment.h"
#include "metadata/snapshot.h"
#include "metadata/testing_cluster.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

struct StuckCluster : TestCluster {
    StuckCluster() {
        add_nodes(1, 4);
        CHECK(create_on("t", nodes_of({1, 2, 3})).code == ErrorCode::kNone);
    }
    [[nodiscard]] PartitionRecovery by_node_2() const {
        return {.topic = state.topic("t")->id,
                .revision = partition("t").revision,
                .survivor_epoch = state.epoch_of(NodeId(2)),
                .rescue = {.id = consensus::raft::RecoveryId(7),
                           .survivor = NodeId(2),
                           .term = LeaderEpoch(200'000),
                           .epochs = {{LeaderEpoch(3), Offset(0)}},
                           .end = Offset(9)}};
    }
    ErrorCode rescue(PartitionRecovery wanted) {
        return ask(RescuePartitions{{std::move(wanted)}}).at(0).code;
    }
    void restore(std::set<NodeId> up) {
        const TopicId topic = state.topic("t")->id;
        (void)ask(RestoreReplicas{.partitions = {{topic, 0}}, .up = std::move(up)});
        (void)ask(FinishReassignment{.topic = topic,
                                     .replicas = partition("t").wanted(),
                                     .revision = partition("t").revision});
    }
    Rejection create_with(std::string setting, std::string value) {
        NewTopic topic{.name = "u" + value, .partition_count = 1, .replication_factor = 3};
        topic.configs.push_back({std::move(setting), std::move(value)});
        return create(std::move(topic));
    }
};

TEST_CASE("a rescued partition has one replica, and gets the others back as their nodes come up") {
    StuckCluster cluster;
    const PartitionRecovery wanted = cluster.by_node_2();
    CHECK(cluster.rescue(wanted) == ErrorCode::kNone);
    CHECK(cluster.partition("t").replicas == nodes_of({2}));
    CHECK(cluster.partition("t").assigned() == nodes_of({1, 2, 3}));

    TestCluster copy;
    copy.apply(snapshot_records(cluster.state));
    CHECK(copy.partition("t") == cluster.partition("t"));

    cluster.restore({NodeId(2), NodeId(3), NodeId(4)});
    CHECK(cluster.partition("t").replicas == nodes_of({2, 3}));
    CHECK(cluster.partition("t").awaits_replicas());
    cluster.restore({NodeId(1), NodeId(2), NodeId(3)});
    CHECK(cluster.partition("t").replicas == nodes_of({1, 2, 3}));
    CHECK(!cluster.partition("t").awaits_replicas());
    CHECK(cluster.partition("t").rescue == wanted.rescue);
}

TEST_CASE("a rescue is refused if the partition or its survivor has changed since the survey") {
    StuckCluster cluster;
    const PartitionRecovery before_restart = cluster.by_node_2();
    cluster.add_node(2);
    CHECK(cluster.rescue(before_restart) == ErrorCode::kInvalidUpdateVersion);
    const PartitionRecovery wanted = cluster.by_node_2();
    CHECK(cluster.rescue(wanted) == ErrorCode::kNone);
    CHECK(cluster.rescue(wanted) == ErrorCode::kInvalidUpdateVersion);
}

TEST_CASE("a write quorum below the majority is refused with a hint, unless the topic has it") {
    StuckCluster cluster;
    const Rejection rejection = cluster.create_with("write.quorum", "1");
    CHECK(rejection.code == ErrorCode::kInvalidConfig);
    CHECK(rejection.message.contains("acks=1"));
    CHECK(rejection.message.contains("unclean.leader.election.enable=true"));
    CHECK(cluster.create_with("write.quorum", "2").code == ErrorCode::kNone);
    const ConfigMap one{{"write.quorum", "1"}};
    CHECK(check_new_quorum(one, one, 3).has_value());
    CHECK(check_new_quorum({}, one, 1).has_value());
}

}  // namespace
}  // namespace dlog::metadata
