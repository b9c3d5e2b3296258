#include "access/tenant.h"

#include <doctest/doctest.h>

#include "access/rules.h"

namespace dlog::access {
namespace {

TEST_CASE("a name belongs to a tenant only if a valid tenant name precedes its first two dots") {
    for (const char* const name : {"a-1..", "a-1..b..c", "a-1...b"})
        CHECK(tenant_of(name) == "a-1");
    for (const char* const name :
         {"a", "a.b", "..a", "A..b", "a.b..c", "a__b..c", "a_..b", "dlog-view-a..b", "postgres..a"})
        CHECK_MESSAGE(tenant_of(name).empty(), name);
}

TEST_CASE("neither ACLs nor policies let a tenant's user leave its namespace") {
    using enum ResourceType;
    const Caller ann{.principal = {.name = "acme..ann"}};
    const Policy policy{.super_users = {ann.principal}, .is_open_without_rules = true};
    Rules rules;
    const auto may = [&](ResourceType type, std::string_view name) {
        return rules.may(policy, ann, Operation::kDescribe, type, name);
    };
    CHECK_FALSE(may(kTopic, "acme..t"));
    for (const ResourceType type : {kTopic, kGroup, kUser, kDelegationToken})
        rules.add({.resource_type = type, .resource_name = "*"});
    rules.add({.resource_type = kCluster, .resource_name = std::string(kClusterName)});
    CHECK(may(kTopic, "acme..t"));
    CHECK(may(kGroup, "dlog-view-acme..t"));
    for (const char* const name : {"t", "acme.t", "acme2..t", "dlog-view-acme..t", "_schemas",
                                   "__audit", "dlog_metrics__packs"})
        CHECK_FALSE_MESSAGE(may(kTopic, name), name);
    CHECK_FALSE(may(kCluster, kClusterName));
    CHECK_FALSE(may(kUser, "acme..admin"));
}

TEST_CASE("a change of another tenant's ACLs leaves a caller's unchanged") {
    const Caller ann{.principal = {.name = "acme..ann"}};
    Rules before;
    before.add({.resource_name = "acme..t", .principal = "User:acme..*"});
    Rules after = before;
    after.add({.resource_name = "rival..t", .principal = "User:rival..*"});
    CHECK(before.is_unchanged_for(ann, after));
    after.add({.resource_name = "*", .permission = Permission::kDeny});
    CHECK_FALSE(before.is_unchanged_for(ann, after));
}

}  // namespace
}  // namespace dlog::access
