// Tests a partition whose old records are only in a fake tier.

#include "partition/tiered_log.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "partition/commit_times.h"
#include "partition/hybrid_clock.h"
#include "partition/partition.h"
#include "partition/remote_fetches.h"
#include "partition/testing_reads.h"
#include "partition/testing_shard.h"
#include "port/clock.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/copy.h"
#include "record/end_marker.h"
#include "sim/run_task.h"
#include "storage/remote_range.h"

namespace dlog::partition {
namespace {

using port::Task;

/// A tier in which each remote segment has one batch.
class FakeTier final : public RemoteLog {
  public:
    struct Segment {
        record::BatchHeader header;
        RemoteBatches contents;
        storage::CommitPage page;
    };

    Task<Result<RemoteBatches>> read(PartitionKey /*key*/, Offset from, Offset /*limit*/,
                                     std::size_t /*max_bytes*/) override {
        ++calls;
        while (is_stalled) co_await resumed.wait();
        if (is_down) co_return std::unexpected(Error::kOffsetOutOfRange);
        co_return at(from + skipped).contents;
    }
    Task<Result<std::optional<RemoteScan>>> find_time(PartitionKey /*key*/, Timestamp time,
                                                      Offset from, Offset to) override {
        if (is_down) co_return std::unexpected(Error::kStorageFailed);
        for (; from < to; from = at(from).header.next_offset()) {
            const record::BatchHeader& header = at(from).header;
            if (header.max_timestamp < time) continue;
            co_return RemoteScan{.from = header.base_offset, .end = header.next_offset()};
        }
        co_return std::nullopt;
    }
    Task<Result<Timestamp>> max_timestamp(PartitionKey /*key*/, Offset from, Offset to) override {
        Timestamp latest = kNoTimestamp;
        for (; from < to; from = from + 1) latest = std::max(latest, at(from).header.max_timestamp);
        co_return latest;
    }
    Task<Result<Offset>> find_commit_time(PartitionKey /*key*/, HybridTime time, Offset from,
                                          Offset to) override {
        ++calls;
        if (is_down) co_return std::unexpected(Error::kStorageFailed);
        while (from < to && at(from).page.entries.back().latest <= time) from = from + 1;
        co_return from;
    }
    Task<Result<storage::CommitPage>> read_index(PartitionKey /*key*/, Offset from) override {
        co_return at(from).page;
    }
    std::optional<std::int64_t> count_committed(const PartitionKey& /*key*/, Offset from,
                                                Offset to) override {
        return to.since(from);
    }

    std::vector<Segment> segments;
    int calls = 0;
    bool is_down = false;
    bool is_stalled = false;
    port::Notifier resumed;
    std::int64_t skipped = 0;  ///< A read returns the batch that is this many offsets later.

  private:
    const Segment& at(Offset offset) const {
        return segments.at(static_cast<std::size_t>(offset.value));
    }
};

template <class T>
Task<void> keep_result(Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
}

/// A standalone partition in which each batch has one record and a segment of its own.
class TierHarness {
  public:
    explicit TierHarness(FakeTier& fake) : world(1), tier(fake), host(world.add_host("node")) {
        host.boot([](sim::Host& booted) {
            return start_shard(booted, {.data_dir = "data", .tail_bytes = 0, .cleaner = {}});
        });
        open();
    }

