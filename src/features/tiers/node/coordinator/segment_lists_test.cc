/// Tests the lists on complete nodes in the simulator. The nodes have no `tier.url`, so nothing
/// else changes the lists.
#include "tiers/node/coordinator/segment_lists.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "broker/testing_nodes.h"
#include "broker/testing_tiers.h"
#include "node/core.h"
#include "protocol/messages/delete_topics.h"
#include "record/builder.h"
#include "tiers/node/coordinator/coordinators.h"
#include "tiers/node/coordinator/list_objects.h"

namespace dlog::tiercoordinator {
namespace {

using namespace broker::testing;
using tiers::ListFault;
using Segments = std::vector<tiers::RemoteSegment>;

template <class T>
Task<void> store_outcome(Task<T> task, std::optional<T>* outcome) {
    *outcome = co_await std::move(task);
}

Task<void> expect_deletion(Wire& wire, std::string topic, ErrorCode expected) {
    wire.client_id = "__admin_client";
    protocol::DeleteTopicsRequest request;
    request.topic_names = {topic};
    request.timeout_ms = 5'000;
    const auto reply = co_await call(wire, 5, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == expected);
}

/// Has the topic "t", whose list is claimed. Each segment has ten offsets.
struct ListNodes : MemoryStore, Nodes {
    explicit ListNodes(std::int32_t count = 1) : Nodes(count) {
        wait_for_all();
        run(1, [](Wire& wire) { return create_replicated(wire, "t", 1, {{"retention.ms", "7"}}); });
        key = {core().view->find(std::string_view("t"))->topic->id, PartitionId(0)};
        owner = {core().view->state().cluster_id(), key.topic, key.partition};
        take_over(1);
    }

    node::Core& core(std::size_t number = 0) { return *program(at).node->cores()[number]; }
    SegmentLists& lists(std::size_t number = 0) {
        SegmentLists& part = core(number).part<SegmentLists>();
        part.set_store(stores.emplace_back(open(world, host(at), core(number).ports.clock)).get());
        return part;
    }
    template <class T>
    T await(Task<T> task, std::size_t number = 0) {
        std::optional<T> outcome;
        core(number).ports.spawn.spawn(store_outcome(std::move(task), &outcome));
        REQUIRE_MESSAGE(world.run_until([&] { return outcome.has_value(); }, seconds(60)),
                        world.last_lines(20));
        return *outcome;
    }
    template <class T>
    T succeed(Task<Result<T>> task, std::size_t number = 0) {
        const Result<T> result = await(std::move(task), number);
        REQUIRE_MESSAGE(result.has_value(), result.error().text, world.last_lines(20));
        return result.value();
    }
    void take_over(std::int32_t epoch) {
        claim = {key, succeed(lists().claim(key, {.epoch = LeaderEpoch(epoch)}))->claim};
    }
    Segments upload(std::int64_t from, std::int64_t to) {
        Segments segments;
        for (std::int64_t start = from; start < to; start += 10) {
            segments.push_back({.id = {owner, Offset(start), claim.id, {1}, ++uploads},
                                .end = Offset(start + 10),
                                .max_timestamp = {start}});
            objects[tiers::log_object_name(segments.back().id)] = "batches";
            objects[tiers::index_object_name(segments.back().id)] = "index";
        }
        return segments;
    }
    std::int64_t count(std::string_view part) const {
        return std::ranges::count_if(
            objects, [part](const auto& one) { return one.first.find(part) != std::string::npos; });
    }
    void collect() {
        for (const std::size_t number : {0U, 1U}) succeed(lists(number).collect(), number);
    }
    void collect_after_delay() {
        collect();
        world.run_for(node::TierSettings().delete_delay);
        collect();
    }
    /// Returns the entries as a reader finds them that has only the store.
    Segments in_store() {
        objects::Store* const store =
            stores.emplace_back(open(world, host(at), core().ports.clock)).get();
        const auto list =
            await(read_partition_manifest(store, owner)).value().manifest.value().list;
        Segments all;
        for (const tiers::ListPage& page : list.pages) {
            std::ranges::copy(await(read_page(store, owner, page)).value(), back_inserter(all));
        }
        std::ranges::copy(list.recent, back_inserter(all));
        return all;
    }
    Segments listed() {
        return succeed(lists().search(key, Offset(0), Offset(INT64_MAX), SIZE_MAX));
    }

