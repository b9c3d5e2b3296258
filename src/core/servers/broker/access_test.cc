// Tests ACLs, users and roles from a client's point of view.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/describe_acls.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/describe_user_scram_credentials.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_config_resources.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::call;
using testing::Cluster;
using testing::Wire;

// ---- ACLs ----

constexpr std::int8_t kAny = 1;
constexpr std::int8_t kMatch = 2;
constexpr std::int8_t kAclTopicType = 2;
constexpr std::int8_t kAll = 2;
constexpr std::int8_t kAllow = 3;

protocol::CreateAclsRequest::AclCreation allow_all(std::string topic, std::string principal) {
    return {.resource_type = kAclTopicType,
            .resource_name = std::move(topic),
            .principal = std::move(principal),
            .host = "*",
            .operation = kAll,
            .permission_type = kAllow};
}

/// Returns the principals of the ACLs that apply to the topic.
Task<std::vector<std::string>> rules_about(Wire& wire, std::string topic) {
    protocol::DescribeAclsRequest request;
    request.resource_type_filter = kAny;
    request.resource_name_filter = std::move(topic);
    request.pattern_type_filter = kMatch;
    request.principal_filter.reset();
    request.host_filter.reset();
    request.operation = kAny;
    request.permission_type = kAny;
    const auto reply = co_await call(wire, 3, std::move(request));
    CHECK(reply.message.error_code == ErrorCode::kNone);
    std::vector<std::string> principals;
    for (const auto& resource : reply.message.resources) {
        for (const auto& acl : resource.acls) principals.push_back(acl.principal);
    }
    co_return principals;
}

Task<void> create_rules(Wire& wire) {
    protocol::CreateAclsRequest request;
    // The test's own client must stay authorized once ACLs exist.
    request.creations = {allow_all("*", "User:ANONYMOUS"), allow_all("orders", "User:ann"),
                         allow_all("", "User:ann")};
    request.creations.push_back({.resource_type = 4,
                                 .resource_name = "kafka-cluster",
                                 .principal = "User:ANONYMOUS",
                                 .host = "*",
                                 .operation = kAll,
                                 .permission_type = kAllow});
    const auto reply = co_await call(wire, 3, request);
    const auto& results = reply.message.results;
    REQUIRE(results.size() == 4);
    CHECK(results[0].error_code == ErrorCode::kNone);
    CHECK(results[0].error_message.value_or("").contains("first ACLs"));
    CHECK(results[1].error_code == ErrorCode::kNone);
    CHECK(!results[1].error_message);
    CHECK(results[2].error_code == ErrorCode::kInvalidRequest);
    CHECK(results[3].error_code == ErrorCode::kNone);
}

Task<void> see_rules(Wire& wire) {
    CHECK(co_await rules_about(wire, "orders") ==
          std::vector<std::string>{"User:ANONYMOUS", "User:ann"});
    CHECK(co_await rules_about(wire, "other") == std::vector<std::string>{"User:ANONYMOUS"});
}

Task<void> delete_rules(Wire& wire) {
    protocol::DeleteAclsRequest request;
    request.filters.push_back({.resource_type_filter = kAny,
                               .resource_name_filter = std::nullopt,
                               .pattern_type_filter = kAny,
                               .principal_filter = "User:ann",
                               .host_filter = std::nullopt,
                               .operation = kAny,
                               .permission_type = kAny});
    request.filters.push_back(request.filters.front());
    request.filters.back().operation = 0;
    const auto reply = co_await call(wire, 3, std::move(request));
    const auto& results = reply.message.filter_results;
    REQUIRE(results.size() == 2);
    CHECK(results[0].error_code == ErrorCode::kNone);
    REQUIRE(results[0].matching_acls.size() == 1);
    CHECK(results[0].matching_acls[0].resource_name == "orders");
    CHECK(results[1].error_code == ErrorCode::kInvalidRequest);
    CHECK(co_await rules_about(wire, "orders") == std::vector<std::string>{"User:ANONYMOUS"});
}

TEST_CASE("rules are there for clients after a stop, a kill and a loss of power") {
    for (const testing::Ending ending : testing::kEndings) {
        const auto way = static_cast<std::uint64_t>(ending);
        CAPTURE(way);
        Cluster cluster(40 + way);
        cluster.run(create_rules);
        cluster.run(see_rules);
        cluster.restart(ending);
        cluster.run(see_rules);
        cluster.run(delete_rules);
    }
}

// ---- users ----

Task<std::vector<ErrorCode>> describe_users(Wire& wire, std::vector<std::string> names) {
    protocol::DescribeUserScramCredentialsRequest request;
    for (std::string& name : names) request.users->push_back({.name = std::move(name)});
    const auto reply = co_await call(wire, 0, std::move(request));
    CHECK(reply.message.error_code == ErrorCode::kNone);
    std::vector<ErrorCode> codes;
    for (const auto& result : reply.message.results) {
        codes.push_back(result.error_code);
        const bool is_found = result.error_code == ErrorCode::kNone;
        CHECK(result.credential_infos.size() == (is_found ? 1 : 0));
        CHECK(result.error_message.has_value() == !is_found);
    }
    co_return codes;
}

