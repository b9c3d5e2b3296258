/// Tests that corrupt replicas fetch their missing data from other replicas.
#include "control/replica_repair.h"

#include "base/testing_environment.h"
#include "broker/testing_nodes.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "sim/run_task.h"
#include "storage/checkpoint.h"

namespace dlog::broker::testing {

/// Appends batches without waiting for replication.
Task<void> append_alone(Wire& wire, int batches) {
    for (int i = 0; i < batches; ++i) {
        const Buffer batch = batch_of({std::string(3000, 'x')});
        auto request = produce_request("t", 0, batch);
        request.acks = 1;
        const auto reply = co_await call(wire, 9, std::move(request));
        const auto& answer = reply.message.responses.at(0).partition_responses.at(0);
        CHECK(answer.error_code == ErrorCode::kNone);
    }
}

/// Corrupts the first of a follower's several segments. Returns the follower.
std::int32_t corrupt_follower(Nodes& nodes,
                              bool (*corruption)(sim::HostDisk&, const std::string&)) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    for (int i = 0; i < 3; ++i) {
        nodes.run(leader,
                  [](Wire& wire) { return append_values(wire, "t", {std::string(600'000, 'a')}); });
    }
    const std::int32_t follower = leader % 3 + 1;
    nodes.world.run_for(seconds(1));
    nodes.world.crash(nodes.host(follower));
    std::string corrupt;
    for (const std::string& path : nodes.host(follower).disk().image.files_under("data/topics/t")) {
        if (path.ends_with("/00000000000000000000.log")) corrupt = path;
    }
    REQUIRE(corruption(nodes.host(follower).disk(), corrupt));
    nodes.world.restart(nodes.host(follower));
    nodes.wait_for_all();
    return follower;
}

bool flip_bit(sim::HostDisk& disk, const std::string& path) {
    return disk.flip_bit(path, 1000, 3);
}
bool corrupt_page(sim::HostDisk& disk, const std::string& path) {
    return disk.corrupt_page(path, 1000);
}

TEST_CASE("damage that nobody reads is found and mended within log.scrub.interval.ms") {
    Nodes nodes(3, 1, {{"log.segment.bytes", "1048576"}, {"log.scrub.interval.ms", "20000"}});
    const std::int32_t follower = corrupt_follower(nodes, flip_bit);
    nodes.world.run_for(seconds(45));
    CHECK(nodes.world.last_lines(20).contains("repaired corrupt records"));
    RackAnswer answer;
    nodes.run(follower, [&](Wire& wire) {
        return fetch_from_rack(wire, "r" + std::to_string(follower), answer);
    });
    CHECK(answer.error == ErrorCode::kNone);
    CHECK(!answer.values.empty());
}

TEST_CASE("a replay skips no corrupt records while the partition has other replicas") {
    Nodes nodes(3, 1, {{"log.segment.bytes", "1048576"}});
    const std::int32_t follower = corrupt_follower(nodes, flip_bit);
    nodes.world.run_for(seconds(2));
    for (const std::int32_t node : {1, 2, 3}) {
        if (node != follower) nodes.world.crash(nodes.host(node));
    }
    node::Core& home = *nodes.program(follower).node->cores().front();
    const auto replay = [](node::Core* core) -> Task<void> {
        const auto log = core->shard.find(core->view->find("t")->topic->id, PartitionId(0));
        Offset next;
        node::SkippedRecords skipped;
        const auto fold = [](const auto&, const auto&) {
            return std::expected<void, std::string>();
        };
        CHECK_FALSE(co_await node::replay_log(*core, log, &next, fold, &skipped));
        CHECK(skipped.count == 0);
    };
    node::Core& owner = home.other(home.view->find("t")->owner(0));
    // The first reads get a retriable error.
    for (int i = 0; i < 2; ++i) {
        REQUIRE(sim::run_task(nodes.world, owner.ports, replay(&owner)));
        nodes.world.run_for(seconds(11));
    }
}

void check_repaired_when_read(bool (*corruption)(sim::HostDisk&, const std::string&)) {
    Nodes nodes(3, 1, {{"log.segment.bytes", "1048576"}});
    const std::int32_t follower = corrupt_follower(nodes, corruption);
    nodes.world.run_for(seconds(2));
    RackAnswer answer;
    const auto read = [&](Wire& wire) {
        return fetch_from_rack(wire, "r" + std::to_string(follower), answer);
    };
    for (int i = 0; i < 2; ++i) {
        answer = {};
        // On the first read, another node supplies the data that is corrupt here.
        nodes.run(follower, read);
        CHECK_MESSAGE(answer.error == ErrorCode::kNone, nodes.world.last_lines(20));
        CHECK(!answer.values.empty());
        nodes.world.run_for(seconds(3));
    }
    CHECK(nodes.world.last_lines(20).contains("repaired corrupt records"));
}

TEST_CASE("a follower's damaged records are written anew from another node") {
    check_repaired_when_read(flip_bit);
}

TEST_CASE("so is what a follower's device cannot read any more") {
    check_repaired_when_read(corrupt_page);
}

using KeyValues = std::map<std::string, std::string>;

Task<void> write_key(Wire& wire, std::string key, std::optional<std::string> value) {
    record::BatchBuilder batch({});
    batch.append(wire.ports.clock.wall_now(), as_bytes(key),
                 value ? std::optional(as_bytes(*value)) : std::nullopt);
    CHECK((co_await produce(wire, "t", 0, batch.build().value())).error_code == ErrorCode::kNone);
}

/// Writes and deletes a few keys at random, in several segments.
Task<void> write_random_keys(Wire& wire, Random& random, KeyValues& expected) {
    for (int i = 0; i < 40; ++i) {
        const std::string key = std::to_string(random.below(12));
        std::optional<std::string> value;
        expected.erase(key);
        if (i < 10 || random.chance(1, 2))
            value = expected[key] = std::to_string(i) + std::string(500, '.');
        co_await write_key(wire, key, value);
    }
}

/// Writes 20 more records, because compaction removes expired tombstones only in a later round.
void purge_tombstones(Nodes& nodes, std::int32_t leader, KeyValues& expected) {
    const std::string value = expected["other"] = std::string(500, '.');
    nodes.world.run_for(seconds(4));
    for (int i = 0; i < 20; ++i)
        nodes.run(leader, [&](Wire& wire) { return write_key(wire, "other", value); });
    nodes.world.run_for(seconds(8));
}

/// Reads the log up to `end` on the replica in `rack`. Leaves `found` empty after an error.
Task<void> read_all_keys(Wire& wire, std::string rack, std::int64_t end,
                         std::optional<KeyValues>& found) {
    KeyValues keys;
    record::ReaderScratch scratch;
    for (auto request = fetch_request("t", 0, 0);;) {
        request.rack_id = rack;
        const auto reply = co_await call(wire, 12, request);
        const auto& partition = reply.message.responses.at(0).partitions.at(0);
        if (partition.error_code != ErrorCode::kNone || partition.records.view().empty()) co_return;
        std::int64_t& next = request.topics.at(0).partitions.at(0).fetch_offset;
        record::BatchSplitter batches(partition.records.view());
        for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
            auto reader = record::BatchReader::open((*batch)->bytes, scratch);
            for (record::Record one; reader.value().next(one).value();) {
                const std::string key(as_text(*one.key));
                keys[key] = as_text(one.value.value_or(ByteView()));
                if (!one.value) keys.erase(key);
            }
            next = (*batch)->header.next_offset().value;
        }
        if (next == end) break;
    }
    found = std::move(keys);
}

void create_compacted(Nodes& nodes) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) {
        return create_replicated(wire, "t", 1,
                                 {{"cleanup.policy", "compact"},
                                  {"internal.segment.bytes", "4096"},
                                  {"min.cleanable.dirty.ratio", "0"},
                                  {"min.compaction.lag.ms", "3000"},
                                  {"delete.retention.ms", "500"}});
    });
}

KeyValues keys_on(Nodes& nodes, std::int32_t node, std::int64_t end) {
    std::optional<KeyValues> found;
    for (int second = 0; second < 40 && !found; ++second) {
        nodes.run(node, [&](Wire& wire) {
            return read_all_keys(wire, "r" + std::to_string(node), end, found);
        });
        nodes.world.run_for(seconds(1));
    }
    REQUIRE_MESSAGE(found.has_value(), nodes.world.last_lines(20));
    return *found;
}

TEST_CASE("a corrupt compacted log is never mixed with another, and is repaired or replaced") {
    for (std::uint64_t seed = 1; seed <= 8 * number_from_environment("DLOG_ROUNDS", 1); ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Nodes nodes(3, seed, {{"log.cleaner.backoff.ms", "500"}});
        create_compacted(nodes);
        KeyValues expected;
        const std::int32_t leader = leader_of(nodes, 1, "t");
        nodes.run(leader, [&](Wire& wire) { return write_random_keys(wire, random, expected); });
        const std::int32_t victim = leader % 3 + 1;
        nodes.world.run_for(seconds(1));
        nodes.program(victim).stop_soon();
        REQUIRE(
            nodes.world.run_until([&] { return nodes.program(victim).has_stopped; }, seconds(9)));
        nodes.world.crash(nodes.host(victim));
        sim::HostDisk& disk = nodes.host(victim).disk();
        auto segments = disk.image.files_under("data/topics/t");
        std::erase_if(segments, [](const std::string& path) { return !path.ends_with(".log"); });
        std::ranges::sort(segments);
        const std::string& path = segments.at(1 + random.below(segments.size() - 2));
        REQUIRE((seed % 2 == 0 ? flip_bit : corrupt_page)(disk, path));
        // The others compact their logs meanwhile.
        nodes.world.run_for(seconds(8));
        nodes.world.restart(nodes.host(victim));
        nodes.wait_for_all();
        CHECK((keys_on(nodes, victim, 40) == expected));
        for (const node::Core* core : nodes.program(victim).node->cores())
            CHECK(core->shard.damaged_ranges() == 0);
    }
}

TEST_CASE("a replica that is removed and added again brings back no deleted key") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Nodes nodes(3, seed, {{"log.cleaner.backoff.ms", "500"}});
        create_compacted(nodes);
        KeyValues expected;
        const auto write = [&](Wire& wire) { return write_random_keys(wire, random, expected); };
        nodes.run(leader_of(nodes, 1, "t"), write);
        nodes.world.run_for(seconds(1));
        // A node that is down never sees the metadata without its replica.
        const bool is_down = seed % 2 == 0;
        if (is_down) nodes.world.crash(nodes.host(3));
        nodes.world.run_for(seconds(5));
        nodes.run(1, [](Wire& wire) { return reassign(wire, "t", {1, 2}); });
        REQUIRE(await_replicas(nodes, 1, {1, 2}));
        nodes.world.run_for(seconds(1));
        nodes.run(leader_of(nodes, 1, "t"), write);
        purge_tombstones(nodes, leader_of(nodes, 1, "t"), expected);
        nodes.run(1, [](Wire& wire) { return reassign(wire, "t", {1, 2, 3}); });
        if (is_down) nodes.world.restart(nodes.host(3));
        REQUIRE(await_replicas(nodes, 1, {1, 2, 3}));
        CHECK((keys_on(nodes, 3, 100) == expected));
    }
}

