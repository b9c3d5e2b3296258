/// Tests the catalog's requests to the controller, and its sweeper, on a simulated cluster.
#include "control/catalog_calls.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>

#include "broker/testing_nodes.h"
#include "control/controller.h"
#include "node/core.h"

namespace dlog::broker::testing {
namespace {

template <class T>
Task<void> store_result(Task<T> task, std::optional<T>* result) {
    *result = co_await std::move(task);
}

struct CatalogNodes : Nodes {
    CatalogNodes() : Nodes(3) { wait_for_all(); }

    node::Core* core(std::int32_t node) { return program(node).node->cores().front(); }
    const metadata::State& state(std::int32_t node) { return core(node)->view->state(); }
    std::int32_t controller() { return core(1)->shared.controller->leader().value().value; }

    /// Runs one of the functions of catalog_calls.h on the node.
    template <class T, class... Request>
    T call_on(std::int32_t node, auto function, Request... request) {
        std::optional<T> result;
        const Instant deadline = core(node)->ports.clock.now() + seconds(10);
        host(node).ports().spawn.spawn(
            store_result(function(core(node), std::move(request)..., deadline), &result));
        REQUIRE(world.run_until([&] { return result.has_value(); }, seconds(30)));
        return *std::move(result);
    }
    TopicId create_hidden(std::int32_t node, std::string history_ms = "5000") {
        const TopicId id = control::random_id(*core(node));
        const metadata::NewTopic topic{.name = "t",
                                       .configs = {{"min.compaction.lag.ms", history_ms}}};
        const auto reply = call_on<metadata::Rejection>(node, control::create_hidden,
                                                        metadata::CreateHidden{{{id, topic}}});
        REQUIRE(reply.message == "");
        REQUIRE(state(node).topic(id) != nullptr);
        return id;
    }
    metadata::ChangeId prepare(std::int32_t node, metadata::TopicChange change) {
        const metadata::ChangeId id = control::random_id(*core(node));
        const metadata::Prepare request{.id = id, .topics = {std::move(change)}};
        REQUIRE(call_on<metadata::PrepareReply>(node, control::prepare_change, request));
        return id;
    }
    metadata::FinishedChange commit(std::int32_t node, metadata::ChangeId id) {
        const metadata::Finish request{.id = id, .commits = true};
        return call_on<metadata::FinishReply>(node, control::finish_change, request).value();
    }
    bool is_deleted_within(std::int32_t node, TopicId id, Duration span) {
        return world.run_until([&] { return state(node).topic(id) == nullptr; }, span);
    }
};

TEST_CASE("a prepared change and the expiry of a dropped topic survive controller failovers") {
    CatalogNodes nodes;
    const std::int32_t first = nodes.controller();
    const std::int32_t node = first % 3 + 1;
    const std::int32_t third = node % 3 + 1;
    const TopicId id = nodes.create_hidden(node);
    const metadata::ChangeId change = nodes.prepare(node, {.id = id});
    nodes.world.crash(nodes.host(first));
    const metadata::FinishedChange outcome = nodes.commit(node, change);
    CHECK(outcome.is_committed);
    CHECK(nodes.call_on<bool>(third, control::catch_up_with_controller));
    CHECK(nodes.state(third).topic("t")->catalog.current.time == outcome.time);
    CHECK(nodes.commit(third, change) == outcome);

    nodes.world.restart(nodes.host(first));
    nodes.wait_for_all();
    nodes.commit(node, nodes.prepare(node, {id, 1, metadata::Visibility::kDropped}));
    const std::int32_t second = nodes.controller();
    const std::int32_t survivor = second % 3 + 1;
    CHECK(!nodes.is_deleted_within(survivor, id, seconds(3)));
    nodes.world.crash(nodes.host(second));
    CHECK(nodes.is_deleted_within(survivor, id, seconds(10)));
}

TEST_CASE("a dropped topic is purged for space only if most of its replicas lack it") {
    CatalogNodes nodes;
    const TopicId id = nodes.create_hidden(1, "3600000");
    nodes.commit(1, nodes.prepare(1, {.id = id}));
    nodes.commit(1, nodes.prepare(1, {id, 1, metadata::Visibility::kDropped}));
    const auto fill_disk = [&](std::int32_t node) {
        sim::HostDisk& disk = nodes.host(node).disk();
        disk.set_capacity(disk.image.used_bytes() + (64 << 10));
    };
    fill_disk(2);
    CHECK(!nodes.is_deleted_within(1, id, seconds(12)));
    fill_disk(3);
    CHECK(nodes.is_deleted_within(1, id, seconds(12)));
}

TEST_CASE("a controller without a quorum does not confirm that a node has caught up") {
    CatalogNodes nodes;
    const std::int32_t controller = nodes.controller();
    CHECK(nodes.call_on<bool>(controller, control::catch_up_with_controller));
    for (std::int32_t node = 1; node <= 3; ++node) {
        if (node != controller) nodes.world.crash(nodes.host(node));
    }
    nodes.world.run_for(seconds(2));
    CHECK(!nodes.call_on<bool>(controller, control::catch_up_with_controller));
}

TEST_CASE("a new topic is deleted after its creator restarts or stays down") {
    CatalogNodes nodes;
    const std::int32_t controller = nodes.controller();
    const std::int32_t creator = controller % 3 + 1;
    const TopicId before_restart = nodes.create_hidden(creator);
    nodes.world.run_for(seconds(3));
    CHECK(nodes.state(controller).topic(before_restart) != nullptr);
    nodes.kill_and_restart(creator);
    CHECK(nodes.is_deleted_within(controller, before_restart, seconds(5)));

    const TopicId before_crash = nodes.create_hidden(creator);
    nodes.world.run_for(seconds(1));
    nodes.world.crash(nodes.host(creator));
    CHECK(!nodes.is_deleted_within(controller, before_crash, seconds(50)));
    CHECK(nodes.is_deleted_within(controller, before_crash, seconds(40)));
}

}  // namespace
}  // namespace dlog::broker::testing
