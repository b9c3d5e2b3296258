#include "node/metadata_snapshot.h"

#include <doctest/doctest.h>

#include "metadata/features.h"
#include "metadata/testing_cluster.h"

namespace dlog::node {
namespace {

TEST_CASE("constraints bind Kafka's writers only once the cluster is upgraded") {
    metadata::TestCluster cluster;
    cluster.add_node(1, "", metadata::kLiveOptionsLevel);
    cluster.add_node(1);
    const metadata::NewTopic topic{
        .name = "t",
        .configs = {
            {"schema", "n INT"}, {"schema.validation", "true"}, {"constraints", "c UNIQUE (n);"}}};
    REQUIRE(cluster.create(topic).code == protocol::ErrorCode::kNone);
    const MetadataSnapshot before(cluster.state.image(), {}, {}, nullptr);
    CHECK(before.find("t")->rules == nullptr);
    REQUIRE(cluster.ask(metadata::UpgradeFeature{.level = metadata::kRulesLevel}).code ==
            protocol::ErrorCode::kNone);
    const MetadataSnapshot after(cluster.state.image(), {}, {}, &before);
    CHECK(after.find("t")->rules != nullptr);
}

}  // namespace
}  // namespace dlog::node
