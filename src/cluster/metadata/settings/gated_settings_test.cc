#include "metadata/settings/gated_settings.h"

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

TEST_CASE("a rule is rejected until the cluster is upgraded") {
    OlderCluster cluster;
    CHECK(cluster.set("rule", "value.n > 0").message.contains("needs feature level 17"));
    REQUIRE(cluster.ask(UpgradeFeature{.level = kLatestFeatureLevel}).code == ErrorCode::kNone);
    CHECK(cluster.set("rule", "value.n > 0").code == ErrorCode::kNone);
}

TEST_CASE("only a validated table that has an untranslatable CHECK already may keep it") {
    OlderCluster cluster;
    REQUIRE(cluster.ask(UpgradeFeature{.level = kLatestFeatureLevel}).code == ErrorCode::kNone);
    REQUIRE(cluster.set("schema", "t TEXT").code == ErrorCode::kNone);
    REQUIRE(cluster.set("constraints", "c CHECK (t = lower(t));").code == ErrorCode::kNone);
    CHECK(cluster.set("schema.validation", "true").message.contains("c cannot be translated"));
    TopicConfigRecord record;
    record.topic_id = cluster.state.topic("orders")->id;
    record.name = "schema.validation";
    record.value = "true";
    cluster.apply({record});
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

TEST_CASE("only its unchanged owner or a super user replaces a live query, from level 16 on") {
    const ConfigMap present = {{"live.query", "SELECT 1"}, {"live.owner", "User:ann group=hr"}};
    ConfigMap next = present;
    next["live.query"] = "OPTIONS (on_error = 'skip') SELECT 2";
    for (const std::int16_t level : {kCatalogLevel, kLiveOptionsLevel}) {
        TestCluster cluster;
        cluster.add_node(1, "", level);
        const auto accepts = [&](const Author& author) {
            return fault_of_replaced_query(cluster.state, author, present, next).empty();
        };
        const bool is_supported = level == kLiveOptionsLevel;
        CHECK(fault_of_new_settings(cluster.state, {}, next).empty() == is_supported);
        CHECK(accepts({.user = "User:ann group=hr"}) == is_supported);
        CHECK(accepts({.user = "User:root", .is_super = true}) == is_supported);
        CHECK_FALSE(accepts({.user = "User:ann"}));
        CHECK_FALSE(accepts({.user = "User:eve"}));
    }
}

TEST_CASE("a search index needs level 20, even if the topic has other indexes") {
    const ConfigMap present = {{"indexes", "a btree (x)"}};
    for (const std::int16_t level : {kLakehouseLevel, kSearchLevel}) {
        TestCluster cluster;
        cluster.add_node(1, "", level);
        const auto accepts = [&](const std::string& index) {
            const ConfigMap next = {{"indexes", "a btree (x)\n" + index}};
            return fault_of_new_settings(cluster.state, present, next).empty();
        };
        CHECK(accepts("b hash (y)"));
        CHECK(accepts("b fulltext (y)") == (level == kSearchLevel));
        CHECK(accepts("b hnsw (y vector_l2_ops)") == (level == kSearchLevel));
    }
}

TEST_CASE("a column of type vector needs level 20") {
    for (const std::int16_t level : {kLakehouseLevel, kSearchLevel}) {
        TestCluster cluster;
        cluster.add_node(1, "", level);
        const auto accepts = [&](const std::string& columns) {
            return fault_of_new_settings(cluster.state, {}, {{"schema", columns}}).empty();
        };
        CHECK(accepts("vector FLOAT[]"));
        CHECK(accepts("v VECTOR(3)") == (level == kSearchLevel));
    }
}

TEST_CASE("packed samples need level 22, and WireGuard peers level 23") {
    for (const std::int16_t level : {kNamespacesLevel, kPackedSamplesLevel, kTunnelLevel}) {
        TestCluster cluster;
        cluster.add_node(1, "", level);
        const auto accepts = [&](const std::string& name, const std::string& value) {
            return fault_of_new_settings(cluster.state, {}, {{name, value}}).empty();
        };
        CHECK(accepts("metrics.pack.after.ms", "1000") == (level >= kPackedSamplesLevel));
        CHECK(accepts("tunnel.peers", "true") == (level >= kTunnelLevel));
    }
}

}  // namespace
}  // namespace dlog::metadata
