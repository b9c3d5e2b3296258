#include "partition/segment_marker.h"

#include <doctest/doctest.h>

#include <string>

#include "partition/testing_shard.h"
#include "record/builder.h"
#include "sim/run_task.h"
#include "sim/world.h"
#include "storage/segment.h"

namespace dlog::partition {
namespace {

/// A partition with one batch in each segment, whose process is killed at every reopening.
class MarkedPartition {
    sim::World world_{1};

  public:
    MarkedPartition() {
        host.boot(
            [](sim::Host& booted) { return start_shard(booted, ShardConfig{.data_dir = "data"}); });
        world_.run_for(milliseconds(1));
        world_.kill(host);
    }

    /// Appends `batches` after the partition has opened, and returns the log's end.
    Result<Offset> reopen_and_append(int batches) {
        world_.restart(host);
        Result<Offset> end;
        REQUIRE(sim::run_task(world_, host.ports(), append(batches, &end)));
        world_.kill(host);
        return end;
    }

    /// Deletes the partition without opening it.
    void restart_and_remove() {
        world_.restart(host);
        REQUIRE(sim::run_task(world_, host.ports(), remove()));
        world_.kill(host);
    }

    sim::Host& host = world_.add_host("node");
    const std::string directory = partition_dir("data", kKey);

  private:
    port::Task<void> remove() {
        REQUIRE((co_await shard_on(host).remove(kKey.topic_id, kKey.partition)).has_value());
    }

    port::Task<void> append(int batches, Result<Offset>* end) {
        storage::LogConfig config;
        config.segment_bytes = 2'000;
        const auto opened = co_await shard_on(host).open(kKey, config, LeaderEpoch(1));
        if (!opened) {
            *end = std::unexpected(opened.error());
            co_return;
        }
        const std::string value(1'500, '.');
        for (int i = 0; i < batches; ++i) {
            record::BatchBuilder builder{record::BatchSpec{}};
            const Timestamp now = host.ports().clock.wall_now();
            builder.append(now, as_bytes(value).first(1), as_bytes(value));
            const auto admitted = (*opened)->append(*builder.build(), now);
            REQUIRE(admitted.has_value());
            REQUIRE((co_await (*opened)->committed(*admitted)).has_value());
        }
        *end = (*opened)->log_end_offset();
    }
};

TEST_CASE("a partition whose directory was deleted stays closed until its marker is deleted") {
    MarkedPartition partition;
    auto& image = partition.host.disk().image;
    REQUIRE(partition.reopen_and_append(1) == Offset{1});
    REQUIRE(image.remove_all(partition.directory).has_value());
    CHECK(partition.reopen_and_append(0) == std::unexpected(Error::kFilesMissing));
    CHECK(partition.host.log().has("delete the marker to accept the loss"));
    REQUIRE(image.remove(segment_marker_path("data", kKey)).has_value());
    CHECK(partition.reopen_and_append(0) == Offset{0});
}

TEST_CASE("the marker of a partition that is not open is deleted with the partition") {
    MarkedPartition partition;
    auto& image = partition.host.disk().image;
    REQUIRE(partition.reopen_and_append(1) == Offset{1});
    REQUIRE(image.remove_all(partition.directory).has_value());
    partition.restart_and_remove();
    CHECK(image.files_under("data/last-segments").empty());
}

TEST_CASE("the deletion of a last segment that no checkpoint lists is detected") {
    MarkedPartition partition;
    auto& image = partition.host.disk().image;
    REQUIRE(partition.reopen_and_append(2) == Offset{2});
    const std::string last =
        partition.directory + "/" + storage::segment_file_name(Offset{1}, storage::FileKind::kLog);
    REQUIRE(image.rename(last, "data/moved").has_value());
    CHECK(partition.reopen_and_append(0) == std::unexpected(Error::kFilesMissing));
    REQUIRE(image.rename("data/moved", last).has_value());
    CHECK(partition.reopen_and_append(0) == Offset{2});
}

TEST_CASE("a start writes the marker that a power failure has left out") {
    MarkedPartition partition;
    auto& image = partition.host.disk().image;
    REQUIRE(partition.reopen_and_append(1) == Offset{1});
    REQUIRE(image.remove(segment_marker_path("data", kKey)).has_value());
    REQUIRE(partition.reopen_and_append(0) == Offset{1});
    REQUIRE(image.remove_all(partition.directory).has_value());
    CHECK(partition.reopen_and_append(0) == std::unexpected(Error::kFilesMissing));
}

}  // namespace
}  // namespace dlog::partition