    template <class T>
    T run(Task<T> task) {
        std::optional<T> result;
        REQUIRE(sim::run_task(world, host.ports(), keep_result(std::move(task), &result)));
        return *std::move(result);
    }
    void open() {
        shard_on(host).set_remote_log(tier);
        REQUIRE(run(host.ports().disk.make_directories("data")));
        const StoredClocks clocks = run(read_clocks(host.ports(), "data")).value();
        shard_on(host).hybrid_clock().restore(clocks);
        log = run(shard_on(host).open(kKey, config, LeaderEpoch(0))).value();
    }
    /// Cuts the power, and loses `file` of the partition's directory, if any.
    void restart(const std::string& file = {}) {
        if (!file.empty()) {
            REQUIRE(run(host.ports().disk.remove(partition_dir("data", kKey) + "/" + file)));
            REQUIRE(run(host.ports().disk.sync({}, {partition_dir("data", kKey)})));
        }
        log.reset();
        world.crash(host);
        world.restart(host);
        open();
    }
    /// Returns the batch's commit timestamp.
    HybridTime append(Buffer batch) {
        const Admitted admitted = log->append(std::move(batch), wall_now()).value();
        REQUIRE(run(log->committed(admitted)));
        return admitted.time;
    }
    HybridTime append(std::int64_t time_ms, const record::BatchSpec& spec = {},
                      std::optional<ByteView> value = as_bytes(kValue)) {
        record::BatchBuilder builder(spec);
        builder.append(Timestamp{time_ms}, as_bytes(kValue), value);
        return append(builder.build().value());
    }
    void upload(std::int64_t end) {
        for (Offset at{std::ssize(tier.segments)}; at.value < end; at = at + 1) {
            const Buffer batch = run(log->read_records({.from = at})).value();
            storage::CommitPage page = run(log->commit_times().read_index(at)).value();
            page.truncate_end(at + 1);
            tier.segments.push_back({record::read_batch_header(batch.view()).value(),
                                     {batch, log->tier().aborted_in(Offset{0}, at + 1)},
                                     std::move(page)});
        }
        log->keep_from(Holder::kTier, Offset{end});
    }
    void apply_retention() {
        world.run_for(milliseconds(5));
        REQUIRE(sim::run_task(world, host.ports(), log->apply_retention()));
    }
    void upload_and_drop(std::int64_t end) {
        upload(end);
        apply_retention();
        REQUIRE(log->local_log_start_offset() == Offset{end});
    }
    Result<ReadResult> read(std::int64_t from, bool waits_for_tier = true) {
        return run(log->read({.from = Offset{from},
                              .at_least_one = true,
                              .isolation = Isolation::kCommitted,
                              .waits_for_tier = waits_for_tier}));
    }
    record::BatchHeader header_at(std::int64_t from) {
        const auto bytes = run(bytes_of(&host.ports().disk, read(from).value().parts)).value();
        return record::read_batch_header(bytes).value();
    }
    storage::PartitionCut cut_at(HybridTime time) {
        return run(log->commit_times().find_cut(time)).value().value();
    }
    Timestamp wall_now() { return host.ports().clock.wall_now(); }

