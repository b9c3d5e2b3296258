#include "metadata/keyed_partitions.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

constexpr const char* kSchema = "id BIGINT PRIMARY KEY, name VARCHAR";

struct KeyedCluster : TestCluster {
    KeyedCluster() { add_node(1); }
    auto create_table(std::string name, std::int32_t partitions) {
        return create(NewTopic{.name = name,
                               .partition_count = partitions,
                               .configs = {{"cleanup.policy", "compact"}, {"schema", kSchema}}});
    }
    Rejection add_key(std::string name) {
        const AlteredResource topic{.name = name,
                                    .changes = {{.name = "cleanup.policy", .value = "compact"},
                                                {.name = "schema", .value = kSchema}}};
        const BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests};
        return ask(AlterConfigs{.resources = {topic}}, rules).at(0);
    }
};

TEST_CASE("a topic with a PRIMARY KEY has up to 128 partitions") {
    KeyedCluster cluster;
    CHECK(cluster.create_table("users", 128).code == ErrorCode::kNone);
    CHECK(cluster.create_table("more", 129).code == ErrorCode::kInvalidConfig);
    REQUIRE(cluster.create("few", 4, 1).code == ErrorCode::kNone);
    REQUIRE(cluster.create("many", 129, 1).code == ErrorCode::kNone);
    CHECK(cluster.add_key("few").code == ErrorCode::kNone);
    CHECK(cluster.add_key("many").message.contains("at most 128 partitions"));
}

TEST_CASE("a topic with a PRIMARY KEY gets no more partitions") {
    KeyedCluster cluster;
    REQUIRE(cluster.create_table("users", 2).code == ErrorCode::kNone);
    const CreatePartitions request{.topics = {{.name = "users", .count = 4}}};
    const auto decision = decide(cluster.state, request, Defaults{.broker = kNothingSetForTests});
    CHECK(decision.records.empty());
    CHECK(decision.reply.at(0).second.code == ErrorCode::kInvalidPartitions);
    CHECK(decision.reply.at(0).second.message.contains(
        "dlog topic repartition users NEW --partitions 4"));
}

}  // namespace
}  // namespace dlog::metadata
