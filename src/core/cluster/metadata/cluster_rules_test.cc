#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "metadata/alter_configs.h"
#include "metadata/records.h"
#include "metadata/recovery/loss_report.h"
#include "metadata/testing_cluster.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

TEST_CASE("a write quorum needs as many replicas") {
    TestCluster cluster;
    cluster.add_nodes(1, 3);
    const auto create = [&](std::string quorum) {
        return cluster.create({.name = "t",
                               .partition_count = 2,
                               .replication_factor = 3,
                               .configs = {{"write.quorum", std::move(quorum)}}});
    };
    for (const char* bad : {"0", "4", "17", "-1", "all", "", "1.5"}) {
        CHECK(create(bad).code == ErrorCode::kInvalidConfig);
    }
    CHECK(create("2").code == ErrorCode::kNone);
    const ConfigMap& configs = cluster.state.topic("t")->configs;
    CHECK(effective_topic_config(TopicDraft{configs}, {}).write_quorum == 2);
    CHECK(effective_topic_config(TopicDraft{{{"write.quorum", "majority"}}}, {}).write_quorum == 0);
    CHECK(effective_topic_config(TopicDraft(), {}).write_quorum == 0);
}

TEST_CASE("a node that is alone takes the write quorums that say what it does") {
    TestCluster alone;
    alone.add_nodes(1, 1);
    alone.defaults.is_clustered = false;
    const auto create = [&](std::string name, std::string quorum) {
        return alone.create({.name = std::move(name),
                             .partition_count = 1,
                             .replication_factor = 1,
                             .configs = {{"write.quorum", std::move(quorum)}}});
    };
    CHECK(create("t", "majority").code == ErrorCode::kNone);
    CHECK(create("u", "1").code == ErrorCode::kNone);
    CHECK(
        create("v", "2").message ==
        "Invalid value 2 for configuration write.quorum: it must be at most the topic's number of "
        "replicas, which is 1");
}

TEST_CASE("a write quorum is altered within the replicas that every partition has and is to have") {
    TestCluster cluster;
    cluster.add_nodes(1, 3);
    CHECK(cluster.create_on("t", nodes_of({1, 2, 3})).code == ErrorCode::kNone);
    const auto alter = [&](std::string value) {
        const AlterConfigs request{
            .resources = {{ConfigResource::kTopic,
                           "t",
                           {{.name = "write.quorum", .value = std::move(value)}}}}};
        const BrokerRules rules{.node = NodeId(1),
                                .at_start = kNothingSetForTests,
                                .settings = {},
                                .is_clustered = true};
        return cluster.ask(request, rules)[0].code;
    };
    CHECK(alter("4") == ErrorCode::kInvalidConfig);
    CHECK(alter("3") == ErrorCode::kNone);
    CHECK(alter("majority") == ErrorCode::kNone);
    PartitionRecord shrinking;
    shrinking.topic_id = cluster.state.topic("t")->id;
    shrinking.replicas = {1, 2, 3};
    shrinking.target_replicas = {1, 2};
    cluster.state.apply(Record(shrinking));
    CHECK(alter("3") == ErrorCode::kInvalidConfig);
    CHECK(alter("2") == ErrorCode::kNone);
}

TEST_CASE("a topic's replication mode is chosen when it is made, and needs a cluster") {
    TestCluster cluster;
    cluster.add_nodes(1, 3);
    const auto create = [&](std::string name, decltype(NewTopic::configs) configs) {
        return cluster.create({.name = std::move(name),
                               .partition_count = 1,
                               .replication_factor = 3,
                               .configs = std::move(configs)});
    };
    const auto alter = [&](const char* name, const char* value) {
        const AlterConfigs request{
            .resources = {
                {ConfigResource::kTopic, name, {{.name = "replication.mode", .value = value}}}}};
        const BrokerRules rules{.node = NodeId(1),
                                .at_start = kNothingSetForTests,
                                .settings = {},
                                .is_clustered = true};
        return cluster.ask(request, rules)[0].code;
    };
    CHECK(create("t", {{"replication.mode", "all"}}).code == ErrorCode::kInvalidConfig);
    CHECK(
        create("t", {{"replication.mode", "record"}, {"cleanup.policy", "compact,delete"}}).code ==
        ErrorCode::kInvalidConfig);
    cluster.defaults.is_clustered = false;
    CHECK(create("t", {{"replication.mode", "record"}}).message ==
          "Configuration replication.mode=record needs a cluster.");
    cluster.defaults.is_clustered = true;
    CHECK(create("t", {{"replication.mode", "record"}}).code == ErrorCode::kNone);
    CHECK(create("u", {}).code == ErrorCode::kNone);
    CHECK(alter("t", "partition") == ErrorCode::kInvalidConfig);
    CHECK(alter("u", "record") == ErrorCode::kInvalidConfig);
    CHECK(alter("t", "record") == ErrorCode::kNone);
    CHECK(alter("u", "partition") == ErrorCode::kNone);
}

TEST_CASE("a build without proofs creates no verified or encrypted topic for a user") {
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    cluster.defaults.has_proofs = false;
    const auto create = [&](const char* name, const char* setting, const char* value) {
        return cluster.create({.name = name, .configs = {{setting, value}}}).code;
    };
    CHECK(create("t", "verification", "true") == ErrorCode::kInvalidConfig);
    CHECK(create("t", "encryption", "per-key") == ErrorCode::kInvalidConfig);
    CHECK(create("t", "verification", "false") == ErrorCode::kNone);
    CHECK(create("__audit", "verification", "true") == ErrorCode::kNone);
}

