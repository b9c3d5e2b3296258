#include "mirror/mirror.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <type_traits>

#include "base/joined.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "client/coordinator.h"
#include "client/copies.h"
#include "mirror/failback.h"
#include "mirror/testing_clusters.h"
#include "mirror/tombstones.h"
#include "protocol/messages/join_group.h"
#include "record/builder.h"

namespace dlog::mirror::testing {

namespace {

std::string problems_of(const Status& status) {
    return joined(status.all_problems(), "\n");
}

void try_both_ways(ClusterPair& two) {
    SUBCASE("directly") {}
    SUBCASE("in rounds") {
        two.uses_rounds = true;
    }
}

void erase_before(ClusterPair& two, std::string topic, std::int64_t offset) {
    client::Cluster& site = *two.east.client;
    REQUIRE(two.run(client::delete_records(site, topic, 0, Offset(offset), site.default_deadline()))
                .has_value());
}

void delete_topic(ClusterPair& two, Site& site, std::string topic) {
    REQUIRE(two.run(client::delete_topics(*site.client, {topic}, site.client->default_deadline()))
                .has_value());
}

Place place_at(ClusterPair& two, Site& site) {
    return {"t", two.run(site.client->shape_of("t", site.client->default_deadline())).value()->id};
}

Task<void> find_missed(Sites* sites, Place source, Place copy, bool* has_missed) {
    TombstoneCheck check(*sites, /*keys_max=*/1);
    const auto finding = co_await check.run(source, copy);
    *has_missed = finding.value().has_missed;
}

Task<void> mirror_into(Sites* sites, Status* status) {
    MirrorConfig config;
    config.is_once = true;
    Mirror mirror(*sites, config);
    co_await mirror.run();
    *status = mirror.status();
}

std::string setting_of(ClusterPair& two, Site& site, std::string topic, std::string name) {
    const auto all = two.run(
        client::describe_settings(*site.client, {.name = topic}, site.client->default_deadline()));
    if (!all) return {};
    return std::ranges::find(*all, name, &client::Setting::name)->value.value_or("");
}

Task<void> join(client::Cluster* cluster, std::string group) {
    protocol::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 10'000;
    request.rebalance_timeout_ms = 10'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({.name = "range"});
    const auto error_of = [](const protocol::JoinGroupResponse& one) { return one.error_code; };
    const auto answer = co_await client::call_coordinator(
        *cluster, group, request, {.deadline = cluster->default_deadline(), .version_max = 3},
        error_of);
    CHECK((answer && (*answer)->error_code == protocol::ErrorCode::kNone));
}

/// Makes the source lose, through a power failure, the last records of "t" that the mirror has.
void lose_tail(ClusterPair& two, sim::Host& mirror) {
    two.create(two.east, "t", 1, {{"write.caching", "true"}});
    two.create(two.east, "other");
    for (int tries = 0; tries < 20; ++tries) {
        if (!mirror.is_up()) two.world.restart(mirror);
        for (int i = 0; i < 3; ++i) REQUIRE(two.write(two.east, "t", {"old" + std::to_string(i)}));
        REQUIRE(two.eventually([&] { return two.are_same("t"); }));
        two.world.crash(*two.east.hosts[0]);
        // The mirror sees nothing of the source until the caller opens the link.
        two.world.network().set_blocked(mirror.number(), two.east.hosts[0]->number(), true);
        two.world.restart(*two.east.hosts[0]);
        REQUIRE(two.eventually([&] { return two.read(two.east, "t").range.end != kNoOffset; }));
        if (two.read(two.east, "t").range.end < two.read(two.west, "t").range.end) return;
        two.world.network().open_all_links();
    }
    FAIL("the source has lost nothing");
}

}  // namespace

TEST_CASE("a selection matches whole names, and keeps a table with its companion") {
    const Selection some = Selection::make({"orders|orders-.*", "users"}, {".*-old"}).value();
    CHECK(some.has_topic("orders-eu"));
    CHECK(some.has_topic("users__constraints"));
    CHECK_FALSE(some.has_topic("old-users"));
    CHECK_FALSE(some.has_topic("orders-old"));
    CHECK_FALSE(Selection().has_topic("__consumer_offsets"));
    CHECK_FALSE(Selection::make({"("}, {}).has_value());
}

TEST_CASE("a mirror continues after compaction, unless it has missed a tombstone") {
    ClusterPair two;
    bool is_ranked = false;
    SUBCASE("the key is gone") {
        try_both_ways(two);
    }
    SUBCASE("the key has a new record that loses against the deleted one") {
        is_ranked = true;
    }
    two.create(two.east, "t", 1,
               {{"cleanup.policy", "compact"},
                {"compaction.strategy", is_ranked ? "first" : "offset"},
                {"delete.retention.ms", "500"},
                {"segment.ms", "100"},
                {"min.cleanable.dirty.ratio", "0"}});
    const auto compact = [&] {
        for (int i = 0; i < 5; ++i) {
            REQUIRE(two.write(two.east, "t", {"b" + std::to_string(i)}));
            two.world.run_for(seconds(20));
        }
    };
    const auto has_missed_in_passes = [&] {
        const Place source = place_at(two, two.east);
        const Place copy = place_at(two, two.west);
        bool has_missed = false;
        REQUIRE(two.run_process(two.east, two.west, [&](Sites& sites) {
            return find_missed(&sites, source, copy, &has_missed);
        }));
        return has_missed;
    };
    REQUIRE(two.write(two.east, "t", {"a", "b", "c", "d", "e", "f", "g", "h"}));
    CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");
    compact();
    CHECK_FALSE(has_missed_in_passes());
    CHECK(problems_of(two.read_status(two.east, two.west)) == "");
    CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");

    Application& application = two.add_application(two.east);
    const std::string key = application.sent.emplace_back("a");
    REQUIRE(
        two.run(application.producer.send({.topic = "t", .partition = 0, .key = as_bytes(key)})));
    two.run(application.producer.flush());
    if (is_ranked) REQUIRE(two.write(two.east, "t", {"a"}));
    compact();
    CHECK(has_missed_in_passes());
    for (int run = 0; run < 2; ++run) {
        CHECK(problems_of(two.read_status(two.east, two.west)).contains("tombstones"));
        CHECK(problems_of(two.mirror_once(two.east, two.west)).contains("tombstones"));
    }
    delete_topic(two, two.west, "t");
    CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");
}

TEST_CASE("a mirror that is killed during its tombstone check leaves the gap to the next one") {
    ClusterPair two;
    two.create(two.east, "t", 1,
               {{"cleanup.policy", "compact"},
                {"delete.retention.ms", "500"},
                {"segment.ms", "100"},
                {"min.cleanable.dirty.ratio", "0"}});
    REQUIRE(two.write(two.east, "t", {"a", "b"}));
    CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");
    const Offset copied_end = two.read(two.west, "t").range.end;
    Application& application = two.add_application(two.east);
    const std::string key = application.sent.emplace_back("a");
    REQUIRE(
        two.run(application.producer.send({.topic = "t", .partition = 0, .key = as_bytes(key)})));
    two.run(application.producer.flush());
    for (const char* const value : {"c", "d", "e", "f", "g"}) {
        REQUIRE(two.write(two.east, "t", {value}));
        two.world.run_for(seconds(20));
    }
    // Each mirror survives one more network call than the last, so every step of the check gets
    // killed.
    Status status;
    std::uint64_t calls_max = 1;
    const auto mirror = [&](Sites& sites) { return mirror_into(&sites, &status); };
    for (; !two.run_process(two.east, two.west, mirror, calls_max); ++calls_max)
        REQUIRE_MESSAGE(two.read(two.west, "t").range.end == copied_end, calls_max);
    CHECK(calls_max > 1);
    CHECK(problems_of(status).contains("tombstones"));
}

TEST_CASE("a copy has at least the default replication factor of its target") {
    ClusterPair two(1, 3);
    client::Cluster& east = *two.east.client;
    client::Cluster& west = *two.west.client;
    REQUIRE(two.run(client::create_topics(east, {{"t", 1, 1, {}}}, east.default_deadline())));
    REQUIRE(two.write(two.east, "t", {"a"}));
    CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");
    CHECK(two.run(west.shape_of("t", west.default_deadline()))
              .value()
              ->partitions[0]
              .replicas.size() == 3);
}

TEST_CASE("a mirror follows records, new topics, partitions, settings and deletions") {
    ClusterPair two;
    try_both_ways(two);
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"a", "b", "c"}));
    REQUIRE(two.write(two.east, "t", {"d"}));
    // The log start offset is inside the first batch.
    erase_before(two, "t", 1);
    sim::Host& mirror = two.start_mirror(two.east, two.west);
    CHECK(two.eventually([&] { return two.are_same("t"); }));
    CHECK(two.read(two.west, "t").committed == Values{"b", "c", "d"});
    CHECK_FALSE(two.write(two.west, "t", {"refused"}));

    client::Cluster& east = *two.east.client;
    two.create(two.east, "later");
    REQUIRE(two.run(client::create_partitions(east, "t", 2, east.default_deadline())).has_value());
    REQUIRE(two.run(client::alter_settings(east, {.name = "t"}, {{"retention.ms", "12345678"}},
                                           false, east.default_deadline()))
                .has_value());
    REQUIRE(two.write(two.east, "later", {"x"}));
    REQUIRE(two.write(two.east, "t", {"y"}, 1));
    erase_before(two, "t", 4);
    CHECK(two.eventually([&] {
        return two.are_same("later") && two.are_same("t", 0) && two.are_same("t", 1) &&
               setting_of(two, two.west, "t", "retention.ms") == "12345678";
    }));
    CHECK(problems_of(two.status_of(mirror)) == "");
    CHECK(two.status_of(mirror).totals().missed == 0);
}

