#include "metadata/settings/tiering.h"

#include <doctest/doctest.h>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

const ConfigMap kNodeWithStore{{std::string(kRemoteSystemSetting), "true"}};

/// The functions return the error message, which is empty after a success.
struct TieredCluster : TestCluster {
    TieredCluster() { add_node(1); }

    std::string create_tiered(std::string name, ConfigMap settings = {}, bool is_super = false,
                              const ConfigMap& broker = kNodeWithStore) {
        NewTopic topic{.name = std::move(name), .configs = {{"remote.storage.enable", "true"}}};
        for (const auto& [key, value] : settings) topic.configs.emplace_back(key, value);
        const auto reply = ask(CreateTopics{.topics = {topic}, .author = {.is_super = is_super}},
                               Defaults{.broker = broker}, std::vector{TopicId{7, ++topics_made}});
        return reply[0].second ? "" : reply[0].second.error().message;
    }
    std::string alter(const ConfigMap& settings, const ConfigMap& broker = kNodeWithStore) {
        AlteredResource topic{.name = "t", .changes = {}};
        for (const auto& [key, value] : settings) {
            const auto operation = value.empty() ? ConfigOperation::kDelete : ConfigOperation::kSet;
            topic.changes.push_back({.name = key, .operation = operation, .value = value});
        }
        const BrokerRules rules{.node = NodeId(1), .at_start = broker};
        return ask(AlterConfigs{.resources = {topic}}, rules).at(0).message;
    }
};

TEST_CASE("tiering needs an object store, and a topic that is not internal") {
    TieredCluster cluster;
    CHECK(cluster.create_tiered("t", {}, false, {}).contains("--tier URL"));
    CHECK(cluster.create_tiered("_schemas").contains("internal topic"));
    CHECK(cluster.create_tiered("t") == "");
    CHECK(cluster.alter({{"retention.ms", "5"}}, {}) == "");
}

TEST_CASE("local retention and the copy lag of a tiered topic stay within its retention") {
    TieredCluster cluster;
    REQUIRE(cluster.create_tiered("t", {{"retention.ms", "1000"}}) == "");
    CHECK(cluster.alter({{"local.retention.ms", "1001"}}).contains("not exceed retention.ms"));
    CHECK(cluster.alter({{"local.retention.ms", "-1"}}).contains("not exceed retention.ms"));
    CHECK(cluster.alter({{"local.retention.ms", "500"}, {"local.retention.bytes", "9"}}) == "");
    CHECK(cluster.alter({{"retention.bytes", "8"}}).contains("not exceed retention.bytes"));
    CHECK(cluster.alter({{"remote.copy.lag.ms", "501"}}).contains("exceed local.retention.ms"));
    CHECK(cluster.alter({{"remote.log.copy.disable", "true"}}).contains("to -2"));
    CHECK(tiering_of({}, {{"log.local.retention.ms", "7"}}).local_retention_ms == 7);
}

TEST_CASE("tiering is turned off only together with remote.log.delete.on.disable (KIP-950)") {
    TieredCluster cluster;
    REQUIRE(cluster.create_tiered("t") == "");
    CHECK(cluster.alter({{"remote.storage.enable", "false"}}).contains("delete.on.disable=true"));
    CHECK(cluster.alter({{"remote.storage.enable", ""}}).contains("delete.on.disable=true"));
    CHECK(cluster.alter(
              {{"remote.storage.enable", ""}, {"remote.log.delete.on.disable", "true"}}) == "");
}

TEST_CASE("a tiered topic does not become compacted, not even by a broker default") {
    TieredCluster cluster;
    REQUIRE(cluster.create_tiered("t") == "");
    CHECK(cluster.state.topic("t")->configs.at("cleanup.policy") == "delete");
    CHECK(cluster.alter({{"cleanup.policy", "compact,delete"}}).contains("cannot become"));
    CHECK(cluster.alter({{"cleanup.policy", ""}}, {{"log.cleanup.policy", "compact"}})
              .contains("cannot become"));
    CHECK(cluster.create_tiered("table", {{"cleanup.policy", "compact"}}) == "");
}

TEST_CASE("only a super user sets remote.source, and only at creation") {
    TieredCluster cluster;
    CHECK(cluster.create_tiered("t", {{"remote.source", "a/b"}}).contains("super user"));
    REQUIRE(cluster.create_tiered("t", {{"remote.source", "a/b"}}, true) == "");
    CHECK(cluster.alter({{"retention.ms", "5"}}) == "");
    CHECK(cluster.alter({{"remote.source", "a/c"}}).contains("at topic creation"));
    CHECK(cluster.alter({{"remote.source", ""}}).contains("at topic creation"));
}

}  // namespace
}  // namespace dlog::metadata
