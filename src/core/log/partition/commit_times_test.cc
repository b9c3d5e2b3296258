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

    port::Task<void> restore_clock() {
        REQUIRE(co_await host.ports().disk.make_directories("data"));
        const auto stored = co_await read_clocks(host.ports(), "data");
        clock().restore(stored.value());
    }
    port::Task<void> open_log() { REQUIRE(co_await shard_on(host).open(kKey, config, ++epoch)); }
    port::Task<void> open() {
        co_await restore_clock();
        co_await open_log();
    }
    void crash() {
        world.crash(host);
        world.restart(host);
        run(open());
    }
    static Buffer batch(const record::BatchSpec& spec = {}) {
        record::BatchBuilder builder{spec};
        builder.append(Timestamp{1000}, as_bytes("key"), as_bytes("value"));
        return *builder.build();
    }
    HybridTime append(Buffer bytes = batch(), HybridTime above = {}) {
        const Admitted admitted =
            log().append(std::move(bytes), Timestamp{1000}, nullptr, above).value();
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
    /// Appends a batch to the transaction of producer 1.
    HybridTime append_transactional(std::int32_t sequence) {
        return append(batch({.producer_id = ProducerId(1),
                             .producer_epoch = ProducerEpoch(0),
                             .base_sequence = sequence,
                             .is_transactional = true}));
    }
    void commit(HybridTime time) {
        append(record::build_end_marker({.producer_id = ProducerId(1),
                                         .producer_epoch = ProducerEpoch(0),
                                         .is_commit = true,
                                         .commit_time = time},
                                        Timestamp{1000}),
               time);
    }
    Offset compacted_end() { return log().commit_times().compacted_end(); }
    ShardMetrics metrics() { return shard_on(host).metrics(); }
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

TEST_CASE("a crash soon after a partition's first append leaves the earlier times readable") {
    TimedNode node;
    const HybridTime first = node.append();
    node.world.run_for(milliseconds(200));
    node.append();
    node.crash();
    CHECK(node.cut(first - 1).value().end == Offset(0));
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

TEST_CASE("the clock is stored once per second under load, and once more when idle") {
    TimedNode node;
    const auto stores = [&] {
        return storage::decode_clock_file(node.host.disk().contents("data/core-0.clock"))->sequence;
    };
    for (int i = 0; i < 100; ++i) {
        node.append();
        node.world.run_for(milliseconds(40));
    }
    CHECK(stores() <= 6);
    node.world.run_for(seconds(20));
    const std::uint64_t closed = stores();
    node.world.run_for(seconds(60));
    CHECK(stores() == closed);
}

TEST_CASE("the crash of an idle node does not widen a later gap") {
    TimedNode node;
    node.append();
    node.world.run_for(seconds(60));
    node.crash();
    node.world.run_for(seconds(3600));
    const HybridTime lost = node.append();
    node.crash();
    const storage::CommitGap gap = node.cut(lost).error();
    CHECK(gap.latest.since(gap.earliest) <= seconds(6).ns);
}

TEST_CASE("a snapshot from before a crashed partition opens is not in its gap") {
    TimedNode node;
    node.append();
    node.world.crash(node.host);
    node.world.restart(node.host);
    node.run(node.restore_clock());
    const HybridTime snapshot = node.clock().read();
    node.world.run_for(seconds(60));
    (void)node.clock().read();
    node.run(node.open_log());
    CHECK(node.cut(snapshot).value().end == Offset(1));
}

TEST_CASE("a standalone node ignores a wall clock in 2099, also after a restart") {
    TimedNode node({.segment_bytes = 100});
    const HybridTime real = node.wall();
    record::BatchBuilder builder{record::BatchSpec{}};
    builder.append(node.host.ports().clock.wall_now(), std::nullopt, as_bytes("recent"));
    node.append(*builder.build());
    node.host.set_wall_skew(kEightyYears);
    for (int life = 1; life <= 2; ++life) {
        node.world.run_for(seconds(1000));
        CHECK(node.append().since(real) / seconds(1000).ns == life);
        CHECK(node.metrics().has_wrong_clock);
        CHECK(node.log().log_start_offset() == Offset(0));
        node.crash();
    }
    node.host.set_wall_skew(seconds(86'400));
    node.world.run_for(seconds(10));
    CHECK(node.append() > real + seconds(86'400).ns);
    CHECK(!node.metrics().has_wrong_clock);
}

TEST_CASE("a batch that arrives after its transaction's commit changes no earlier cut") {
    TimedNode node;
    node.append_transactional(0);
    const HybridTime committed = node.clock().read() + 1;
    node.clock().observe(committed);
    const HybridTime late = node.append_transactional(1);
    node.commit(committed);
    for (int read = 0; read < 2; ++read) {
        CHECK(node.cut(committed - 1)->stable == Offset(0));
        CHECK(node.cut(committed)->stable == Offset(1));
        CHECK(node.cut(late)->stable == Offset(2));
        node.append_transactional(2 + read);
    }
}

/// Each batch has its own segment, and history is kept for an hour.
const storage::LogConfig kHourOfHistory{.segment_bytes = 100,
                                        .deletes_old = false,
                                        .compacts = true,
                                        .min_compaction_lag_ms = 3'600'000,
                                        .min_cleanable_dirty_ratio = 0};

TEST_CASE("compaction keeps history by commit time, even for records with old timestamps") {
    TimedNode node(kHourOfHistory);
    node.append();
    node.append();
    node.append_transactional(0);
    node.append();
    node.world.run_for(seconds(3000));
    node.commit(node.clock().read());
    node.append();
    node.world.run_for(seconds(100));
    CHECK(node.compacted_end() == Offset(0));
    // The transaction was open an hour ago.
    node.world.run_for(seconds(1000));
    CHECK(node.compacted_end() == Offset(2));
    CHECK(node.metrics().cleaner_removed_records == 1);
    node.world.run_for(seconds(3000));
    CHECK(node.compacted_end() == Offset(5));
}

TEST_CASE("a gap delays compaction only until the history has passed it") {
    TimedNode node(kHourOfHistory);
    for (int i = 0; i < 3; ++i) node.append();
    node.crash();
    node.world.run_for(seconds(3500));
    CHECK(node.compacted_end() == Offset(0));
    node.world.run_for(seconds(200));
    CHECK(node.compacted_end() == Offset(2));
}

TEST_CASE("the GC threshold covers an unfinished compaction round, also after a crash") {
    TimedNode node(kHourOfHistory);
    for (int i = 0; i < 6; ++i) node.append();
    REQUIRE(node.world.run_until([&] { return node.metrics().cleaner_removed_records > 0; },
                                 seconds(4000)));
    CHECK(node.compacted_end() == Offset(5));
    REQUIRE(node.world.run_until([&] { return node.metrics().cleaner_removed_records > 1; },
                                 seconds(60)));
    REQUIRE(node.metrics().cleaner_rounds == 0);
    node.crash();
    CHECK(node.compacted_end() == Offset(5));
}

TEST_CASE("a follower stores its leader's GC threshold before the compacted batches") {
    TimedNode leader(kHourOfHistory);
    for (int i = 0; i < 4; ++i) leader.append();
    leader.world.run_for(seconds(4000));
    const std::string entries =
        leader.log().commit_times().entries_now(Offset(0), Offset(2)).value();
    TimedNode follower;
    REQUIRE(follower.log().append_replicated(
        record::make_empty_batch(Offset(0), Offset(2), LeaderEpoch(1))));
    follower.log().commit_times().replicated(as_bytes(entries));
    REQUIRE(follower.world.run_until([&] { return follower.log().synced_offset() == Offset(2); },
                                     seconds(1)));
    follower.crash();
    CHECK(follower.index().compacted_end() == Offset(3));
    // It now leads without the rest, as after an unclean recovery.
    follower.append();
    CHECK(follower.compacted_end() == Offset(2));
}

TEST_CASE("a corrupt commit index file is reported and counts as a gap") {
    TimedNode node;
    std::vector<HybridTime> times;
    const auto fill_block = [&] {
        for (int i = 0; i < 600; ++i) times.push_back(node.append());
        node.world.run_for(seconds(11));
    };
    fill_block();
    const auto corrupt_and_scrub = [](TimedNode* self) -> port::Task<void> {
        port::Disk& disk = self->host.ports().disk;
        const auto file = co_await disk.open(
            partition_dir("data", kKey) + "/" + storage::commit_file_name(Offset(0)),
            port::OpenMode::kCreate);
        std::vector<Buffer> junk{Buffer::copy_of(as_bytes("junk"))};
        REQUIRE(co_await disk.write(file.value(), 100, std::move(junk)));
        co_await self->log().commit_times().scrub(Offset(0), Offset(INT64_MAX));
    };
    node.run(corrupt_and_scrub(&node));
    CHECK(node.metrics().corrupt_commit_files == 1);
    const storage::CommitGap gap = node.cut(times[10]).error();
    CHECK(node.cut(gap.latest).has_value());
    fill_block();
    CHECK(node.index_files() == 2);
    CHECK(node.cut(times[700]).value().end == Offset(701));
    CHECK(node.metrics().corrupt_commit_files == 1);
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
