#include "partition/shard.h"

#include <doctest/doctest.h>

#include <string>

#include "partition/testing_shard.h"
#include "record/builder.h"
#include "sim/world.h"

namespace dlog::partition {
namespace {

using port::Task;

/// Creates sealed segments in which compaction finds nothing to remove.
Task<void> fill(sim::Host* host, Shard* shard, bool* is_done) {
    storage::LogConfig config;
    config.segment_bytes = 2'000;
    config.compacts = true;
    config.min_cleanable_dirty_ratio = 1;
    config.max_compaction_lag_ms = 24 * 3600'000;
    const auto opened =
        co_await shard->open({"orders", {7, 42}, PartitionId(0)}, config, LeaderEpoch(1));
    REQUIRE(opened.has_value());
    const std::string value(1'500, '.');
    for (int i = 0; i < 5; ++i) {
        record::BatchBuilder builder{record::BatchSpec{}};
        const Timestamp now = host->ports().clock.wall_now();
        builder.append(now, as_bytes(std::to_string(i)), as_bytes(value));
        const auto admitted = (*opened)->append(*builder.build(), now);
        REQUIRE(admitted.has_value());
        REQUIRE((co_await (*opened)->committed(*admitted)).has_value());
    }
    *is_done = true;
}

Task<void> stop(Shard* shard, bool* is_done) {
    co_await shard->stop();
    *is_done = true;
}

TEST_CASE("a stop ends every loop of a shard, whatever the loop is doing") {
    // Reads take seconds, so many stops arrive while a loop waits for one. All pauses are longer
    // than the allowed stop time.
    constexpr Duration kStopMax = seconds(10);
    const ShardConfig config{
        .data_dir = "data", .tail_bytes = 0, .index_bytes = 0, .scrub_interval = seconds(3600)};
    REQUIRE(config.cleaner.backoff > kStopMax);
    for (int moment = 0; moment < 40; ++moment) {
        CAPTURE(moment);
        sim::World world(1);
        sim::Host& host = world.add_host("node");
        host.boot([&](sim::Host& booted) { return start_shard(booted, config); });
        Shard& shard = shard_on(host);
        bool is_filled = false;
        host.ports().spawn.spawn(fill(&host, &shard, &is_filled));
        REQUIRE(world.run_until([&] { return is_filled; }, seconds(10)));
        host.disk().options.read = {seconds(2), seconds(3)};
        world.run_for(seconds(40 + moment));
        bool has_stopped = false;
        host.ports().spawn.spawn(stop(&shard, &has_stopped));
        CHECK(world.run_until([&] { return has_stopped; }, kStopMax));
    }
}

}  // namespace
}  // namespace dlog::partition
