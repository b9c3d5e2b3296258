#include "partition/commit_times.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "partition/hybrid_clock.h"
#include "partition/testing_shard.h"
#include "record/builder.h"
#include "record/copy.h"
#include "record/end_marker.h"
#include "record/run.h"
#include "sim/run_task.h"
#include "sim/world.h"

namespace dlog::partition {
namespace {

constexpr Duration kEightyYears = seconds(80LL * 365 * 86'400);

/// A standalone node that assigns timestamps, with one partition.
struct TimedNode {
    explicit TimedNode(const storage::LogConfig& log_config = {}) : config(log_config) {
        host.boot([](sim::Host& booted) { return start_shard(booted, {.data_dir = "data"}); });
        run(open());
    }
    void run(port::Task<void> task) {
        REQUIRE(sim::run_task(world, host.ports(), std::move(task)));
    }
    HybridClock& clock() { return shard_on(host).hybrid_clock(); }
    Partition& log() { return *shard_on(host).find(kKey.topic_id, kKey.partition); }
    const storage::CommitIndex& index() { return log().commit_times().index(); }
    HybridTime wall() { return HybridTime(milliseconds(host.ports().clock.wall_now().ms).ns); }

    port::Task<void> open() {
        REQUIRE(co_await host.ports().disk.make_directories("data"));
        const auto stored = co_await read_clocks(&host.ports().disk, "data");
        clock().restore(stored.value());
        clock().enable();
        REQUIRE(co_await shard_on(host).open(kKey, config, ++epoch));
    }
    void crash() {
        world.crash(host);
        world.restart(host);
        run(open());
    }
    static Buffer batch() {
        record::BatchBuilder builder{record::BatchSpec{}};
        builder.append(Timestamp{1000}, std::nullopt, as_bytes("value"));
        return *builder.build();
    }
    HybridTime append(HybridTime above = {}) {
        const Admitted admitted = log().append(batch(), Timestamp{1000}, nullptr, above).value();
        REQUIRE(
            world.run_until([&] { return log().outcome_of(admitted).has_value(); }, seconds(60)));
        REQUIRE(log().outcome_of(admitted)->has_value());
        return admitted.time;
    }
    port::Task<void> find(HybridTime time, storage::CutResult* cut) {
        *cut = (co_await log().commit_times().find_cut(time)).value();
    }
    storage::CutResult cut(HybridTime time) {
        storage::CutResult found;
        run(find(time, &found));
        return found;
    }
    std::ptrdiff_t index_files() {
        return std::ranges::count_if(host.disk().image.files_under("data"), [](const auto& path) {
            return path.ends_with(storage::kCommitFileSuffix);
        });
    }

    storage::LogConfig config;
    sim::World world{1};
    sim::Host& host = world.add_host("node");
    LeaderEpoch epoch{0};
};

TEST_CASE("appends of one turn share an entry unless a read or a lower bound separates them") {
    TimedNode node;
    const auto append = [&](HybridTime above) {
        return node.log().append(TimedNode::batch(), Timestamp{1}, nullptr, above)->time;
    };
    const HybridTime first = append({});
    CHECK(first >= node.wall());
    CHECK(append({}) == first);
    CHECK(node.index().recent().entries.size() == 1);
    const HybridTime read = node.clock().read();
    const HybridTime second = append({});
    CHECK(second > read);
    CHECK(append(second) > second);
}

TEST_CASE("a crash leaves a short gap in a quiet partition, and the clock never goes back") {
    TimedNode node;
    const HybridTime old = node.append();
    node.world.run_for(seconds(3600));
    const HybridTime lost = node.append();
    node.host.set_wall_skew(seconds(-86'400));
    node.crash();
    const storage::CommitGap gap = node.cut(lost).error();
    CHECK(gap.latest.since(gap.earliest) <= seconds(6).ns);
    CHECK(node.cut(old)->end == Offset(1));
    CHECK(node.cut(gap.earliest - 1)->end == Offset(1));
    CHECK(node.cut(gap.latest)->end == Offset(2));
    CHECK(node.append() > gap.latest);
}

TEST_CASE("a log whose checkpoint was deleted has no cut at its old timestamps") {
    TimedNode node;
    const HybridTime old = node.append();
    node.world.run_for(seconds(3600));
    node.append();
    const auto remove = [](port::Disk* disk, std::string dir) -> port::Task<void> {
        REQUIRE(co_await disk->remove(dir + "/log.checkpoint"));
        std::vector<std::string> directories{dir};
        REQUIRE(co_await disk->sync({}, std::move(directories)));
    };
    node.run(remove(&node.host.ports().disk, partition_dir("data", kKey)));
    node.crash();
    CHECK(!node.cut(old));
}

TEST_CASE("a clean restart leaves no gap and does not move the clock ahead") {
    TimedNode node;
    const HybridTime time = node.append();
    node.run(stop_shard(shard_on(node.host)));
    node.crash();
    CHECK(node.cut(time - 1)->end == Offset(0));
    CHECK(node.cut(time)->end == Offset(1));
    CHECK(node.append() < node.wall() + milliseconds(10).ns);
}

TEST_CASE("the clock is stored once per second under load, and never while idle") {
    TimedNode node;
    const auto stores = [&] {
        return storage::decode_clock_file(node.host.disk().contents("data/core-0.clock"))->sequence;
    };
    for (int i = 0; i < 100; ++i) {
        node.append();
        node.world.run_for(milliseconds(40));
    }
    const std::uint64_t busy = stores();
    CHECK(busy <= 6);
    node.world.run_for(seconds(60));
    CHECK(stores() == busy);
}

TEST_CASE("a wall clock that is far ahead of the peers' does not move the clock") {
    TimedNode node;
    const HybridTime real = node.wall();
    const Duration right{real.value - node.host.ports().clock.now().ns};
    std::vector<Duration> peers;
    node.clock().set_peers([&] { return peers; }, true);
    node.host.set_wall_skew(kEightyYears);
    CHECK(node.append() < real);
    peers = {right};
    CHECK(node.append().since(real) < seconds(1).ns);
    node.host.set_wall_skew({});
    node.world.run_for(seconds(5));
    peers = {right, right + kEightyYears};
    const HybridTime time = node.append();
    CHECK(time.since(real) > seconds(4).ns);
    CHECK(time.since(real) < seconds(7).ns);
}

TEST_CASE("a copied marker does not raise the clock") {
    TimedNode node({.is_copy = true});
    const Buffer marker = record::build_end_marker({.producer_id = ProducerId(1),
                                                    .producer_epoch = ProducerEpoch(0),
                                                    .is_commit = true,
                                                    .commit_time = node.wall() + kEightyYears.ns},
                                                   Timestamp{1});
    auto run = record::split_copy(marker, Offset(0), Offset(1)).value();
    CHECK(node.log().append_copy(run)->time < node.wall() + seconds(1).ns);
}

TEST_CASE("old entries move to files, survive a crash, and are deleted with their segments") {
    TimedNode node({.segment_bytes = 4096, .retention_ms = -1});
    std::vector<HybridTime> times;
    for (int i = 0; i < 700; ++i) times.push_back(node.append());
    node.world.run_for(seconds(11));
    node.crash();
    CHECK(node.index().recent().entries.size() < storage::CommitIndex::kSealEntries);
    CHECK(node.index_files() == 1);
    for (const std::int64_t offset : {0, 300, 699}) {
        CHECK(node.cut(times[static_cast<std::size_t>(offset)])->end == Offset(offset + 1));
    }
    CHECK(!node.log().commit_times().entries_now(Offset(3), Offset(700)));
    const auto read_and_delete = [](TimedNode* self, HybridTime first) -> port::Task<void> {
        const std::string entries =
            co_await self->log().commit_times().read_entries(Offset(3), Offset(700), false);
        ByteView bytes = as_bytes(entries);
        const storage::CommitPage page = storage::take_page(bytes).value();
        CHECK(page.entries.size() == 697);
        CHECK(page.entries.front().earliest == first);
        REQUIRE(co_await self->log().delete_records(Offset(699)));
    };
    node.run(read_and_delete(&node, times[3]));
    CHECK(node.index_files() == 0);
}

}  // namespace
}  // namespace dlog::partition
