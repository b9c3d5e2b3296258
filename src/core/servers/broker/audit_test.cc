// Tests that changes and denied requests are written to the topic __audit.
#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/testing_node.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/metadata.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::call;
using testing::Cluster;
using testing::create_topic;
using testing::Wire;

/// Adds an ACL for anonymous clients.
Task<void> add_rule(Wire* wire, std::string topic, access::Operation operation) {
    protocol::CreateAclsRequest request;
    auto& rule = request.creations.emplace_back();
    rule.resource_type = static_cast<std::int8_t>(access::ResourceType::kTopic);
    rule.resource_pattern_type = static_cast<std::int8_t>(access::PatternType::kLiteral);
    rule.resource_name = std::move(topic);
    rule.principal = "User:ANONYMOUS";
    rule.host = "*";
    rule.operation = static_cast<std::int8_t>(operation);
    rule.permission_type = static_cast<std::int8_t>(access::Permission::kAllow);
    const auto reply = co_await call(*wire, 3, std::move(request));
    CHECK(reply.message.results.at(0).error_code == ErrorCode::kNone);
}

Task<void> list_dir(port::Disk* disk, std::string path, std::vector<std::string>* names) {
    auto listed = co_await disk->list(std::move(path));
    CHECK(listed.has_value());
    if (listed) *names = *std::move(listed);
}

/// The bytes of the topic's only partition.
std::string text_of_audit(Cluster& cluster) {
    const std::string dir = "data/topics/__audit";
    std::vector<std::string> partitions;
    cluster.host.ports().spawn.spawn(list_dir(&cluster.host.ports().disk, dir, &partitions));
    CHECK(cluster.world.run_until([&] { return !partitions.empty(); }, seconds(10)));
    const auto bytes =
        cluster.host.disk().contents(dir + "/" + partitions.at(0) + "/00000000000000000000.log");
    return {bytes.begin(), bytes.end()};
}

bool has(std::string_view text, std::string_view part) {
    return text.find(part) != std::string_view::npos;
}

Task<void> change_and_be_rejected(Wire& wire) {
    co_await create_topic(wire, "before", 1);
    co_await create_topic(wire, "orders", 1);
    co_await add_rule(&wire, "orders", access::Operation::kDelete);
    const auto refused = co_await testing::produce(wire, "orders", 0, testing::batch_of({"a"}));
    CHECK(refused.error_code == ErrorCode::kTopicAuthorizationFailed);
    protocol::DeleteTopicsRequest deletion;
    deletion.topics.emplace_back().name = "orders";
    deletion.timeout_ms = 1'000;
    const auto deleted = co_await call(wire, 6, std::move(deletion));
    CHECK(deleted.message.responses.at(0).error_code == ErrorCode::kNone);
    // Only super users can see the audit record.
    protocol::MetadataRequest request;
    request.topics.emplace().emplace_back().name = "__audit";
    const auto metadata = co_await call(wire, 12, std::move(request));
    CHECK(metadata.message.topics.at(0).error_code == ErrorCode::kTopicAuthorizationFailed);
}

TEST_CASE("from the first rule on changes are written down before they are answered") {
    Cluster cluster;
    cluster.run(change_and_be_rejected);
    const std::string text = text_of_audit(cluster);
    CHECK_MESSAGE(has(text, R"("action":"CreateAcls")"), text);
    CHECK_MESSAGE(has(text, R"("event":"refusal","principal":"User:ANONYMOUS")"), text);
    CHECK_MESSAGE(has(text, R"("resources":"topic:orders","outcome":"write is not allowed")"),
                  text);
    CHECK_MESSAGE(has(text, R"("action":"DeleteTopics","resources":"topic:orders",)"
                            R"("outcome":"done")"),
                  text);
    // No ACL existed at that time.
    CHECK_FALSE(has(text, "topic:before"));
    cluster.stop();
}

Task<void> try_to_delete_audit(Wire& wire) {
    wire.client_id = "__admin_client";
    co_await add_rule(&wire, "orders", access::Operation::kDescribe);
    protocol::MetadataRequest request;
    request.topics.emplace().emplace_back().name = "__audit";
    const auto seen = co_await call(wire, 12, std::move(request));
    CHECK(seen.message.topics.at(0).error_code == ErrorCode::kNone);
    protocol::DeleteTopicsRequest deletion;
    deletion.topics.emplace_back().name = "__audit";
    auto& by_id = deletion.topics.emplace_back();
    by_id.name = std::nullopt;
    by_id.topic_id = seen.message.topics.at(0).topic_id;
    deletion.timeout_ms = 1'000;
    const auto reply = co_await call(wire, 6, std::move(deletion));
    CHECK(reply.message.responses.size() == 2);
    for (const auto& answer : reply.message.responses) {
        CHECK(answer.error_code == ErrorCode::kTopicAuthorizationFailed);
    }
}

TEST_CASE("no super user deletes the audit") {
    node::NodeConfig config;
    config.access.super_users.emplace_back();
    Cluster cluster(1, std::move(config));
    cluster.run(try_to_delete_audit);
    cluster.stop();
}

Task<void> be_rejected_often(Wire& wire) {
    co_await create_topic(wire, "orders", 1);
    co_await add_rule(&wire, "orders", access::Operation::kDescribe);
    for (int i = 0; i < 1'000; ++i) {
        (void)co_await testing::produce(wire, "orders", 0, testing::batch_of({"a"}));
    }
    co_await port::sleep_for(wire.ports.clock, seconds(2));
    (void)co_await testing::produce(wire, "orders", 0, testing::batch_of({"a"}));
    co_await port::sleep_for(wire.ports.clock, seconds(2));
}

TEST_CASE("of a flood of refusals most are counted") {
    Cluster cluster;
    cluster.run(be_rejected_often);
    const std::string text = text_of_audit(cluster);
    std::size_t rejections = 0;
    for (std::size_t at = text.find("refusal"); at != std::string::npos;
         at = text.find("refusal", at + 1)) {
        ++rejections;
    }
    CHECK(rejections >= 2);
    CHECK(rejections < 900);
    CHECK(has(text, "\"passed_over\":"));
    cluster.stop();
}

Task<ErrorCode> delete_topics(Wire& wire, std::vector<std::string> names) {
    protocol::DeleteTopicsRequest deletion;
    for (std::string& name : names) deletion.topics.emplace_back().name = std::move(name);
    deletion.timeout_ms = 1'000;
    const auto deleted = co_await call(wire, 6, std::move(deletion));
    co_return deleted.message.responses.at(0).error_code;
}

Task<void> hide_a_change_in_a_flood(Wire& wire) {
    co_await create_topic(wire, "orders", 1);
    co_await add_rule(&wire, "orders", access::Operation::kDelete);
    std::vector<std::string> names{std::string(9'000, 'x')};
    for (int i = 0; i < 500; ++i) {
        const ErrorCode error = co_await delete_topics(wire, names);
        CHECK(error == ErrorCode::kTopicAuthorizationFailed);
    }
    names.emplace_back("orders");
    (void)co_await delete_topics(wire, names);
}

TEST_CASE("changes that are refused do not fill the disk, nor hide one that is allowed") {
    Cluster cluster;
    cluster.run(hide_a_change_in_a_flood);
    const std::string text = text_of_audit(cluster);
    CHECK(text.size() < 200'000);
    CHECK(has(text, R"("action":"DeleteTopics","resources":"topic:orders, topic:xxx)"));
    cluster.stop();
}

}  // namespace
}  // namespace dlog::broker
