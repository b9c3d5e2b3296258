#include "console/monitor/report.h"

#include <doctest/doctest.h>

#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "console/monitor/health_checks.h"
#include "console/monitor/report_json.h"
#include "console/monitor/testing_snapshots.h"

namespace dlog::monitor {
namespace {

using testing::led;
using testing::Scene;
using testing::shop;

TEST_CASE("a report holds what happened a second between two looks") {
    const Report report = compare(shop(100, 50).at(0), shop(300, 60).at(2));
    REQUIRE(report.topics.size() == 1);
    const TopicRow& topic = report.topics[0];
    CHECK(topic.records == 305);
    CHECK(topic.records_in == 100);
    CHECK(topic.bytes_in == 2'000);
    CHECK(topic.records_out == 5);
    CHECK(topic.size_bytes == 6'100);
    REQUIRE(report.groups.size() == 1);
    CHECK(report.groups[0].lag == 240);
    CHECK(report.groups[0].lag_change == 95);
    CHECK(report.groups[0].records_out == 5);
    REQUIRE(report.nodes.size() == 1);
    CHECK(report.nodes[0].leads == 2);
    CHECK(report.nodes[0].records_in == 100);
    CHECK(report.nodes[0].free_bytes == 500);
    CHECK_FALSE(report.nodes[0].bytes_in);
    CHECK(report.requests.empty());
    CHECK_FALSE(report.has_metrics);
}

TEST_CASE("what is gone, deleted by retention or without a leader makes no rates") {
    Scene before = shop(100, 50);
    Scene now = shop(100, 20);  // An offset reset moved the group back.
    now.topics["orders"][0].leader_bytes = 7;
    now.topics["new"] = {PartitionSnapshot()};
    before.topics["gone"] = {led(0, 9)};
    now.groups["other"] = {.members = 0, .committed = {{"gone", 3}, {"new", 1}}};
    const Report report = compare(before.at(0), now.at(1));
    REQUIRE(report.topics.size() == 2);
    CHECK(report.topics[0].name == "new");
    CHECK(report.topics[0].records == 0);
    CHECK(report.topics[0].size_bytes == -1);
    CHECK(report.topics[1].bytes_in == 0);
    CHECK(report.topics[1].records_out == 0);
    CHECK(report.groups[0].lag_change == 0);
    CHECK(report.groups[1].lag == 0);
    CHECK(report.groups[1].lag_change == 0);
}

TEST_CASE("a later topic of the same name is not compared with the earlier one") {
    Scene now = shop(900, 800);
    now.generation = 2;
    const Report report = compare(shop(100, 50).at(0), now.at(1));
    CHECK(report.records_in == 910);
    CHECK(report.records_out == 0);
}

Counters counters(double produced, double slow) {
    const double requests = produced / 100;
    const double infinity = std::numeric_limits<double>::infinity();
    return {.bytes_in = produced,
            .bytes_out = produced / 20,
            .cpu_seconds = produced / 10'000,
            .requests = {{"Produce",
                          requests,
                          {{0.001, requests - slow}, {0.002, requests}, {infinity, requests}}},
                         {"Fetch", 10},
                         {"Metadata", produced / 1'000}}};
}

TEST_CASE("with counters a report has bytes, cpu and latencies of the requests that came") {
    Scene before;
    Scene now;
    before.node.counters = counters(0, 0);
    now.node.counters = counters(10'000, 50);
    const Report report = compare(before.at(0), now.at(1));
    CHECK(report.has_metrics);
    CHECK(report.nodes[0].bytes_in == 10'000);
    CHECK(report.nodes[0].bytes_out == 500);
    CHECK(*report.nodes[0].cpu_percent == doctest::Approx(100));
    CHECK(requests_json(report) ==
          R"([{"api":"Metadata","per_second":10.0,"p50_ms":null,"p99_ms":null},)"
          R"({"api":"Produce","per_second":100.0,"p50_ms":1.000,"p99_ms":1.980}])");
}

TEST_CASE("no sum has a topic or a group that the user may not see") {
    const auto scene = [](std::int64_t records) {
        Scene all = shop(records, records / 2);
        all.topics["secret"] = {led(0, records * 1'000), PartitionSnapshot()};
        all.groups["billing"].committed["secret"] = records;
        all.groups["secret"] = {.committed = {{"orders", records}}};
        all.node.counters = counters(static_cast<double>(records), 0);
        all.node.free_bytes = 0;
        return all;
    };
    const auto is_open = [](std::string_view name) { return name != "secret"; };
    VisibleScope scope([&](const Topic& topic) { return is_open(topic.name); }, is_open, false);
    const SnapshotPtr before = scene(0).at(0);
    const SnapshotPtr now = scene(100).at(1);
    const Report report = compare({.earlier = {before}, .before = before, .now = now}, scope);
    CHECK(report.records_in == 100);
    CHECK(report.records_out == 50);
    CHECK(report.nodes[0].leads == 2);
    CHECK(report.nodes[0].records_in == 100);
    CHECK(report.nodes[0].free_bytes == -1);
    CHECK(report.topics.at(0).size_bytes == -1);
    CHECK(report.topics.at(0).records_out == 50);
    CHECK(report.groups.at(0).lag == 50);
    CHECK(report.requests.empty());
    CHECK_FALSE(report_json(report).contains("secret"));
    CHECK(find_problems(*now, report, scope).empty());
}

std::vector<Problem> problems_of(const Scene& before, const Scene& now, std::int64_t second = 30) {
    VisibleScope everything;
    return find_problems(now.look_at(second), compare(before.at(0), now.at(second)), everything);
}

TEST_CASE("a group falls behind only if it lacks more than its next commits bring") {
    // The group commits every five seconds, and the second snapshot was taken just before a commit.
    CHECK(problems_of(shop(1'000, 1'000), shop(4'000, 3'500)).empty());
    CHECK(
        problems_of(shop(1'000, 1'000), shop(4'000, 1'600)) ==
        std::vector<Problem>{
            {Problem::Level::kWarning,
             "Consumer group billing is falling behind: it consumes 20 of 100 records per second.",
             "dlog group describe billing"}});
    CHECK(problems_of(shop(9'000, 0), shop(9'200, 0), 2).empty());
    Scene stopped = shop(4'000, 1'000);
    stopped.groups["billing"].members = 0;
    CHECK(problems_of(shop(1'000, 1'000), stopped).empty());
}

TEST_CASE("the name of a group cannot end the quotes of its command, nor be an option") {
    Scene before = shop(0, 0);
    Scene now = shop(4'000, 0);
    before.groups = now.groups = {{"-a'; rm \\'x\n", {.committed = {{"orders", 0}}}}};
    CHECK(problems_of(before, now).at(0).command ==
          R"(dlog group describe -- '-a'\''; rm '\\''\''x'\\'x0a')");
}

TEST_CASE("a tiered topic has its remote size beside its disk usage, and can cause a warning") {
    Scene scene{.topics = {{"a", {led(0, 9, 10), led(0, 9, 20)}}}};
    for (PartitionSnapshot& partition : scene.topics["a"]) partition.remote_bytes = 500;
    const TopicRow row = compare(scene.at(0), scene.at(1)).topics.at(0);
    CHECK(row.size_bytes == 30);
    CHECK(row.remote_bytes == 1'000);
    CHECK(problems_of(scene, scene).empty());
    scene.topics["a"][1].has_tier_problem = true;
    CHECK(problems_of(scene, scene) ==
          std::vector<Problem>{{Problem::Level::kWarning,
                                "1 partition of a has failing or delayed tiered storage.",
                                "dlog tier status a"}});
}

TEST_CASE("faults come first, and one problem stands for all partitions") {
    Scene scene{.topics = {{"a", {PartitionSnapshot(), PartitionSnapshot()}},
                           {"b", {PartitionSnapshot(), led(0, 1)}}}};
    scene.topics["b"][1].lacks_replicas = true;
    scene.node.free_bytes = 70;
    std::vector<std::string> texts;
    for (const Problem& problem : problems_of(scene, scene)) texts.push_back(problem.text);
    CHECK(texts == std::vector<std::string>{
                       "3 partitions of a and 1 other topic have no leader and are offline.",
                       "The disk of node 1 is 93 % full.",
                       "1 partition of b is under-replicated."});
}

}  // namespace
}  // namespace dlog::monitor
