// Tests `Log::count_committed`, including the cases where the count is unknown.

#include <doctest/doctest.h>

#include <optional>

#include "record/builder.h"
#include "storage/testing_compaction.h"
#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::kAnna;
using testing::make_batch;
using testing::make_keyed_batch;
using testing::TestPartition;

using Count = std::optional<std::int64_t>;

LogConfig tiny_segments() {
    LogConfig config;
    config.segment_bytes = 600;
    return config;
}

Count count_all(TestPartition& partition) {
    return partition.log().count_committed(partition.log().log_end_offset());
}

/// Appends `records` of one transaction, which stays open.
void write(TestPartition& partition, int records) {
    REQUIRE(partition.append({.record_count = records,
                              .producer = kAnna,
                              .producer_epoch = ProducerEpoch{0},
                              .is_transactional = true}));
}
void end(TestPartition& partition, bool is_commit) {
    REQUIRE(partition.append(
        {.producer = kAnna, .producer_epoch = ProducerEpoch{0}, .ends_transaction = is_commit}));
}

TEST_CASE("a log without gaps counts the records between any two offsets") {
    TestPartition partition(tiny_segments());
    for (int i = 0; i < 20; ++i) REQUIRE(partition.append({.record_count = 3}));
    partition.flush();
    partition.log().evict_tail(0);
    REQUIRE(partition.log().segments().size() > 2);
    const std::int64_t start = partition.log().segments()[1].base_offset.value + 1;
    (void)partition.log().delete_before(Offset{start});
    for (std::int64_t to = start; to <= 60; ++to) {
        CHECK(partition.log().count_committed(Offset{to}) == to - start);
    }
    CHECK_FALSE(partition.log().count_committed(Offset{start - 1}));
    CHECK_FALSE(partition.log().count_committed(Offset{61}));
}

TEST_CASE("neither end markers nor aborted records are counted") {
    TestPartition partition(tiny_segments());
    write(partition, 2);
    end(partition, true);
    CHECK(count_all(partition) == 2);
    write(partition, 3);
    REQUIRE(partition.append({.record_count = 4}));
    write(partition, 1);
    end(partition, false);
    CHECK(count_all(partition) == 6);
    // The log starts inside the transaction, so its remaining record count is unknown.
    partition.flush();
    (void)partition.log().delete_before(Offset{4});
    CHECK_FALSE(count_all(partition));
    (void)partition.log().delete_before(partition.log().log_end_offset());
    CHECK(count_all(partition) == 0);
}

TEST_CASE("what is not committed yet is left out as long as it is in memory") {
    TestPartition partition{LogConfig{}};
    write(partition, 2);
    end(partition, true);
    const Offset stable = partition.log().log_end_offset();
    write(partition, 3);
    REQUIRE(partition.append({.record_count = 4}));
    CHECK(partition.log().last_stable_offset(partition.log().log_end_offset()) == stable);
    CHECK(partition.log().count_committed(stable) == 2);
    partition.flush();
    partition.log().evict_tail(0);
    CHECK_FALSE(partition.log().count_committed(stable));
    end(partition, true);
    CHECK(count_all(partition) == 9);
}

TEST_CASE("a start knows the numbers of records from the checkpoint, or by reading") {
    for (const bool has_checkpoint : {true, false}) {
        TestPartition partition(tiny_segments());
        for (int i = 0; i < 10; ++i) {
            write(partition, 3);
            write(partition, 1);
            end(partition, i % 3 != 0);
        }
        write(partition, 5);
        partition.flush();
        partition.checkpoint();
        if (!has_checkpoint) partition.dir.checkpoint.reset();
        partition.recover();
        CHECK((partition.recovered.scanned_bytes == 0) == has_checkpoint);
        end(partition, false);
        CHECK(count_all(partition) == 24);
    }
}

