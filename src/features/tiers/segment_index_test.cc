#include "tiers/segment_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "storage/record_count.h"
#include "tiers/testing_segment.h"

namespace dlog::tiers {
namespace {

using testing::TestSegment;

storage::AbortedTransaction aborted_range(std::int64_t producer, std::int64_t first,
                                          std::int64_t marker, std::int64_t stable) {
    return {.producer_id = ProducerId(producer),
            .first_offset = Offset(first),
            .marker_offset = Offset(marker),
            .last_stable_offset = Offset(stable)};
}

ByteView range_in(const std::string& object, const ObjectRange& range) {
    return as_bytes(object).subspan(range.position, range.size_bytes);
}

SegmentIndex index_of(const TestSegment& segment) {
    return decode_index(segment.entry, range_in(segment.meta, index_range(segment.entry))).value();
}

/// Covers [100, 122). Producer 1 aborts, commits and aborts again; its first transaction began in
/// the previous segment. The transaction of producer 2 aborts in the next segment.
TestSegment segment_with_transactions() {
    TestSegment segment(Offset(100));
    segment.add_records(2, ProducerId(1));
    segment.add_marker(ProducerId(1), false);
    segment.add_records(3, ProducerId(1));
    segment.add_records(4, ProducerId(2));
    segment.add_marker(ProducerId(1), true);
    segment.epoch = LeaderEpoch(3);
    segment.add_records(5);
    segment.add_records(5, ProducerId(1));
    segment.add_marker(ProducerId(1), false);
    storage::CommitPage page{.start = Offset(90), .first_open = Offset(200)};
    page.add({.end = Offset(100), .earliest = HybridTime(10), .latest = HybridTime(10)});
    page.add({.end = Offset(111), .earliest = HybridTime(20), .latest = HybridTime(20)});
    page.add({.end = Offset(130), .earliest = HybridTime(30), .latest = HybridTime(30)});
    page.add({.end = Offset(140), .earliest = HybridTime(40), .latest = HybridTime(40)});
    page.transactions.push_back({ProducerId(2), Offset(106), Offset(135), HybridTime()});
    segment.builder.add_commit_page(page, segment.end);
    segment.builder.attach(SectionKind{2}, Offset(100), segment.end,
                           Buffer::copy_of(as_bytes("leaves")));
    segment.finish({aborted_range(1, 50, 60, 61), aborted_range(1, 95, 102, 103),
                    aborted_range(1, 116, 121, 106), aborted_range(2, 106, 135, 136),
                    aborted_range(1, 140, 150, 151)});
    return segment;
}

TEST_CASE("an object name identifies its remote segment, and no other name does") {
    const SegmentId id = segment_with_transactions().entry.id;
    const std::string prefix = "cluster/00000000000000010000000000000002/3/";
    CHECK(log_object_name(id) == prefix + "00000000000000000100.4.5.0000000000000006.log");
    CHECK(parse_object_name(log_object_name(id)) == id);
    CHECK(parse_object_name(index_object_name(id)) == id);
    for (const char* name :
         {"100.4.5.0000000000000006.log", "00000000000000000100.-4.5.0000000000000006.log",
          "00000000000000000100.4.5.0000000000000006.tmp", "pages/4.5.6", ""}) {
        CHECK_FALSE(parse_object_name(prefix + name));
    }
}

TEST_CASE("a list entry survives encoding, and cannot name an object outside its prefix") {
    RemoteSegment entry = segment_with_transactions().entry;
    std::string bytes;
    put_segment(bytes, entry);
    for (std::size_t size = 0; size <= bytes.size(); ++size) {
        ByteView in = as_bytes(bytes).first(size);
        CHECK((take_segment(in) == entry) == (size == bytes.size()));
    }
    entry.id.owner.cluster_id = "../other";
    bytes.clear();
    put_segment(bytes, entry);
    ByteView in = as_bytes(bytes);
    CHECK_FALSE(take_segment(in));
}

TEST_CASE("chunks end at batch boundaries, however the batches were passed to the builder") {
    const TestSegment segment = segment_with_transactions();
    const SegmentIndex index = index_of(segment);
    REQUIRE(index.chunks.size() > 2);
    for (std::size_t number = 0; number < index.chunks.size(); ++number) {
        const Chunk& chunk = index.chunks[number];
        CHECK(chunk.range.size_bytes <= 250);
        CHECK(chunk.max_timestamp.ms == 1000 + chunk.end.value - 1);
        CHECK(dlog::merkle::blake3(range_in(segment.log, chunk.range)) == chunk.range.hash);
        CHECK(check_batches(index, number, range_in(segment.log, chunk.range)));
        CHECK_FALSE(check_batches(index, number, as_bytes(segment.log)));
        CHECK(index.find_chunk(chunk.end) == number + 1);
    }
    CHECK(index.epochs == std::vector<storage::EpochStart>{{LeaderEpoch(1), Offset(100)},
                                                           {LeaderEpoch(3), Offset(111)}});
    TestSegment at_once(Offset(100));
    at_once.add(Buffer::copy_of(as_bytes(segment.log)));
    at_once.finish();
    CHECK(std::ranges::equal(index_of(at_once).chunks, index.chunks, {}, &Chunk::range,
                             &Chunk::range));
}

TEST_CASE("a remote segment has the aborted transactions that cross its ends") {
    const TestSegment segment = segment_with_transactions();
    const SegmentIndex index = index_of(segment);
    CHECK(segment.entry.record_count == 3 + 5);
    for (const Chunk& chunk : index.chunks) {
        CHECK(index.count_committed(range_in(segment.log, chunk.range), Offset(0), chunk.end) ==
              chunk.record_count);
    }
    CHECK(index.count_committed(as_bytes(segment.log), Offset(104), Offset(113)) == 2 + 2);
    CHECK(index.aborted.size() == 3);
    CHECK(index.aborted_in(Offset(100), Offset(102)) ==
          std::vector{aborted_range(1, 95, 102, 103)});
    CHECK(index.aborted_in(Offset(103), Offset(106)).empty());
    CHECK(index.aborted_in(Offset(103), Offset(110)) ==
          std::vector{aborted_range(2, 106, 135, 136)});
}

TEST_CASE("a commit page is cut to the segment, and still knows what is open at its end") {
    const TestSegment segment = segment_with_transactions();
    CHECK(segment.entry.earliest_commit == HybridTime(20));
    CHECK(segment.entry.latest_commit == HybridTime(30));
    const SegmentIndex index = index_of(segment);
    REQUIRE(index.sections.size() == 2);
    const auto page =
        decode_commit_page(index.sections[0], range_in(segment.meta, index.sections[0].range));
    REQUIRE(page);
    CHECK(page->start == Offset(100));
    CHECK(page->end() == Offset(122));
    CHECK(page->first_open == Offset(106));
    CHECK(as_text(range_in(segment.meta, index.sections[1].range)) == "leaves");
}

TEST_CASE("the builder rejects partial, corrupt, placeholder and repeated batches") {
    const Buffer batch = TestSegment(Offset(10)).next_batch(3);
    const auto is_accepted = [](Offset start, const std::string& bytes) {
        return TestSegment(start).builder.add(as_bytes(bytes)).has_value();
    };
    const std::string bytes(as_text(batch.view()));
    CHECK(is_accepted(Offset(10), bytes));
    CHECK_FALSE(is_accepted(Offset(13), bytes));
    CHECK_FALSE(is_accepted(Offset(10), bytes + bytes));
    CHECK_FALSE(is_accepted(Offset(10), bytes.substr(0, bytes.size() - 1)));
    CHECK_FALSE(is_accepted(Offset(10), bytes.substr(0, bytes.size() - 1) + 'x'));
    CHECK_FALSE(is_accepted(Offset(10),
                            std::string(as_text(record::placeholders_of(batch.view())->view()))));

    TestSegment within(Offset(11));
    within.add(batch);
    within.finish();
    CHECK(within.entry.record_count == storage::kNotCounted);
}

TEST_CASE("a truncated index, or that of another segment, is rejected") {
    const TestSegment segment = segment_with_transactions();
    const ByteView bytes = range_in(segment.meta, index_range(segment.entry));
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        CHECK_FALSE(decode_index(segment.entry, bytes.first(size)));
    }
    RemoteSegment other = segment.entry;
    ++other.log_bytes;
    CHECK_FALSE(decode_index(other, bytes));
    other = segment.entry;
    ++other.end;
    CHECK_FALSE(decode_index(other, bytes));
}

}  // namespace
}  // namespace dlog::tiers
