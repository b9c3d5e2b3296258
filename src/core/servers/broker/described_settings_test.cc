// Tools read all settings, change one and write all back, so every value from DescribeConfigs must
// be accepted.
#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_node.h"
#include "broker/testing_nodes.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/describe_configs.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace dlog::broker {
namespace {

using port::Task;
using protocol::ErrorCode;
using testing::call;
using testing::Wire;

struct Resource {
    std::int8_t type = testing::kTopicResource;
    std::string name;
};
using Settings = std::vector<std::pair<std::string, std::string>>;

/// Returns the settings that have a value and are not read-only.
Task<Settings> alterable_settings(Wire& wire, Resource resource) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({.resource_type = resource.type, .resource_name = resource.name});
    const auto reply = co_await call(wire, 4, std::move(request));
    const auto& answer = reply.message.results.at(0);
    CHECK(answer.error_code == ErrorCode::kNone);
    Settings settings;
    for (const auto& config : answer.configs) {
        if (!config.read_only && config.value) settings.emplace_back(config.name, *config.value);
    }
    co_return settings;
}

Task<void> set_one(Wire& wire, Resource resource, std::string name, std::string value) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& asked = request.resources.emplace_back();
    asked.resource_type = resource.type;
    asked.resource_name = resource.name;
    asked.configs.push_back({.name = std::move(name), .value = std::move(value)});
    const auto reply = co_await call(wire, 1, std::move(request));
    const auto& answer = reply.message.responses.at(0);
    CHECK_MESSAGE(answer.error_code == ErrorCode::kNone, answer.error_message.value_or(""));
}

Task<void> set_all(Wire& wire, Resource resource, Settings settings) {
    protocol::AlterConfigsRequest request;
    auto& asked = request.resources.emplace_back();
    asked.resource_type = resource.type;
    asked.resource_name = resource.name;
    for (auto& [name, value] : settings) asked.configs.push_back({.name = name, .value = value});
    const auto reply = co_await call(wire, 2, std::move(request));
    const auto& answer = reply.message.responses.at(0);
    CHECK_MESSAGE(answer.error_code == ErrorCode::kNone, answer.error_message.value_or(""));
}

Task<void> give_back(Wire& wire, Resource resource) {
    CAPTURE(resource.name);
    const Settings told = co_await alterable_settings(wire, resource);
    CHECK(!told.empty());
    for (const auto& [name, value] : told) co_await set_one(wire, resource, name, value);
    CHECK(co_await alterable_settings(wire, resource) == told);
    co_await set_all(wire, resource, told);
    CHECK(co_await alterable_settings(wire, resource) == told);
}

Task<void> give_all_back(Wire& wire, std::string node) {
    co_await give_back(wire, {testing::kTopicResource, "t"});
    co_await give_back(wire, {testing::kGroupResource, "g"});
    co_await give_back(wire, {testing::kBrokerResource, node});
    co_await set_one(wire, {testing::kBrokerResource, ""}, "log.retention.ms", "9000000");
    co_await give_back(wire, {testing::kBrokerResource, ""});
}

TEST_CASE("a node that is alone takes back every setting that it describes") {
    // This value is below the minimum for groups, but is still reported for them.
    node::NodeConfig config;
    config.settings = {{"group.consumer.heartbeat.interval.ms", "500"}};
    testing::Cluster cluster(1, config);
    cluster.run([](Wire& wire) { return testing::create_topic(wire, "t", 1); });
    cluster.run([](Wire& wire) { return give_all_back(wire, "1"); });
}

TEST_CASE("the nodes of a cluster take back every setting that they describe") {
    testing::Nodes nodes(3);
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return testing::create_replicated(wire, "t", 2); });
    for (std::int32_t node = 1; node <= 3; ++node) {
        nodes.run(node, [node](Wire& wire) { return give_all_back(wire, std::to_string(node)); });
    }
}

}  // namespace
}  // namespace dlog::broker
