#include "node/metadata_snapshot.h"

#include <doctest/doctest.h>

#include "metadata/acls.h"
#include "metadata/tenants/changes.h"
#include "metadata/testing_cluster.h"

namespace dlog::node {
namespace {

TEST_CASE("constraints bind Kafka's writers") {
    metadata::TestCluster cluster;
    cluster.add_node(1);
    const metadata::NewTopic topic{
        .name = "t",
        .configs = {
            {"schema", "n INT"}, {"schema.validation", "true"}, {"constraints", "c UNIQUE (n);"}}};
    REQUIRE(cluster.create(topic).code == protocol::ErrorCode::kNone);
    CHECK(MetadataSnapshot(cluster.state.image(), {}, {}, nullptr).find("t")->rules != nullptr);
}

TEST_CASE("a change within a tenant keeps the versions of the other tenants") {
    metadata::TestCluster cluster;
    cluster.add_node(1);
    cluster.apply({metadata::tenant_record("a", {}), metadata::tenant_record("b", {}),
                   metadata::RoleRecord{.role = "a..r"}});
    MetadataPtr view;
    const auto changed_tenants = [&] {
        view = std::make_shared<MetadataSnapshot>(cluster.state.image(), metadata::BrokerConfigs(),
                                                  Viewer(), view.get());
        CHECK(view->version_for("") == view->version());
        std::string names;
        for (const char* const tenant : {"a", "b"})
            if (view->version_for(tenant) == view->version()) names += tenant;
        return names;
    };
    CHECK(changed_tenants() == "ab");
    cluster.create("a..t", 1, 1);
    CHECK(changed_tenants() == "a");
    cluster.apply({metadata::RemoveTopicRecord{.topic_id = cluster.state.topic("a..t")->id}});
    CHECK(changed_tenants() == "a");
    CHECK(view->version_for("b") == 1);
    cluster.apply({metadata::acl_record({.resource_name = "b..t", .principal = "User:b..u"})});
    CHECK(changed_tenants() == "b");
    cluster.apply({metadata::RoleMemberRecord{.role = "a..r", .member = "User:a..u"}});
    CHECK(changed_tenants() == "a");
    cluster.apply({metadata::RoleMemberRecord{.role = "a..r", .member = "Group:g"}});
    CHECK(changed_tenants() == "ab");
    cluster.apply({metadata::acl_record({.resource_name = "b..t", .principal = "User:*"})});
    CHECK(changed_tenants() == "ab");
    cluster.create("outside", 1, 1);
    CHECK(changed_tenants() == "ab");
}

}  // namespace
}  // namespace dlog::node