TEST_CASE(
    "batches that are larger than a read asks for are copied and compared in all partitions") {
    ClusterPair two;
    try_both_ways(two);
    two.create(two.east, "t", 3);
    for (std::int32_t partition = 0; partition < 3; ++partition) {
        REQUIRE(two.write(two.east, "t", {std::string(100'000, 'a')}, partition));
    }
    for (int round = 0; round < 2; ++round) {
        CHECK(problems_of(two.mirror_once(two.east, two.west)) == "");
    }
    for (std::int32_t partition = 0; partition < 3; ++partition)
        CHECK(two.are_same("t", partition));
}

TEST_CASE("offsets of groups are copied, never beyond the copy nor over members") {
    ClusterPair two;
    try_both_ways(two);
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"a", "b", "c"}));
    for (const char* group : {"idle", "busy", "unwanted"}) two.commit(two.east, group, "t", 2);
    two.commit(two.east, "ahead", "t", 5);
    two.run(join(two.west.client.get(), "busy"));
    const MirrorConfig config{.groups = Selection::make({}, {"unwanted"}).value()};
    CHECK(problems_of(two.mirror_once(two.east, two.west, config)) == "");
    CHECK(two.committed(two.west, "idle") == 2);
    CHECK(two.committed(two.west, "ahead") == 3);
    CHECK(two.committed(two.west, "unwanted") == -1);
    CHECK(two.committed(two.west, "busy") == -1);
    CHECK(two.has_said("busy"));

    two.start_mirror(two.east, two.west);
    REQUIRE(two.write(two.east, "t", {"d", "e", "f"}));
    CHECK(two.eventually([&] {
        return two.committed(two.west, "ahead") == 5 && two.committed(two.west, "busy") == 2;
    }));
}

TEST_CASE("records that the source deletes before they are copied are counted") {
    ClusterPair two;
    try_both_ways(two);
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"a"}));
    two.mirror_once(two.east, two.west);
    REQUIRE(two.write(two.east, "t", {"b", "c"}));
    REQUIRE(two.write(two.east, "t", {"d"}));
    erase_before(two, "t", 3);
    const Totals before = two.read_status(two.east, two.west).totals();
    CHECK(before.lag == 3);
    CHECK(before.missed == 2);
    CHECK(two.mirror_once(two.east, two.west).totals().missed == 2);
    CHECK(two.has_said("offsets 1 to 2"));
    CHECK(two.are_same("t"));
}

