#include "metadata/roles.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "metadata/acls.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

struct RolesFixture {
    TestCluster cluster;
    RolesFixture() { cluster.add_nodes(1, 1); }

    ErrorCode alter(RoleChange change, std::string role, std::string member = {}) {
        const Rejection rejection = cluster.ask(
            AlterRole{.change = change, .role = std::move(role), .member = std::move(member)});
        CHECK(rejection.message.empty() == (rejection.code == ErrorCode::kNone));
        return rejection.code;
    }
    [[nodiscard]] bool may_read(const access::Caller& caller) const {
        return cluster.state.rules().may({}, caller, access::Operation::kRead,
                                         access::ResourceType::kTopic, "sales");
    }
};

TEST_CASE_FIXTURE(RolesFixture, "a role gives its rules to its members until it ends") {
    const access::Rule rule{.resource_name = "sales", .principal = "Role:analyst"};
    cluster.apply({acl_record(rule)});
    const access::Caller ann{.principal = {.name = "ann"}};
    const access::Caller bob{.principal = {.name = "bob"}, .groups = {"ops"}};
    CHECK(alter(RoleChange::kGrant, "analyst", "User:ann") == ErrorCode::kResourceNotFound);
    CHECK(alter(RoleChange::kCreate, "analyst") == ErrorCode::kNone);
    CHECK(alter(RoleChange::kCreate, "analyst") == ErrorCode::kDuplicateResource);
    CHECK(alter(RoleChange::kGrant, "analyst", "User:ann") == ErrorCode::kNone);
    CHECK(alter(RoleChange::kGrant, "analyst", "User:ann") == ErrorCode::kNone);
    CHECK(alter(RoleChange::kGrant, "analyst", "Group:ops") == ErrorCode::kNone);
    CHECK(may_read(ann));
    CHECK(may_read(bob));
    CHECK(alter(RoleChange::kRevoke, "analyst", "User:ann") == ErrorCode::kNone);
    CHECK(alter(RoleChange::kRevoke, "analyst", "User:ann") == ErrorCode::kResourceNotFound);
    CHECK(!may_read(ann));
    CHECK(alter(RoleChange::kDelete, "analyst") == ErrorCode::kNone);
    CHECK(alter(RoleChange::kDelete, "analyst") == ErrorCode::kResourceNotFound);
    CHECK(!may_read(bob));
    CHECK(cluster.state.rules().size() == 0);
}

TEST_CASE_FIXTURE(RolesFixture, "names that nobody could use are refused") {
    for (const std::string& role : {std::string(), std::string("*"), std::string("a\nb"),
                                    std::string("\xff"), std::string(1001, 'a')}) {
        CHECK(alter(RoleChange::kCreate, role) == ErrorCode::kInvalidRequest);
    }
    CHECK(alter(RoleChange::kCreate, std::string(1000, 'a')) == ErrorCode::kNone);
    CHECK(alter(RoleChange::kCreate, "r") == ErrorCode::kNone);
    for (const char* member : {"", "ann", "User:", "User:*", "User:acme..*", "Role:r"}) {
        CHECK(alter(RoleChange::kGrant, "r", member) == ErrorCode::kInvalidRequest);
    }
    CHECK(alter(static_cast<RoleChange>(4), "r") == ErrorCode::kInvalidRequest);
    CHECK(alter(static_cast<RoleChange>(-1), "r") == ErrorCode::kInvalidRequest);
}

}  // namespace
}  // namespace dlog::metadata
