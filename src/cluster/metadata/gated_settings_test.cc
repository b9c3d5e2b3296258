#include "metadata/gated_settings.h"

#include <doctest/doctest.h>

#include <string>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

/// A cluster created by the previous version, whose only node now runs this version.
struct OlderCluster : TestCluster {
    OlderCluster() {
        add_node(1, "", kLogKeysLevel);
        add_node(1);
        REQUIRE(create("orders", 1, 1).code == ErrorCode::kNone);
    }
    Rejection set(std::string name, std::string value) {
        const AlteredResource orders{.name = "orders", .changes = {{.name = name, .value = value}}};
        const BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests};
        return ask(AlterConfigs{.resources = {orders}}, rules).at(0);
    }
};

TEST_CASE("a setting that older nodes do not know is refused until the cluster is upgraded") {
    OlderCluster cluster;
    const NewTopic topic{.name = "sales", .configs = {{"columns", "always"}}};
    CHECK(cluster.create(topic).code == ErrorCode::kInvalidConfig);
    const Rejection rejection = cluster.set("columns", "never");
    CHECK(rejection.code == ErrorCode::kInvalidConfig);
    CHECK(rejection.message.contains("columns needs feature level 8"));
    CHECK(cluster.set("retention.ms", "1000").code == ErrorCode::kNone);

    REQUIRE(cluster.ask(UpgradeFeature{.level = kLatestFeatureLevel}).code == ErrorCode::kNone);
    CHECK(cluster.create(topic).code == ErrorCode::kNone);
    CHECK(cluster.set("columns", "never").code == ErrorCode::kNone);
}

TEST_CASE("a topic that has such a setting already can be altered before the upgrade") {
    OlderCluster cluster;
    TopicConfigRecord record;
    record.topic_id = cluster.state.topic("orders")->id;
    record.name = "columns";
    record.value = "always";
    cluster.apply({record});
    CHECK(cluster.set("columns", "never").code == ErrorCode::kNone);
    CHECK(cluster.set("retention.ms", "1000").code == ErrorCode::kNone);
}

TEST_CASE("a schema with a MEMBER clause is rejected until the cluster is upgraded") {
    OlderCluster cluster;
    CHECK(cluster.set("schema", "cost INT").code == ErrorCode::kNone);
    for (const char* const schema : {"price INT MEMBER 'cost'", "DROPPED MEMBER 'cost', n INT"})
        CHECK(cluster.set("schema", schema).message.contains("needs feature level 14"));
    REQUIRE(cluster.ask(UpgradeFeature{.level = kLatestFeatureLevel}).code == ErrorCode::kNone);
    CHECK(cluster.set("schema", "price INT MEMBER 'cost'").code == ErrorCode::kNone);
}

}  // namespace
}  // namespace dlog::metadata