TEST_CASE("uncounted segments in a checkpoint do not affect later ones") {
    TestPartition partition(tiny_segments());
    const auto fill = [&] {
        const std::size_t before = partition.log().segments().size();
        while (partition.log().segments().size() < before + 2) {
            write(partition, 2);
            end(partition, true);
        }
        partition.flush();
    };
    fill();
    LogImage image = partition.log().image(true);
    for (Segment& segment : image.segments) segment.record_count = kNotCounted;
    partition.dir.checkpoint = encode_checkpoint(image);
    partition.recover();
    REQUIRE(partition.recovered.scanned_bytes == 0);
    CHECK_FALSE(count_all(partition));
    fill();
    CHECK_FALSE(count_all(partition));
    const auto& segments = partition.log().segments();
    (void)partition.log().delete_before(segments[segments.size() - 2].base_offset);
    CHECK(count_all(partition).has_value());
}

TEST_CASE("compaction leaves a segment with the number of records that it kept") {
    LogConfig config = tiny_segments();
    config.compacts = true;
    TestPartition partition(config);
    const auto put = [&](const char* key) {
        REQUIRE(partition.log().append(make_keyed_batch({{key, "value"}, {"same", "value"}}),
                                       partition.epoch, partition.now));
    };
    while (partition.log().segments().size() < 4) put("a");
    partition.flush();
    const std::int64_t before = *count_all(partition);
    const auto outcome = testing::compact(partition);
    REQUIRE(outcome.removed_records > 0);
    CHECK(count_all(partition) == before - static_cast<std::int64_t>(outcome.removed_records));
}

TEST_CASE("outlines count like the batches whose records other replicas hold") {
    TestPartition partition{LogConfig{}};
    const auto outline = record::placeholders_of(make_batch({.record_count = 7}).view());
    REQUIRE(outline);
    REQUIRE(partition.log().append_replicated(*outline, partition.now));
    CHECK(count_all(partition) == 7);
}

TEST_CASE("damage leaves a log uncounted, also when another replica has repaired it") {
    TestPartition partition(tiny_segments());
    while (partition.log().segments().size() < 3) REQUIRE(partition.append());
    partition.flush();
    CHECK(count_all(partition).has_value());
    const Segment second = partition.log().segments()[1];
    partition.log().note_unreadable(second.base_offset, CorruptionReason::kUnreadable);
    CHECK_FALSE(count_all(partition));
    CHECK(partition.log().count_committed(second.base_offset) == second.base_offset.value);
    const Corruption corruption = partition.log().verified().damages().front();
    partition.log().repaired(corruption);
    CHECK(partition.log().verified().damages().empty());
    CHECK_FALSE(count_all(partition));
}

TEST_CASE("a header that claims more records than offsets leaves its segment uncounted") {
    Segment segment;
    segment.add({.batch_length = 49, .last_offset_delta = 1, .record_count = 2});
    CHECK(segment.record_count == 2);
    CHECK(segment.is_dense());
    segment.add({.base_offset = Offset{2}, .batch_length = 49, .record_count = 2});
    CHECK(segment.record_count == kNotCounted);
    segment.add({.base_offset = Offset{3}, .batch_length = 49, .record_count = 1});
    CHECK(segment.record_count == kNotCounted);
    CHECK_FALSE(segment.is_dense());
}

TEST_CASE("a cut leaves the number of records that were before it") {
    TestPartition partition{LogConfig{}};
    write(partition, 2);
    end(partition, true);
    write(partition, 3);
    const Offset cut = partition.log().log_end_offset();
    write(partition, 4);
    end(partition, false);
    partition.truncate(cut);
    end(partition, false);
    CHECK(count_all(partition) == 2);
    REQUIRE(partition.append({.record_count = 6}));
    CHECK(count_all(partition) == 8);
}

TEST_CASE("a cut that could not read all of an open transaction leaves it uncounted") {
    for (const bool is_readable : {true, false}) {
        TestPartition partition(tiny_segments());
        REQUIRE(partition.append({.record_count = 5}));
        while (partition.log().segments().size() < 4) write(partition, 2);
        const Offset cut = partition.log().log_end_offset();
        write(partition, 2);
        partition.flush();
        const Offset second = partition.log().segments()[1].base_offset;
        if (!is_readable) partition.unreadable.insert(second);
        partition.truncate(cut);
        end(partition, false);
        CHECK(count_all(partition) == (is_readable ? Count(5) : std::nullopt));
    }
}

}  // namespace
}  // namespace dlog::storage
