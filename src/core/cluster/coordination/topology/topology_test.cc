#include "coordination/topology/topology.h"

#include <doctest/doctest.h>

#include "base/random.h"
#include "coordination/topology/task_assignor.h"

namespace dlog::topology {
namespace {

/// "left" is repartitioned and then joined with "right", with a store.
Topology join_topology() {
    return {.subtopologies = {{.subtopology_id = "0",
                               .source_topics = {"left"},
                               .repartition_sink_topics = {"moved"}},
                              {.subtopology_id = "1",
                               .source_topics = {"right"},
                               .state_changelog_topics = {{.name = "store"}},
                               .repartition_source_topics = {{.name = "moved"}},
                               .copartition_groups = {
                                   {.source_topics = {0}, .repartition_source_topics = {0}}}}}};
}

Layout layout_with(const Topology& topology, std::map<std::string_view, std::int32_t> topics) {
    REQUIRE(check_topology(topology).has_value());
    return lay_out(topology, [&](std::string_view name) { return topics[name]; });
}

TEST_CASE("a topology runs once its sources exist, and its internal topics have the right sizes") {
    Topology topology = join_topology();
    CHECK(layout_with(topology, {{"left", 8}}).status ==
          Status{StatusCode::kMissingSourceTopics, "Source topics are missing: right."});
    const Layout waiting = layout_with(topology, {{"left", 8}, {"right", 3}});
    CHECK(waiting.status->code == StatusCode::kMissingInternalTopics);
    CHECK(waiting.tasks.empty());
    CHECK(waiting.missing_topics ==
          std::vector<TopicInfo>{{"moved", 3, 0, {}}, {"store", 3, 0, {}}});
    const Layout ready =
        layout_with(topology, {{"left", 8}, {"right", 3}, {"moved", 3}, {"store", 3}});
    CHECK(ready.tasks == std::vector<TaskGroup>{{"0", 8, false}, {"1", 3, true}});
    CHECK(layout_with(topology, {{"left", 8}, {"right", 3}, {"store", 4}}).status->code ==
          StatusCode::kIncorrectlyPartitionedTopics);

    topology.subtopologies[1].repartition_source_topics[0].partitions = 5;
    CHECK(layout_with(topology, {{"left", 8}, {"right", 3}}).status->detail.contains("joined"));
    topology = join_topology();
    topology.subtopologies[1].copartition_groups.clear();
    CHECK(layout_with(topology, {{"left", 8}, {"right", 3}}).missing_topics ==
          std::vector<TopicInfo>{{"moved", 8, 0, {}}, {"store", 8, 0, {}}});
    CHECK(layout_with(topology, {{"left", 15'000}, {"right", 3}}).status->detail.contains("limit"));
}

TEST_CASE("an invalid topology is rejected with the reason") {
    const auto error_after = [](auto change) {
        Topology topology = join_topology();
        change(topology.subtopologies[0], topology.subtopologies[1]);
        const auto checked = check_topology(topology);
        return checked ? "" : checked.error();
    };
    CHECK(error_after([](auto& a, auto&) { a.source_topic_regex = {".*"}; }).contains("pattern"));
    CHECK(error_after([](auto& a, auto&) { a.source_topics = {"right"}; }).contains("twice"));
    CHECK(error_after([](auto& a, auto&) { a.subtopology_id = "1"; }).contains("unique"));
    CHECK(error_after([](auto& a, auto&) { a.source_topics = {"__tiers"}; }).contains("reserved"));
    CHECK(error_after([](auto& a, auto&) { a.repartition_sink_topics = {}; }).contains("writer"));
    CHECK(error_after([](auto&, auto& b) {
              b.repartition_sink_topics = {"moved"};
          }).contains("itself"));
    CHECK(error_after([](auto&, auto& b) {
              b.copartition_groups[0].source_topics = {1};
          }).contains("unknown topic"));
}

TEST_CASE("tasks stay balanced, few move, and standbys are in other processes") {
    const std::vector<TaskGroup> groups = {{"0", 13, false}, {"1", 10, true}};
    const std::vector<std::string> processes = {"p", "q", "r", "s"};
    Random random(1);
    std::vector<std::pair<std::string_view, TaskAssignment>> members;
    for (int round = 0; round < 200; ++round) {
        const bool joins = members.size() < 2 || (members.size() < 9 && random.below(2) == 0);
        if (joins) members.emplace_back(processes[random.below(4)], TaskAssignment{});
        if (!joins)
            members.erase(members.begin() +
                          static_cast<std::ptrdiff_t>(random.below(members.size())));
        std::vector<TaskMember> inputs;
        std::set<std::string_view> running;
        for (const auto& [process, tasks] : members) {
            inputs.push_back({process, &tasks});
            running.insert(process);
        }
        const std::vector<TaskAssignment> next = assign_tasks(groups, inputs, 1);
        std::set<Task> active;
        std::set<std::pair<std::string_view, Task>> hosted;
        std::size_t moved = 0;
        for (std::size_t i = 0; i < next.size(); ++i) {
            CHECK(next[i].active.size() - (23 / next.size()) <= 1);
            for (const Task& task : next[i].active) CHECK(active.insert(task).second);
            for (const Task& task : members[i].second.active)
                moved += 1 - next[i].active.count(task);
            for (const auto* const role : {&next[i].active, &next[i].standby}) {
                for (const Task& task : *role) CHECK(hosted.emplace(members[i].first, task).second);
            }
            members[i].second = next[i];
        }
        CHECK(active.size() == 23);
        CHECK(hosted.size() == (running.size() > 1 ? 33 : 23));
        CHECK(moved <= (joins ? (23 / next.size()) + 1 : 0));
    }
}

}  // namespace
}  // namespace dlog::topology