TEST_CASE_TEMPLATE("a source that has lost records is not followed, and the other topics are",
                   UsesRounds, std::false_type, std::true_type) {
    ClusterPair two;
    two.uses_rounds = UsesRounds::value;
    sim::Host& mirror = two.start_mirror(two.east, two.west);
    lose_tail(two, mirror);
    const Contents copy = two.read(two.west, "t");
    SUBCASE("it is shorter than the copy") {}
    SUBCASE("it has passed the copy's end with other records") {
        for (int i = 0; i < 9; ++i) REQUIRE(two.write(two.east, "t", {"new" + std::to_string(i)}));
        SUBCASE("while the mirror runs") {}
        SUBCASE("while the mirror rests") {
            two.world.kill(mirror);
            two.world.restart(mirror);
        }
    }
    two.world.network().open_all_links();
    REQUIRE(two.write(two.east, "other", {"x"}));
    CHECK(two.eventually([&] {
        return problems_of(two.status_of(mirror)).contains("has lost records") &&
               two.are_same("other");
    }));
    CHECK(problems_of(two.read_status(two.east, two.west)).contains("has lost records"));
    CHECK(two.read(two.west, "t").batches == copy.batches);

    two.run_process(two.east, two.west, [&](Sites& sites) -> Task<void> {
        const auto rejoined = co_await rejoin(sites, Selection(), true);
        CHECK(rejoined.value().diverged.size() == 1);
    });
    CHECK(two.eventually([&] { return two.are_same("t"); }));
}