/// Returns the log end offset of the node's replica of "t", or 0 if it is not open.
Offset log_end_on(Nodes& nodes, std::int32_t node) {
    if (!nodes.program(node).has_started) return {};
    for (node::Core* core : nodes.program(node).node->cores()) {
        const node::TopicView* const topic = core->view->find("t");
        const auto log = topic ? core->shard.find(topic->topic->id, PartitionId(0)) : nullptr;
        if (log != nullptr) return log->log_end_offset();
    }
    return {};
}

TEST_CASE("a replica that is rebuilt from two leaders brings back no deleted key") {
    for (std::uint64_t seed = 1; seed <= 4 * number_from_environment("DLOG_ROUNDS", 1); ++seed) {
        CAPTURE(seed);
        Random random(seed);
        Nodes nodes(
            3, seed,
            {{"log.cleaner.backoff.ms", "500"}, {"leader.replication.throttled.rate", "2000"}});
        create_compacted(nodes);
        // The first leader never compacts its log.
        const std::int32_t leader = leader_of(nodes, 1, "t");
        nodes.settings["log.cleaner.backoff.ms"] = "3600000";
        nodes.configure(leader, {1, 2, 3});
        nodes.kill_and_restart(leader);
        for (int second = 0; leader_of(nodes, leader, "t") != leader; ++second) {
            REQUIRE(second < 600);
            nodes.world.run_for(seconds(1));
        }
        KeyValues expected;
        nodes.run(leader, [&](Wire& wire) { return write_random_keys(wire, random, expected); });
        purge_tombstones(nodes, leader, expected);

        const std::int32_t victim = leader % 3 + 1;
        nodes.world.crash(nodes.host(victim));
        REQUIRE(nodes.host(victim).disk().image.remove_all("data/topics/t").has_value());
        nodes.world.run_for(seconds(3));
        nodes.world.restart(nodes.host(victim));
        const auto has_begun = [&] { return log_end_on(nodes, victim) > Offset{0}; };
        REQUIRE(nodes.world.run_until(has_begun, seconds(30)));
        REQUIRE(log_end_on(nodes, victim) < Offset{40});
        nodes.kill_and_restart(leader);
        CHECK((keys_on(nodes, victim, 60) == expected));
    }
}