Task<void> change_users(Wire& wire) {
    protocol::AlterUserScramCredentialsRequest request;
    request.upsertions.push_back({.name = "ann",
                                  .mechanism = 1,
                                  .iterations = 4096,
                                  .salt = as_bytes("salt"),
                                  .salted_password = as_bytes("salted")});
    request.deletions.push_back({.name = "bob", .mechanism = 1});
    const auto reply = co_await call(wire, 0, std::move(request));
    REQUIRE(reply.message.results.size() == 2);
    CHECK(reply.message.results[0].user == "bob");
    CHECK(reply.message.results[0].error_code == ErrorCode::kResourceNotFound);
    CHECK(reply.message.results[1].error_code == ErrorCode::kNone);
    using enum ErrorCode;
    CHECK(co_await describe_users(wire, {}) == std::vector{kNone});
    CHECK(co_await describe_users(wire, {"ann", "bob", "carl", "carl"}) ==
          std::vector{kNone, kResourceNotFound, kDuplicateResource});
}

TEST_CASE("users are added, described and deleted") {
    Cluster cluster;
    cluster.run(change_users);
}

// ---- roles ----

constexpr std::int8_t kRole = 100;

Task<ErrorCode> alter_role(Wire& wire, std::int8_t operation, std::string value) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = kRole;
    resource.resource_name = "analyst";
    resource.configs.push_back(
        {.name = "members", .config_operation = operation, .value = std::move(value)});
    const auto reply = co_await call(wire, 1, std::move(request));
    co_return reply.message.responses.at(0).error_code;
}

Task<std::string> members(Wire& wire) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back(
        {.resource_type = kRole, .resource_name = "analyst", .configuration_keys = std::nullopt});
    const auto reply = co_await call(wire, 4, std::move(request));
    const auto& result = reply.message.results.at(0);
    if (result.error_code != ErrorCode::kNone) co_return "none";
    co_return result.configs.at(0).value.value_or("null");
}

Task<std::size_t> count_roles(Wire& wire, std::vector<std::int8_t> types) {
    protocol::ListConfigResourcesRequest request;
    request.resource_types = std::move(types);
    const auto reply = co_await call(wire, 1, std::move(request));
    std::size_t count = 0;
    for (const auto& one : reply.message.config_resources) {
        if (one.resource_type == kRole) ++count;
    }
    co_return count;
}

Task<void> change_roles(Wire& wire) {
    constexpr std::int8_t kSet = 0;
    constexpr std::int8_t kDelete = 1;
    constexpr std::int8_t kAppend = 2;
    CHECK(co_await members(wire) == "none");
    CHECK(co_await alter_role(wire, kAppend, "User:ann") == ErrorCode::kResourceNotFound);
    CHECK(co_await alter_role(wire, kSet, "") == ErrorCode::kNone);
    CHECK(co_await members(wire) == "");
    CHECK(co_await alter_role(wire, kAppend, "User:ann") == ErrorCode::kNone);
    CHECK(co_await alter_role(wire, kAppend, "Group:ops") == ErrorCode::kNone);
    CHECK(co_await members(wire) == "Group:ops\nUser:ann");
    CHECK(co_await count_roles(wire, {kRole}) == 1);
    // Kafka clients do not know this type.
    CHECK(co_await count_roles(wire, {}) == 0);
    CHECK(co_await alter_role(wire, kDelete, "") == ErrorCode::kNone);
    CHECK(co_await members(wire) == "none");
}

TEST_CASE("roles are altered, described and listed as settings") {
    Cluster cluster;
    cluster.run(change_roles);
}

Task<void> try_to_gain_privileges(Wire& wire) {
    constexpr std::int8_t kCluster = 4;
    constexpr std::int8_t kAlterConfigs = 11;
    protocol::CreateAclsRequest rule;
    rule.creations.push_back({.resource_type = kCluster,
                              .resource_name = "kafka-cluster",
                              .principal = "User:ANONYMOUS",
                              .host = "*",
                              .operation = kAlterConfigs,
                              .permission_type = kAllow});
    const auto created = co_await call(wire, 3, rule);
    CHECK(created.message.results.at(0).error_code == ErrorCode::kNone);
    CHECK(co_await alter_role(wire, 0, "") == ErrorCode::kClusterAuthorizationFailed);
    const auto refused = co_await call(wire, 3, rule);
    CHECK(refused.message.results.at(0).error_code == ErrorCode::kClusterAuthorizationFailed);
}

TEST_CASE("whoever may alter settings may not give roles or add rules") {
    Cluster cluster;
    cluster.run(try_to_gain_privileges);
}

}  // namespace
}  // namespace dlog::broker
