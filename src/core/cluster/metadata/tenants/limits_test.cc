#include "metadata/tenants/limits.h"

#include <doctest/doctest.h>

#include "metadata/acls.h"
#include "metadata/snapshot.h"
#include "metadata/tenants/changes.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

struct TenantCluster : TestCluster {
    explicit TenantCluster(const ConfigMap& settings) {
        add_nodes(1, 1);
        apply({acl_record({.resource_name = "t"}), tenant_record("acme", settings)});
        REQUIRE(create("acme..t", 4, 1).message.empty());
    }
    [[nodiscard]] bool admits(const Record& record) const {
        return check_tenant_limits(state, {&record, 1}).has_value();
    }
    [[nodiscard]] Record setting(std::string name, std::string value) const {
        return TopicConfigRecord{
            .topic_id = state.topic("acme..t")->id, .name = name, .value = value};
    }
};

TEST_CASE(
    "a tenant above a limit can change anything that does not grow, and a check changes nothing") {
    const TenantCluster cluster({{"partitions.max", "2"}});
    const auto more = decide(cluster.state, CreatePartitions{{{.name = "acme..t", .count = 5}}},
                             cluster.defaults);
    CHECK_FALSE(cluster.admits(more.records.at(0)));
    CHECK(cluster.admits(cluster.setting("retention.ms", "1")));
    CHECK(cluster.state.topic("acme..t")->partitions.size() == 4);
    CHECK(cluster.state.topic("acme..t")->configs.empty());
}

TEST_CASE("a tenant's bounds apply to new values of topic settings") {
    TenantCluster cluster({{"topic.max.retention.ms", "1000"}, {"topic.min.segment.ms", "-1"}});
    for (const char* const value : {"1001", " 1001 ", "-1"})
        CHECK_FALSE(cluster.admits(cluster.setting("retention.ms", value)));
    CHECK_FALSE(cluster.admits(cluster.setting("remote.storage.enable", "TRUE")));
    CHECK(cluster.admits(cluster.setting("compression.zstd.level", "-5")));
    cluster.apply({cluster.setting("retention.ms", "-1")});
    CHECK(cluster.admits(cluster.setting("segment.ms", "1")));
}

TEST_CASE("a snapshot keeps tenants, and the id of a user whose password has changed") {
    TenantCluster cluster({{"topics.max", "7"}});
    ScramCredentialRecord record{.user = "acme..ann", .mechanism = 1, .stored_key = "first"};
    cluster.apply({record});
    const access::Caller ann{.principal = {.name = record.user},
                             .user_id = user_id_of(cluster.state, record.user)};
    record.stored_key = "second";
    cluster.apply({record});
    cluster.apply(snapshot_records(cluster.state));
    CHECK_FALSE(is_deleted(cluster.state, ann));
    CHECK(cluster.state.tenants().find("acme")->second.at("topics.max") == "7");
    cluster.apply(
        {ScramCredentialRecord{.user = record.user, .mechanism = 1, .is_removed = true}, record});
    CHECK(is_deleted(cluster.state, ann));
}

}  // namespace
}  // namespace dlog::metadata
