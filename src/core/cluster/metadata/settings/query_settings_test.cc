#include "metadata/settings/query_settings.h"

#include <doctest/doctest.h>

#include <string>

#include "metadata/alter_configs.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

struct OrdersCluster : TestCluster {
    OrdersCluster() {
        add_node(1);
        REQUIRE(create("orders", 1, 1).code == ErrorCode::kNone);
    }
    Rejection set(std::string name, std::string value) {
        const AlteredResource orders{.name = "orders", .changes = {{.name = name, .value = value}}};
        const BrokerRules rules{.node = NodeId(1), .at_start = kNothingSetForTests};
        return ask(AlterConfigs{.resources = {orders}}, rules).at(0);
    }
};

TEST_CASE("a validated table cannot have an untranslatable CHECK") {
    OrdersCluster cluster;
    REQUIRE(cluster.set("schema", "t TEXT").code == ErrorCode::kNone);
    REQUIRE(cluster.set("constraints", "c CHECK (t = lower(t));").code == ErrorCode::kNone);
    CHECK(cluster.set("schema.validation", "true").message.contains("c cannot be translated"));
}

TEST_CASE("only its unchanged owner or a super user replaces a live query") {
    const schema::Descriptor present = {.live = {.query = "FROM t", .owner = "User:ann group=hr"}};
    schema::Descriptor next = present;
    SUBCASE("by its text") {
        next.live.query = "OPTIONS (on_error = 'skip') SELECT 2";
    }
    SUBCASE("by the meaning of its names") {
        next.dependencies.objects = {{"t", "secret"}};
    }
    const auto accepts = [&](const Author& author) {
        return fault_of_replaced_query(author, present, next).empty();
    };
    CHECK(accepts({.user = "User:ann group=hr"}));
    CHECK(accepts({.user = "User:root", .is_super = true}));
    CHECK_FALSE(accepts({.user = "User:ann"}));
    CHECK_FALSE(accepts({.user = "User:eve"}));
}

}  // namespace
}  // namespace dlog::metadata
