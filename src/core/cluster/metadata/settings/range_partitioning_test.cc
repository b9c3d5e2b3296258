#include "metadata/settings/range_partitioning.h"

#include <doctest/doctest.h>

#include <string>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

constexpr const char* kSplitLayout = "00000000-3fffffff:7,00000000-1fffffff,20000000-3fffffff";

struct RangeCluster : TestCluster {
    RangeCluster() { add_node(1); }

    Rejection create_ranged(std::string name, std::int32_t partitions, const ConfigMap& more = {}) {
        NewTopic topic{.name = std::move(name), .partition_count = partitions};
        topic.configs.assign(more.begin(), more.end());
        topic.configs.emplace_back("partitioning", "range");
        return create(std::move(topic));
    }
    Rejection alter(std::vector<ConfigChange> changes, bool replaces_all = false) {
        const AlteredResource topic{.name = "t", .changes = std::move(changes)};
        const BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests};
        return ask(AlterConfigs{.resources = {topic}, .replaces_all = replaces_all}, rules).at(0);
    }
    Rejection grow(const CreatePartitions& request) { return ask(request, defaults).at(0).second; }
    Rejection grow_to(std::int32_t count) { return grow({.topics = {{"t", count, std::nullopt}}}); }
    [[nodiscard]] const TopicState& topic() const { return *state.topic("t"); }
    [[nodiscard]] std::string layout() const { return topic().configs.at("partition.ranges"); }
};

TEST_CASE("a split adds the children, and the barrier completes it") {
    RangeCluster cluster;
    REQUIRE(cluster.create_ranged("t", 1).code == ErrorCode::kNone);
    const CreatePartitions split = split_or_merge(cluster.topic(), {0});
    CHECK(cluster.grow(split).code == ErrorCode::kNone);
    CHECK(cluster.topic().partitions.size() == 3);
    CHECK(hash_ranges_of(cluster.topic().configs)->is_changing());
    const SetBarriers seal{cluster.topic().id, cluster.layout(), {{0, Offset(7)}}};
    CHECK(cluster.ask(seal).code == ErrorCode::kNone);
    CHECK(cluster.layout() == kSplitLayout);
    // Both requests are stale now.
    CHECK(cluster.ask(seal).code != ErrorCode::kNone);
    CHECK(cluster.grow(split).code == ErrorCode::kInvalidPartitions);
    CHECK(cluster.grow_to(4).message.contains("dlog topic split"));
    CHECK(cluster.topic().partitions.size() == 3);
}

TEST_CASE("no request changes the layout of a topic that producers write to") {
    RangeCluster cluster;
    CHECK(cluster.create_ranged("t", 3, {{"partition.ranges", kSplitLayout}})
              .message.contains("read-only"));
    REQUIRE(cluster.create_ranged("t", 3).code == ErrorCode::kNone);
    const std::string before = cluster.layout();
    CHECK(cluster.alter({{.name = "partition.ranges", .value = kSplitLayout}})
              .message.contains("read-only"));
    CHECK(cluster.alter({{.name = "partitioning", .value = "hash"}}).message.contains("creation"));
    CHECK(cluster.alter({{.name = "partitioning", .value = "range"}}, true).code ==
          ErrorCode::kNone);
    CHECK(cluster.layout() == before);
}

TEST_CASE("partitioning=range is rejected where it cannot work") {
    RangeCluster cluster;
    CHECK(cluster.create_ranged("t", 1, {{"cleanup.policy", "compact,delete"}})
              .message.contains("cleanup.policy=delete"));
    CHECK(cluster.create_ranged("t", 1, {{"schema", "id INT PRIMARY KEY"}})
              .message.contains("PRIMARY KEY"));
    CHECK(cluster.create_ranged("t", 801).message.contains("at most 800"));
    REQUIRE(cluster.create("t", 1, 1).code == ErrorCode::kNone);
    CHECK(cluster.grow(split_or_merge(cluster.topic(), {0})).message.contains("not created with"));
    CHECK(cluster.alter({{.name = "partitioning", .value = "range"}}).message.contains("creation"));
}

TEST_CASE("a mirror topic takes its source's layout, and its promotion voids the barriers") {
    RangeCluster cluster;
    REQUIRE(cluster.create_ranged("t", 1, {{"mirror.source", "east"}}).code == ErrorCode::kNone);
    CHECK(cluster.grow(split_or_merge(cluster.topic(), {0})).message.contains("mirror"));
    CHECK(cluster.alter({{.name = "partition.ranges", .value = "00000000-1fffffff"}}).code ==
          ErrorCode::kInvalidConfig);
    CHECK(cluster.alter({{.name = "partition.ranges", .value = kSplitLayout}}).code ==
          ErrorCode::kNone);
    CHECK(cluster.grow_to(3).code == ErrorCode::kNone);
    CHECK(cluster.alter({{.name = "mirror.source", .operation = ConfigOperation::kDelete}}).code ==
          ErrorCode::kNone);
    CHECK(hash_ranges_of(cluster.topic().configs)->at(0).barrier == kNoBarrier);
    CHECK(cluster.grow_to(4).code == ErrorCode::kInvalidPartitions);
}

}  // namespace
}  // namespace dlog::metadata