TEST_CASE("whether a topic's values are encrypted is chosen when it is made") {
    TestCluster cluster;
    cluster.add_nodes(1, 3);
    const auto create = [&](std::string name, decltype(NewTopic::configs) configs) {
        return cluster.create({.name = std::move(name), .configs = std::move(configs)});
    };
    const auto alter = [&](const char* name, const char* value) {
        const AlterConfigs request{
            .resources = {
                {ConfigResource::kTopic, name, {{.name = "encryption", .value = value}}}}};
        return cluster
            .ask(request, BrokerRules{.node = NodeId(1),
                                      .at_start = kNothingSetForTests,
                                      .settings = {},
                                      .is_clustered = true})[0]
            .code;
    };
    CHECK(create("t", {{"encryption", "per-topic"}}).code == ErrorCode::kInvalidConfig);
    const Rejection both = create("t", {{"encryption", "per-key"}, {"replication.mode", "record"}});
    CHECK(both.message.contains("encryption=per-key needs replication.mode=partition"));
    const Rejection facts = create("t", {{"encryption", "per-key"},
                                         {"model", "facts"},
                                         {"cleanup.policy", "compact"},
                                         {"schema", "subject VARCHAR PRIMARY KEY"}});
    CHECK(facts.message.contains("encryption=per-key cannot protect RDF triples"));
    CHECK(create("t", {{"encryption", "per-key"}}).code == ErrorCode::kNone);
    CHECK(create("u", {}).code == ErrorCode::kNone);
    CHECK(alter("t", "none") == ErrorCode::kInvalidConfig);
    CHECK(alter("u", "per-key") == ErrorCode::kInvalidConfig);
    CHECK(alter("t", "per-key") == ErrorCode::kNone);
}

TEST_CASE("min.insync.replicas may exceed the replicas, as in Kafka") {
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    CHECK(cluster.create({.name = "t", .configs = {{"min.insync.replicas", "2"}}}).code ==
          ErrorCode::kNone);
    CHECK(cluster.create({.name = "u", .configs = {{"min.insync.replicas", "0"}}}).code ==
          ErrorCode::kInvalidConfig);
}

TEST_CASE("copysets lose data less often than random placement; what is certain is certain") {
    TestCluster cluster;
    cluster.add_nodes(1, 12);
    CHECK(cluster.create("t", 500, 3).code == ErrorCode::kNone);
    const LossReport report = loss_report(cluster.state);
    CHECK(report.nodes == 12);
    CHECK(report.partitions == 500);
    REQUIRE(report.lines.size() == 5);
    CHECK(report.lines[0].placed == 0);
    CHECK(report.lines[1].random == 0);
    // Of the C(12, 3) triples, exactly the copysets lose data.
    CHECK(report.lines[2].placed ==
          doctest::Approx(static_cast<double>(report.replica_sets) / 220.0));
    // 1 - (1 - 1 / 220)^500
    CHECK(report.lines[2].random == doctest::Approx(0.89749).epsilon(0.001));
    for (std::size_t i = 2; i < 5; ++i) {
        CHECK(report.lines[i].placed < report.lines[i].random);
        CHECK(report.lines[i].placed >= report.lines[i - 1].placed);
    }
    TestCluster small;
    small.add_nodes(1, 2);
    CHECK(loss_report(small.state).lines.size() == 2);
    CHECK(loss_report(small.state).lines[1].placed == 0);
    CHECK(small.create("t", 3, 1).code == ErrorCode::kNone);
    CHECK(loss_report(small.state).lines[1].placed == 1);
    CHECK(loss_report(small.state).lines[1].random == 1);
    CHECK(loss_report(State()).lines.empty());
}

TEST_CASE("spread records are lost with as many replicas as have them") {
    TestCluster cluster;
    cluster.add_nodes(1, 12);
    CHECK(cluster
              .create({.name = "t",
                       .partition_count = 1,
                       .replication_factor = 5,
                       .configs = {{"replication.mode", "record"}, {"write.quorum", "2"}}})
              .code == ErrorCode::kNone);
    const LossReport report = loss_report(cluster.state);
    CHECK(report.replica_sets == 10);
    CHECK(report.lines[0].placed == 0);
    // C(5, 2) of the C(12, 2) pairs lose data, as do the triples with two or three of the five
    // nodes.
    CHECK(report.lines[1].placed == doctest::Approx(10.0 / 66.0));
    CHECK(report.lines[1].random == doctest::Approx(10.0 / 66.0));
    CHECK(report.lines[2].placed == doctest::Approx(80.0 / 220.0));
    CHECK(report.lines[2].random == doctest::Approx(80.0 / 220.0));
}

TEST_CASE("the report on a large cluster is exact where samples would see nothing") {
    TestCluster cluster;
    cluster.add_nodes(1, 60);
    CHECK(cluster.create("t", 1, 3).code == ErrorCode::kNone);
    CHECK(loss_report(cluster.state).lines[2].placed == doctest::Approx(1.0 / 34'220.0));
}

}  // namespace
}  // namespace dlog::metadata