    std::int32_t at = 1;  ///< The node that sends the requests.
    tiers::PartitionKey key;
    tiers::Owner owner;
    Claim claim;
    std::uint64_t uploads = 0;
    std::vector<objects::StorePtr> stores;
};

TEST_CASE_FIXTURE(ListNodes, "entries move to pages, and the store follows the list") {
    Segments all;
    for (std::int64_t start = 0; start < 21'000; start += 7'000) {
        const Segments added = upload(start, start + 7'000);
        CHECK_MESSAGE(succeed(lists().add(claim, added))->recent.empty(),
                      "it would stay in memory");
        succeed(lists().add(claim, added));
        std::ranges::copy(added, back_inserter(all));
    }
    const ListPtr list = succeed(lists().publish(claim));
    CHECK(list->pages.size() == 3);
    CHECK(list->recent.empty());
    CHECK(!list->needs_manifest());
    CHECK(in_store() == all);
    const auto is_late = [](const tiers::Extent& one) { return one.max_timestamp.ms >= 15'005; };
    CHECK(succeed(lists(1).search(key, Offset(0), list->end, 1, is_late), 1) ==
          Segments{all[1'501]});

    succeed(lists().trim(claim, Offset(10'015)));
    const Segments tail = upload(12'000, 12'020);
    CHECK(await(lists().replace_tail(claim, Offset(12'005), {})).error().fault ==
          ListFault::kConflict);
    succeed(lists().replace_tail(claim, Offset(12'000), tail));
    succeed(lists().replace_tail(claim, Offset(12'000), tail));
    all = Segments(all.begin() + 1'001, all.begin() + 1'200);
    std::ranges::copy(tail, back_inserter(all));
    CHECK(listed() == all);
    collect_after_delay();
    CHECK_MESSAGE(count(".log") == 2'102, "the manifest still has the unlisted segments");
    succeed(lists().publish(claim));
    collect();
    CHECK(count(".log") == 2'102);
    collect_after_delay();
    CHECK(count(".log") == 201);
    CHECK(count(".meta") == 201);
    CHECK(count("/pages/") == 1);
    CHECK(count("/manifests/") == 1);
    CHECK(in_store() == all);
    for (const auto& one : all) CHECK(objects.contains(tiers::log_object_name(one.id)));
}

TEST_CASE_FIXTURE(ListNodes, "a reader ignores a half-written manifest and one that arrives late") {
    succeed(lists().publish(claim));
    const auto early = objects;
    const Segments added = upload(0, 20);
    succeed(lists().add(claim, added));
    const ListPtr list = succeed(lists().publish(claim));
    objects.insert(early.begin(), early.end());
    const std::string prefix = tiers::partition_manifest_prefix(owner);
    objects[tiers::manifest_name(prefix, {list->claim, list->sequence, UINT64_MAX})] = "DLTL";
    CHECK(in_store() == added);
    succeed(lists().trim(claim, Offset(1)));
    succeed(lists().publish(claim));
    CHECK(count("/manifests/") == 1);
}

TEST_CASE_FIXTURE(ListNodes,
                  "orphans of older claims are deleted, unless the list is behind the store") {
    const Segments added = upload(0, 200);
    succeed(lists().add(claim, added));
    upload(50, 60);
    upload(200, 210);  // It is beyond the list's end.
    take_over(2);
    upload(60, 70);  // It may still be listed.
    succeed(lists().publish(claim));
    const std::string ahead =
        tiers::manifest_name(tiers::partition_manifest_prefix(owner), {claim.id, 1'000, 0});
    objects[ahead] = "";
    CHECK(await(lists().remove_orphans(key)).error().text.starts_with(ahead));
    objects.erase(ahead);
    const std::string conflict = "clusters/" + owner.cluster_id + "/nodes/conflict";
    CHECK(await(lists().remove_orphans(key)).error().text.starts_with(conflict));
    CHECK(await(lists().remove_orphans(key)).error().fault == ListFault::kConflict);
    objects.erase(conflict);
    CHECK(succeed(lists().remove_orphans(key)) == 2);
    CHECK(count(".log") == 22);
    for (const auto& one : added) CHECK(objects.contains(tiers::log_object_name(one.id)));
}

TEST_CASE_FIXTURE(ListNodes, "all objects of a deleted topic are deleted, also after a restart") {
    succeed(lists().add(claim, upload(0, 200)));
    succeed(lists().publish(claim));
    succeed(lists().publish_topic(claim));
    const auto topic = [&] {
        return await(read_topic_manifest(stores.back().get(), owner.cluster_id, key.topic)).value();
    };
    const auto first = topic();
    CHECK(first.manifest.value().name == "t");
    CHECK(first.manifest->settings.at("retention.ms") == "7");
    succeed(lists().publish_topic(claim));
    CHECK(topic().name == first.name);
    run(1, [](Wire& wire) { return expect_deletion(wire, "t", ErrorCode::kNone); });
    kill_and_restart(1);
    succeed(lists().get(key));
    collect();
    lists();
    CHECK(topic().manifest.value().visibility == tiers::TopicManifest::kDeleted);
    CHECK(count(".log") == 20);
    collect_after_delay();
    CHECK(count("/purged/") == std::ssize(objects));
    CHECK(succeed(lists().get(key))->sequence == 0);
}

TEST_CASE_FIXTURE(ListNodes, "nothing is deleted once the store has a foreign manifest") {
    succeed(lists().add(claim, upload(0, 20)));
    succeed(lists().trim(claim, Offset(10)));
    const ListPtr list = succeed(lists().publish(claim));
    const std::string prefix = tiers::partition_manifest_prefix(owner);
    objects[tiers::manifest_name(prefix, {claim.id, list->sequence + 1, 0})] = "";
    world.run_for(node::TierSettings().delete_delay);
    CHECK((!await(lists().collect()) || !await(lists(1).collect(), 1)));
    CHECK(count(".log") == 2);
}

TEST_CASE_FIXTURE(ListNodes, "an unreadable list does not stop the others of its coordinator") {
    const tiers::PartitionKey other{key.topic, PartitionId(1)};
    std::string record_key(20, '\0');
    auto* const bytes = reinterpret_cast<std::uint8_t*>(record_key.data());
    store_big_endian(bytes, key.topic.high);
    store_big_endian(bytes + 8, key.topic.low);
    store_big_endian(bytes + 16, other.partition.value);
    const node::TopicView* const tiers = core().view->find(ListCoordinator::kTopicName);
    for (std::int32_t i = 0; i < tiers->partition_count(); ++i) {
        node::Core& there = core(tiers->owner(i).value);
        record::BatchBuilder builder({});
        builder.append(there.ports.clock.wall_now(), as_bytes(record_key), as_bytes("garbage"));
        REQUIRE(there.shard.find(tiers->topic->id, PartitionId(i))
                    ->append(builder.build().value(), there.ports.clock.wall_now(), nullptr, {}));
    }
    world.run_for(seconds(1));
    kill_and_restart(1);
    CHECK(succeed(lists().get(key))->claim == claim.id);
    CHECK(await(lists().get(other)).error().fault == ListFault::kUnavailable);
}

TEST_CASE_FIXTURE(ListNodes, "a record of __tiers without a valid key stops its coordinator") {
    succeed(lists().add(claim, upload(0, 20)));
    run(1, [](Wire& wire) {
        return expect_deletion(wire, "__tiers", ErrorCode::kInvalidTopicException);
    });
    const node::TopicView* const tiers = core().view->find(ListCoordinator::kTopicName);
    for (std::int32_t i = 0; i < tiers->partition_count(); ++i) {
        node::Core& there = core(tiers->owner(i).value);
        REQUIRE(there.shard.find(tiers->topic->id, PartitionId(i))
                    ->append(batch_of({"garbage"}), there.ports.clock.wall_now(), nullptr, {}));
    }
    world.run_for(seconds(1));
    kill_and_restart(1);
    CHECK(await(lists().get(key)).error().fault == ListFault::kUnavailable);
}

TEST_CASE("a list survives the crash of each node") {
    ListNodes nodes(3);
    Segments all;
    for (std::int32_t victim = 1; victim <= 3; ++victim) {
        nodes.world.crash(nodes.host(victim));
        nodes.world.run_for(seconds(2));
        nodes.at = victim % 3 + 1;
        const Claim previous = nodes.claim;
        nodes.take_over(victim + 1);
        const Segments added = nodes.upload(std::ssize(all) * 10, std::ssize(all) * 10 + 170);
        CHECK(nodes.await(nodes.lists().trim(previous, Offset(50))).error().fault ==
              ListFault::kFenced);
        nodes.succeed(nodes.lists().add(nodes.claim, added));
        std::ranges::copy(added, back_inserter(all));
        nodes.world.restart(nodes.host(victim));
        nodes.wait_for_all();
        nodes.at = victim;
        CHECK(nodes.listed() == all);
    }
}

}  // namespace
}  // namespace dlog::tiercoordinator