    static constexpr std::string_view kValue = "0123456789012345678901234567890123456789";
    sim::World world;
    FakeTier& tier;
    sim::Host& host;
    storage::LogConfig config{.segment_bytes = 170,
                              .retention_ms = 1,
                              .tier = {.is_enabled = true, .local_retention_ms = 0}};
    PartitionPtr log;
};

record::BatchSpec in_transaction(std::int64_t producer, std::int32_t sequence = 0) {
    return {.producer_id = ProducerId{producer},
            .producer_epoch = ProducerEpoch{0},
            .base_sequence = sequence,
            .is_transactional = true};
}

TEST_CASE("a tiered partition drops only what all holders release, and reads it from the tier") {
    FakeTier tier;
    TierHarness harness(tier);
    for (const int time_ms : {10, 50, 30, 40}) harness.append(time_ms);
    harness.apply_retention();
    CHECK(harness.log->local_log_start_offset() == Offset{0});
    harness.log->keep_from(Holder::kLedger, Offset{1});
    harness.upload(3);
    harness.apply_retention();
    CHECK(harness.log->local_log_start_offset() == Offset{1});
    harness.log->keep_from(Holder::kLedger, Offset(INT64_MAX));
    harness.upload_and_drop(3);

    Partition& log = *harness.log;
    CHECK(log.log_start_offset() == Offset{0});
    for (int at = 0; at < 4; ++at) CHECK(harness.header_at(at).base_offset == Offset{at});
    CHECK(tier.calls == 3);
    CHECK(log.count_committed(Offset{4}) == 4);
    CHECK(harness.run(log.offset_for_timestamp(Timestamp{20}, {}))->offset == Offset{1});
    CHECK(harness.run(log.offset_for_timestamp(Timestamp{35}, {}, Offset{2}))->offset == Offset{3});
    CHECK(harness.run(log.offset_of_max_timestamp({}))->offset == Offset{1});
    CHECK(harness.run(log.offset_of_max_timestamp({}, Offset{2}))->offset == Offset{3});
    REQUIRE(harness.run(log.delete_records(Offset{1})) == Offset{1});
    CHECK(harness.read(0).error() == Error::kOffsetOutOfRange);
    CHECK(harness.header_at(1).base_offset == Offset{1});
}

TEST_CASE("a failed or misplaced remote read is never an offset out of range or a skip") {
    FakeTier tier;
    TierHarness harness(tier);
    for (int i = 0; i < 3; ++i) harness.append(10);
    harness.upload_and_drop(2);
    tier.skipped = 1;
    CHECK(harness.read(0).error() == Error::kRemoteFailed);
    tier.is_down = true;
    CHECK(harness.read(0).error() == Error::kRemoteFailed);
    CHECK(harness.read(0, false).error() == Error::kRemoteFailed);
    CHECK(harness.run(harness.log->offset_for_timestamp(Timestamp{5}, {})).error() ==
          Error::kRemoteFailed);
    CHECK(harness.header_at(2).base_offset == Offset{2});
}

TEST_CASE("a read that does not wait for the tier finds the result when it is repeated") {
    FakeTier tier;
    TierHarness harness(tier);
    for (int i = 0; i < 2; ++i) harness.append(10);
    harness.upload_and_drop(2);
    tier.is_stalled = true;
    for (int i = 0; i < 2; ++i) CHECK(harness.read(0, false)->is_pending);
    CHECK(harness.log->tier().downloads() == 0);
    tier.is_stalled = false;
    tier.resumed.notify_all();
    harness.world.run_for(milliseconds(1));
    CHECK(harness.log->tier().downloads() == 1);
    for (int i = 0; i < 2; ++i) CHECK(harness.read(0, false)->next_offset == Offset{1});
    CHECK(tier.calls == 1);
}

TEST_CASE("background reads reserve their memory, and unclaimed results expire") {
    RemoteFetches fetches;
    const auto key = [](int partition) {
        return RemoteFetches::Key{kKey.topic_id, PartitionId(partition), Offset{0}};
    };
    REQUIRE(fetches.begin(key(0), RemoteFetches::kBytesMax, Instant{}));
    const Instant later = Instant{} + seconds(60);
    CHECK_FALSE(fetches.begin(key(1), 1, later));
    fetches.finish(key(0), RemoteBatches{}, later);
    CHECK_FALSE(fetches.begin(key(1), 1, later));
    CHECK(fetches.begin(key(1), 1, later + seconds(60)));
}

TEST_CASE("the unclaimed results of one topic do not block the reads of another") {
    RemoteFetches fetches;
    const RemoteFetches::Key unclaimed{TopicId{1, 1}, PartitionId(0), Offset{0}};
    const RemoteFetches::Key other{TopicId{2, 2}, PartitionId(0), Offset{0}};
    REQUIRE(fetches.begin(unclaimed, RemoteFetches::kBytesMax, Instant{}));
    CHECK_FALSE(fetches.begin(other, 1, Instant{}));
    fetches.finish(unclaimed, RemoteBatches{}, Instant{});
    CHECK(fetches.begin(other, 1, Instant{}));
    CHECK(fetches.find(unclaimed) == nullptr);
}

TEST_CASE("a local read that overlaps the drop of its segment still has the aborted transactions") {
    for (int delay_us = 0; delay_us < 2'000; delay_us += 200) {
        FakeTier tier;
        TierHarness harness(tier);
        harness.append(10, in_transaction(1));
        harness.append(record::build_end_marker({ProducerId{1}, ProducerEpoch{0}}, Timestamp{10}));
        harness.append(10, in_transaction(1, 1));
        harness.append(
            record::build_end_marker({ProducerId{1}, ProducerEpoch{0}, 0, true}, Timestamp{10}));
        harness.upload(4);
        harness.restart();
        harness.log->keep_from(Holder::kTier, Offset{4});
        harness.world.run_for(milliseconds(5));
        std::optional<Result<ReadResult>> read;
        harness.host.ports().spawn.spawn(keep_result(
            harness.log->read({.at_least_one = true, .isolation = Isolation::kCommitted}), &read));
        if (delay_us > 0) harness.world.run_for(microseconds(delay_us));
        REQUIRE(sim::run_task(harness.world, harness.host.ports(), harness.log->apply_retention()));
        REQUIRE(harness.world.run_until([&] { return read.has_value(); }, seconds(60)));
        REQUIRE(harness.log->local_log_start_offset() == Offset{4});
        CHECK(read->value().aborted.size() == 1);
        // The fake lists earlier transactions too, which would hide the committed one.
        CHECK(harness.read(2)->aborted.empty());
    }
}

TEST_CASE("neither a lost checkpoint nor stale settings move the log start past remote records") {
    FakeTier tier;
    TierHarness harness(tier);
    for (int i = 0; i < 3; ++i) harness.append(10);
    harness.upload_and_drop(2);
    harness.config.tier = {.deletes_on_disable = true};
    for (const std::string lost : {"", "log.checkpoint"}) {
        harness.restart(lost);
        harness.apply_retention();
        CHECK(harness.log->log_start_offset() == Offset{0});
        CHECK(harness.log->local_log_start_offset() == Offset{2});
        CHECK(harness.header_at(0).base_offset == Offset{0});
    }
    REQUIRE(harness.run(harness.log->delete_records(Offset{2})));
    harness.restart("log.checkpoint");
    CHECK(harness.log->log_start_offset() == Offset{2});
}

TEST_CASE("a lost checkpoint does not lose the producers and epochs of remote-only records") {
    FakeTier tier;
    TierHarness harness(tier);
    const record::BatchSpec idempotent{
        .producer_id = ProducerId{7}, .producer_epoch = ProducerEpoch{0}, .base_sequence = 0};
    harness.append(10, idempotent);
    for (int i = 0; i < 2; ++i) harness.append(10);
    harness.upload_and_drop(2);
    harness.restart("log.checkpoint");
    harness.append(10, idempotent);
    CHECK(harness.log->log_end_offset() == Offset{3});
    CHECK(harness.log->epoch_of(Offset{0}) == LeaderEpoch(0));
}

TEST_CASE("a new replica skips no uploaded records that are within local retention") {
    FakeTier tier;
    TierHarness harness(tier);
    for (int i = 0; i < 4; ++i) harness.append(10);
    harness.upload_and_drop(1);
    harness.log->tier().set_listed_end(Offset{4});
    CHECK(harness.log->tier().install_start() == Offset{1});
}

TEST_CASE("time travel into the remote range gives the same cuts, also after an Install") {
    FakeTier tier;
    TierHarness leader(tier);
    std::vector<HybridTime> times{HybridTime(1), leader.append(10)};
    times.push_back(leader.append(10, in_transaction(1)));
    times.push_back(leader.append(10));
    times.push_back(leader.append(10));
    times.push_back(leader.append(
        record::build_end_marker({ProducerId{1}, ProducerEpoch{0}, 0, true}, Timestamp{10})));
    std::vector<storage::PartitionCut> cuts;
    for (const HybridTime time : times) cuts.push_back(leader.cut_at(time));
    REQUIRE(cuts[2].excluded.size() == 1);
    leader.upload_and_drop(3);

    TierHarness follower(tier);
    const auto state = leader.run(leader.log->tier().install_state(Offset{3}));
    REQUIRE(follower.run(follower.log->reset_to(Offset{3}, state.value())));
    follower.restart();
    for (Offset at{3}; at < Offset{5}; at = at + 1) {
        const Buffer batch = leader.run(leader.log->read_records({.from = at})).value();
        const Admitted admitted = follower.log->append_replicated(batch).value();
        const auto entries = leader.log->commit_times().entries_now(at, at + 1);
        follower.log->commit_times().replicated(as_bytes(entries.value()));
        REQUIRE(follower.world.run_until(
            [&] { return follower.log->high_watermark() == admitted.next_offset; }, seconds(60)));
    }
    for (TierHarness* replica : {&leader, &follower}) {
        CHECK(replica->header_at(0).base_offset == Offset{0});
        for (std::size_t i = 0; i < times.size(); ++i) CHECK(replica->cut_at(times[i]) == cuts[i]);
        CHECK(replica->run(replica->log->commit_times().read_index(Offset{0}))->start == Offset{0});
        // A cut at the local log start or later does not need the tier.
        tier.is_down = true;
        CHECK(replica->cut_at(times[3]) == cuts[3]);
        CHECK(replica->run(replica->log->commit_times().find_cut(times[1])).error() ==
              Error::kRemoteFailed);
        tier.is_down = false;
    }
}

TEST_CASE("an Install reopens a transaction whose marker is above the high watermark") {
    FakeTier tier;
    TierHarness leader(tier);
    leader.append(10);
    leader.append(10, in_transaction(1));
    for (int i = 0; i < 2; ++i) leader.append(10);
    leader.upload_and_drop(1);
    REQUIRE(leader.log->append(
        record::build_end_marker({ProducerId{1}, ProducerEpoch{0}, 0, true}, Timestamp{10}),
        leader.wall_now()));
    const auto state = leader.run(leader.log->tier().install_state(Offset{3}));
    REQUIRE(leader.log->high_watermark() == Offset{4});

    TierHarness follower(tier);
    REQUIRE(follower.run(follower.log->reset_to(Offset{3}, state.value())));
    CHECK(follower.log->last_stable_offset() == Offset{1});
}

TEST_CASE("offsets that were appended as remote-only are read from the tier, in own epochs") {
    FakeTier tier;
    {
        TierHarness source(tier);
        for (int i = 0; i < 4; ++i) source.append(10);
        source.upload(4);
        record::set_leader_epoch(tier.segments[3].contents.batches.mutable_view(), LeaderEpoch(9));
    }
    TierHarness harness(tier);
    harness.config = {.is_copy = true};
    harness.log->set_config(harness.config);
    const auto forged = storage::make_remote_batch(Offset{0}, Offset{2});
    auto run = record::split_copy(forged, Offset{0}, Offset{2}).value();
    CHECK(harness.log->append_copy(run).error() == Error::kCorrupt);
    for (const int end : {2, 4}) {
        REQUIRE(
            harness.run(harness.log->committed(harness.log->append_remote(Offset{end}).value())));
        harness.restart();
        CHECK(harness.log->high_watermark() == Offset{end});
        CHECK(harness.header_at(end - 1).record_count == 1);
        CHECK(harness.header_at(end - 1).leader_epoch == LeaderEpoch(0));
    }
    harness.apply_retention();
    CHECK(harness.log->log_start_offset() == Offset{0});
    harness.log->set_config({});
    harness.append(10);
    CHECK(harness.log->append_remote(Offset{9}).error() == Error::kOffsetOutOfRange);
}

TEST_CASE("compaction of a tiered log waits for the upload, and keeps unlisted tombstones") {
    FakeTier tier;
    TierHarness harness(tier);
    harness.config.deletes_old = false;
    harness.config.compacts = true;
    harness.config.delete_retention_ms = 0;
    harness.log->set_config(harness.config);
    const auto removed_after_rounds = [&] {
        for (int round = 0; round < 3; ++round) {
            record::BatchBuilder other({});
            other.append(Timestamp{10}, as_bytes(std::to_string(harness.wall_now().ms)),
                         as_bytes(TierHarness::kValue));
            harness.append(other.build().value());
            harness.world.run_for(milliseconds(5));
            (void)harness.run(harness.log->compact());
        }
        return shard_on(harness.host).metrics().cleaner_removed_records;
    };
    harness.append(10);
    harness.append(10, {}, std::nullopt);
    CHECK(removed_after_rounds() == 0);
    harness.config.tier.is_copy_disabled = true;
    harness.log->set_config(harness.config);
    CHECK(removed_after_rounds() == 1);
    harness.log->keep_from(Holder::kTier, Offset{2});
    CHECK(removed_after_rounds() == 2);
    harness.apply_retention();
    CHECK(harness.log->local_log_start_offset() == Offset{0});
}

}  // namespace
}  // namespace dlog::partition