const std::string kLargeSegmentBytes = "9500000";

/// Stops a follower of a new topic, and removes its sealed segment of 9 MB. Returns the follower.
std::int32_t remove_segment_of_follower(Nodes& nodes) {
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    for (int i = 0; i < 11; ++i) {
        nodes.run(leader,
                  [](Wire& wire) { return append_values(wire, "t", {std::string(900'000, 'a')}); });
    }
    const std::int32_t follower = leader % 3 + 1;
    nodes.world.run_for(seconds(1));
    nodes.program(follower).stop_soon();
    REQUIRE(
        nodes.world.run_until([&] { return nodes.program(follower).has_stopped; }, seconds(60)));
    nodes.world.crash(nodes.host(follower));
    auto& image = nodes.host(follower).disk().image;
    for (const std::string& path : image.files_under("data/topics/t")) {
        if (path.ends_with("/00000000000000000000.log")) REQUIRE(image.remove(path).has_value());
    }
    return follower;
}

TEST_CASE("a segment that other replicas store differently is fetched once, and stays missing") {
    Nodes nodes(3, 1, {{"log.segment.bytes", kLargeSegmentBytes}});
    sim::Host& host = nodes.host(remove_segment_of_follower(nodes));
    // As if only this replica had not compacted the segment.
    sim::Host& tool = nodes.world.add_host("tool");
    tool.disk().image = host.disk().image;
    const auto enlarge = [&](std::string path) -> Task<void> {
        auto image = storage::decode_checkpoint(tool.disk().contents(path)).value();
        image.segments.front().size_bytes += 100;
        CHECK((co_await port::replace_file(tool.ports().disk, path,
                                           storage::encode_checkpoint(image)))
                  .has_value());
    };
    for (const std::string& path : host.disk().image.files_under("data/topics/t")) {
        if (path.ends_with("/log.checkpoint"))
            REQUIRE(sim::run_task(nodes.world, tool.ports(), enlarge(path)));
    }
    nodes.world.crash(tool);
    host.disk().image = tool.disk().image;
    const auto has_partial_file = [&] {
        return std::ranges::any_of(
            host.disk().image.files_under("data/topics/t"), [](const std::string& path) {
                return path.ends_with("/repair.tmp") || path.ends_with("/00000000000000000000.log");
            });
    };
    nodes.world.restart(host);
    REQUIRE(nodes.world.run_until(has_partial_file, seconds(60)));
    nodes.world.kill(host);
    nodes.world.restart(host);
    nodes.world.run_for(seconds(40));
    CHECK(host.log().has("file layout differs"));
    CHECK(!nodes.world.run_until(has_partial_file, seconds(35)));
}

TEST_CASE("a segment that is missing at the start is reported, and fetched in several pieces") {
    Nodes nodes(3, 1, {{"log.segment.bytes", kLargeSegmentBytes}});
    const std::int32_t follower = remove_segment_of_follower(nodes);
    nodes.world.restart(nodes.host(follower));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(40));
    CHECK(nodes.world.last_lines(50).contains("repaired corrupt records"));
}

TEST_CASE("a leader whose log is damaged where nothing is committed gives way to others") {
    Nodes nodes(3, 1,
                {{"log.segment.bytes", "1048576"}, {"auto.leader.rebalance.enable", "false"}});
    nodes.wait_for_all();
    nodes.run(1, [](Wire& wire) { return create_replicated(wire, "t", 1); });
    const std::int32_t leader = leader_of(nodes, 1, "t");
    const std::int32_t first = leader % 3 + 1;
    const std::int32_t second = first % 3 + 1;
    nodes.run(leader, [](Wire& wire) { return append_values(wire, "t", {"committed"}); });
    nodes.world.run_for(seconds(1));

    nodes.world.crash(nodes.host(first));
    nodes.world.crash(nodes.host(second));
    nodes.run(leader, [](Wire& wire) { return append_alone(wire, 3); });
    nodes.program(leader).stop_soon();
    REQUIRE(nodes.world.run_until([&] { return nodes.program(leader).has_stopped; }, seconds(60)));
    nodes.world.crash(nodes.host(leader));
    int flipped = 0;
    for (const std::string& path : nodes.host(leader).disk().image.files_under("data/topics/t")) {
        if (!path.ends_with("/00000000000000000000.log")) continue;
        flipped += nodes.host(leader).disk().flip_bit(path, 1000, 3) ? 1 : 0;
    }
    REQUIRE(flipped == 1);

    // Of two nodes only the one with the longer log can lead.
    nodes.world.restart(nodes.host(leader));
    nodes.world.restart(nodes.host(first));
    nodes.world.run_for(seconds(5));
    nodes.world.restart(nodes.host(second));
    nodes.wait_for_all();
    nodes.world.run_for(seconds(5));
    const std::int32_t next = leader_of(nodes, first, "t");
    CHECK(next != leader);
    nodes.run(next, [](Wire& wire) { return append_values(wire, "t", {"later"}); });
}

}  // namespace dlog::broker::testing