TEST_CASE("a topic that is deleted or made anew at the source leaves its copy as it is") {
    ClusterPair two;
    two.create(two.east, "t");
    REQUIRE(two.write(two.east, "t", {"old"}));
    // This mirror never lists the topics again, so only its fetches can detect the change.
    two.start(two.east, two.west, [](Sites& sites) -> Task<void> {
        Mirror mirror(sites, {.interval = seconds(3600)});
        co_await mirror.run();
    });
    REQUIRE(two.eventually([&] { return two.are_same("t"); }));
    delete_topic(two, two.east, "t");
    CHECK(two.mirror_once(two.east, two.west).topics.at(0).relation == Relation::kDeleted);
    two.create(two.east, "t");
    for (const char* value : {"new", "newer"}) REQUIRE(two.write(two.east, "t", {value}));
    erase_before(two, "t", 1);
    two.world.run_for(seconds(5));
    CHECK(two.mirror_once(two.east, two.west).topics.at(0).relation == Relation::kRecreated);
    CHECK(two.read(two.west, "t").committed == Values{"old"});
}

TEST_CASE("mirrors in opposite directions copy each topic one way, and mix none") {
    ClusterPair two;
    two.create(two.east, "e");
    two.create(two.west, "w");
    for (Site* const site : {&two.east, &two.west}) two.create(*site, "both");
    REQUIRE(two.write(two.east, "both", {"east", "east again"}));
    REQUIRE(two.write(two.west, "both", {"west"}));
    sim::Host& forth = two.start_mirror(two.east, two.west);
    two.start_mirror(two.west, two.east);
    for (const char* value : {"a", "b"}) {
        REQUIRE(two.write(two.east, "e", {value}));
        REQUIRE(two.write(two.west, "w", {value}));
        CHECK(two.eventually([&] { return two.are_same("e") && two.are_same("w"); }));
        two.world.run_for(seconds(1));
    }
    CHECK(two.read(two.east, "e").committed == Values{"a", "b"});
    CHECK(two.read(two.west, "both").committed == Values{"west"});
    CHECK(problems_of(two.status_of(forth)).starts_with("both: the target has a writable"));
}

TEST_CASE("an encrypted copy rejects plaintext values, and accepts tombstones") {
    ClusterPair two;
    two.create(two.west, "t", 1, {{"encryption", "per-key"}, {"mirror.source", "s"}});
    const auto append = [&](std::optional<ByteView> value) {
        record::BatchBuilder batch{record::BatchSpec()};
        batch.append(Timestamp{1'000}, as_bytes("key"), value);
        client::Cluster& west = *two.west.client;
        return two.run(client::append_copy(west,
                                           {.topic = "t",
                                            .source = "s",
                                            .from = Offset{0},
                                            .to = Offset{1},
                                            .batches = batch.build().value()},
                                           west.default_deadline()));
    };
    const auto rejected = append(as_bytes("secret"));
    REQUIRE_FALSE(rejected);
    CHECK(rejected.error().text().contains("not encrypted"));
    CHECK(append(std::nullopt));
}

TEST_CASE("a full disk at the target is told of, and the mirror goes on when there is room") {
    ClusterPair two;
    try_both_ways(two);
    two.create(two.east, "t");
    sim::Host& mirror = two.start_mirror(two.east, two.west);
    REQUIRE(two.eventually([&] { return two.are_same("t"); }));
    two.west.hosts[0]->disk().set_capacity(1);
    for (int i = 0; i < 5; ++i) {
        REQUIRE(two.write(two.east, "t", {std::string(100'000, static_cast<char>('a' + i))}));
    }
    CHECK(two.eventually([&] { return problems_of(two.status_of(mirror)).contains("target"); }));
    CHECK(two.status_of(mirror).totals().behind > seconds(1));
    two.world.heal();
    CHECK(two.eventually(
        [&] { return two.are_same("t") && problems_of(two.status_of(mirror)).empty(); }));
}

}  // namespace dlog::mirror::testing
