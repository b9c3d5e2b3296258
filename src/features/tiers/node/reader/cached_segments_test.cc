#include "tiers/node/reader/cached_segments.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "broker/testing_tiers.h"
#include "record/run.h"
#include "sim/run_task.h"
#include "tiers/testing_segment.h"

namespace dlog::tierreader {
namespace {

struct SegmentsFixture {
    ~SegmentsFixture() { CHECK(sim::run_task(world, ports, segments.stop())); }

    void upload(const tiers::testing::TestSegment& segment) {
        memory.objects[tiers::log_object_name(segment.entry.id)] = segment.log;
        memory.objects[tiers::index_object_name(segment.entry.id)] = segment.meta;
        listed.push_back(segment.entry);
    }
    template <class T>
    static port::Task<void> keep(port::Task<objects::Result<T>> task, std::optional<T>* value) {
        *value = (co_await std::move(task)).value();
    }
    template <class T>
    T run(port::Task<objects::Result<T>> task) {
        std::optional<T> value;
        REQUIRE(sim::run_task(world, ports, keep(std::move(task), &value)));
        return *std::move(value);
    }
    /// Returns the offsets that one read of the first segment covers, as "first-end".
    std::string read(std::int64_t from, std::int64_t limit = 1000, std::size_t max_bytes = 10'000) {
        const Buffer batches =
            run(segments.read(listed[0], Offset(from), Offset(limit), max_bytes)).remote.batches;
        return std::to_string(record::read_batch_header(batches.view())->base_offset.value) + '-' +
               std::to_string(record::end_of(batches.view()).value);
    }

    broker::testing::MemoryStore memory;
    sim::World world{1};
    sim::Host& host = world.add_host("node");
    port::Ports& ports = host.ports();
    objects::StorePtr store = memory.open(world, host, ports.clock);
    CachedSegments segments{ports, store.get(), 1 << 20};
    std::vector<tiers::RemoteSegment> listed;
};

TEST_CASE_FIXTURE(SegmentsFixture, "a read returns contiguous batches within its limits") {
    tiers::testing::TestSegment segment(Offset(10), 10'000);
    for (int i = 0; i < 3; ++i) segment.add_records(2);
    segment.end = Offset(20);
    segment.add_records(2);
    segment.end = Offset(25);
    segment.finish();
    upload(segment);
    CHECK(read(11) == "10-16");
    CHECK(read(12, 14) == "12-14");
    CHECK(read(10, 1000, 1) == "10-12");
    CHECK(read(17) == "17-20");
    CHECK(read(20) == "20-22");
    CHECK(read(22) == "22-25");
}

TEST_CASE_FIXTURE(SegmentsFixture, "counts and the largest timestamp are exact inside a segment") {
    tiers::testing::TestSegment segment(Offset(0));
    std::vector<bool> is_visible;
    for (int i = 0; i < 8; ++i) {
        segment.add_records(3, ProducerId(i % 2));
        is_visible.insert(is_visible.end(), 3, i % 2 == 0);
    }
    segment.finish({{.producer_id = ProducerId(1),
                     .first_offset = Offset(3),
                     .marker_offset = Offset(30),
                     .last_stable_offset = Offset(31)}});
    upload(segment);
    for (std::int64_t from = 0; from < 24; ++from) {
        for (std::int64_t to = from + 1; to <= 24; ++to) {
            CHECK(run(segments.count(listed[0], Offset(from), Offset(to))) ==
                  std::count(is_visible.begin() + from, is_visible.begin() + to, true));
        }
        CHECK(run(segments.max_timestamp(listed[0], Offset(from), kNoTimestamp)).ms == 1023);
    }
}

TEST_CASE_FIXTURE(SegmentsFixture, "read-ahead hides the store's latency, across segments") {
    for (std::int64_t start = 0; start < 400; start += 40) {
        tiers::testing::TestSegment segment(Offset(start), 1);
        for (int i = 0; i < 40; ++i) segment.add_records(1);
        segment.finish();
        upload(segment);
    }
    memory.faults.latency_max = milliseconds(50);  // in each direction; the mean is half of it
    const Instant began = world.now();
    for (Offset next; next < Offset(400);) {
        const auto segment = listed.begin() + next.value / 40;
        const SegmentRead got = run(segments.read(*segment, next, Offset(400), 10'000));
        next = got.next;
        ports.spawn.spawn(
            segments.read_ahead({segment, listed.end()}, next, Offset(400), got.window));
    }
    CHECK(world.now() - began < milliseconds(400 * 50 / 6));
}

}  // namespace
}  // namespace dlog::tierreader
