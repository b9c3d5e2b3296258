#include "console/access_edit.h"

#include <doctest/doctest.h>

#include <string>

#include "access/entries.h"

namespace dlog::console {
namespace {

access::Rule cluster_rule(std::string principal,
                          access::Permission permission = access::Permission::kAllow) {
    return {.resource_type = access::ResourceType::kCluster,
            .resource_name = std::string(access::kClusterName),
            .principal = std::move(principal),
            .permission = permission};
}

std::string rule_edit(const std::string& action, const access::Rule& rule) {
    return R"({"action":")" + action + R"(","rules":[)" + access::rule_json(rule) + "]}";
}

struct EditedCluster {
    /// Returns the effect for the user ann.
    std::expected<EditEffect, std::string> predict(const std::string& body) const {
        const auto edit = parse_access_edit(sasl::Json::parse(body).value());
        if (!edit) return std::unexpected(edit.error());
        return effect_of(*edit, access, policy, {.principal = {.name = "ann"}});
    }
    bool locks_out(const std::string& body) const { return predict(body).value().locks_out; }

    Access access{metadata::State()};
    access::Policy policy{.is_open_without_rules = true};
};

TEST_CASE("the first ACL locks out a caller whom it does not name, except a super user") {
    EditedCluster cluster;
    CHECK(cluster.locks_out(rule_edit("add-acls", cluster_rule("User:bob"))));
    CHECK_FALSE(cluster.locks_out(rule_edit("add-acls", cluster_rule("User:ann"))));
    cluster.policy.super_users.push_back({.name = "ann"});
    CHECK_FALSE(cluster.locks_out(rule_edit("add-acls", cluster_rule("User:bob"))));
}

TEST_CASE("every way to lose the privilege to manage ACLs is a lockout") {
    EditedCluster cluster;
    cluster.access.users = {"ann", "bob"};
    access::Rules& rules = cluster.access.rules;
    rules.add_role("admin");
    rules.add_role("banned");
    rules.add_member("admin", "User:ann");
    rules.add(cluster_rule("Role:admin"));
    rules.add(cluster_rule("Role:banned", access::Permission::kDeny));
    CHECK(cluster.locks_out(rule_edit("delete-acls", cluster_rule("Role:admin"))));
    CHECK(cluster.locks_out(
        rule_edit("add-acls", cluster_rule("User:*", access::Permission::kDeny))));
    CHECK(cluster.locks_out(R"({"action":"delete-role","role":"admin"})"));
    CHECK(cluster.locks_out(R"({"action":"revoke-role","role":"admin","member":"ann"})"));
    CHECK(cluster.locks_out(R"({"action":"grant-role","role":"banned","member":"ann"})"));
    CHECK(cluster.locks_out(R"({"action":"delete-user","user":"ann"})"));
    CHECK_FALSE(cluster.locks_out(R"({"action":"delete-user","user":"bob"})"));
    CHECK_FALSE(cluster.locks_out(R"({"action":"delete-role","role":"banned"})"));
}

TEST_CASE("deleting the last ACL warns that it opens the cluster") {
    EditedCluster cluster;
    cluster.access.rules.add(cluster_rule("User:ann"));
    const auto effect = cluster.predict(rule_edit("delete-acls", cluster_rule("User:ann")));
    CHECK_FALSE(effect.value().locks_out);
    CHECK(effect->warnings.at(0).starts_with("No ACL will remain"));
}

TEST_CASE("an edit that would not do what it says is rejected") {
    EditedCluster cluster;
    cluster.access.users = {"bob"};
    access::Rule by_name = cluster_rule("User:ann");
    by_name.host = "example.org";
    access::Rule unmatched = cluster_rule("User:ann");
    unmatched.operation = access::Operation::kRead;
    for (const std::string& body :
         {std::string(R"({"action":"create-user","user":"bob","password":"p"})"),
          std::string(R"({"action":"set-password","user":"cy","password":"p"})"),
          std::string(R"({"action":"set-password","user":"bob"})"),
          std::string(R"({"action":"add-acls","rules":[7]})"), std::string(R"({"action":"grant"})"),
          rule_edit("add-acls", by_name), rule_edit("add-acls", unmatched),
          rule_edit("add-acls", cluster_rule("Group:bi")),
          rule_edit("add-acls", cluster_rule("Role:missing")),
          rule_edit("delete-acls", cluster_rule("User:ann"))}) {
        CHECK_MESSAGE(!cluster.predict(body).has_value(), body);
    }
}

}  // namespace
}  // namespace dlog::console
