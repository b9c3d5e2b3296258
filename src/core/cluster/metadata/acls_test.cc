#include "metadata/acls.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

constexpr access::RuleNumbers kReadsTopic{
    .resource_type = 2, .pattern_type = 3, .operation = 3, .permission = 3};
constexpr access::RuleNumbers kAll{
    .resource_type = 1, .pattern_type = 1, .operation = 1, .permission = 1};

CreateAcls::Creation reading(std::string topic) {
    return {.names = {.resource_name = std::move(topic), .principal = "User:ann"},
            .numbers = kReadsTopic};
}

TEST_CASE("rules are added once, and each one is answered by itself") {
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    auto unknown = reading("a");
    unknown.numbers.operation = 99;
    auto nameless = reading("");
    const auto creation = decide(
        cluster.state, CreateAcls{{reading("a"), unknown, nameless, reading("a"), reading("b")}});
    std::vector<ErrorCode> codes;
    for (const Rejection& rejection : creation.reply) {
        codes.push_back(rejection.code);
        CHECK(rejection.message.empty() == (rejection.code == ErrorCode::kNone));
    }
    using enum ErrorCode;
    CHECK(codes == std::vector{kNone, kInvalidRequest, kInvalidRequest, kNone, kNone});
    CHECK(creation.records.size() == 2);
    cluster.apply(creation.records);
    CHECK(cluster.state.rules().size() == 2);
    CHECK(decide(cluster.state, CreateAcls{{reading("a")}}).records.empty());
}

TEST_CASE("filters delete what they match, and say what that was") {
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    (void)cluster.ask(CreateAcls{{reading("a"), reading("b"), reading("c")}});
    const DeleteAcls::Filter only_a{.names = {.resource_name = "a"}, .numbers = kAll};
    const DeleteAcls::Filter all{.names = {}, .numbers = kAll};
    const DeleteAcls::Filter wrong{.names = {}, .numbers = {}};
    const Image before = cluster.state.image();
    const auto deletion = decide(cluster.state, DeleteAcls{{only_a, wrong, only_a}});
    CHECK(deletion.records.size() == 1);
    REQUIRE(deletion.reply.size() == 3);
    CHECK(deletion.reply[0].rules.size() == 1);
    CHECK(deletion.reply[1].rejection.code == ErrorCode::kInvalidRequest);
    // Kafka also reports the ACL for every filter that matches it.
    CHECK(deletion.reply[2].rules == deletion.reply[0].rules);
    cluster.apply(deletion.records);
    CHECK(cluster.state.rules().size() == 2);
    CHECK(cluster.ask(DeleteAcls{{all}})[0].rules.size() == 2);
    CHECK(cluster.state.rules().size() == 0);
    CHECK(before->rules().size() == 3);
}

TEST_CASE("one request changes no more rules than Kafka lets it") {
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    CreateAcls many;
    for (std::size_t i = 0; i <= kAclsPerRequestMax; ++i) {
        many.creations.push_back(reading("t" + std::to_string(i)));
    }
    const CreateAclsReply reply = cluster.ask(many);
    CHECK(reply[kAclsPerRequestMax - 1].code == ErrorCode::kNone);
    CHECK(reply[kAclsPerRequestMax].code == ErrorCode::kPolicyViolation);
    const DeleteAcls all{{{.names = {}, .numbers = kAll}}};
    CHECK(cluster.ask(CreateAcls{{many.creations.back()}})[0].code == ErrorCode::kNone);
    CHECK(cluster.ask(all)[0].rejection.code == ErrorCode::kPolicyViolation);
    CHECK(cluster.state.rules().size() == kAclsPerRequestMax + 1);
}

TEST_CASE("a condition must be valid") {
    auto creation = reading("a");
    creation.names.host = "if user.name == 'ann'";
    TestCluster cluster;
    cluster.add_nodes(1, 1);
    CHECK(cluster.ask(CreateAcls{{creation}})[0].code == ErrorCode::kNone);
    creation.names.host = "if user.team == 'pay'";
    CHECK(cluster.ask(CreateAcls{{creation}})[0].message.contains("user.claims.NAME"));
    CHECK(cluster.state.rules().size() == 1);
}

}  // namespace
}  // namespace dlog::metadata
