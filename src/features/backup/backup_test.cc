// Tests of the pure decision logic. crashes_test.cc runs whole backups against simulated nodes.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "backup/ending.h"
#include "backup/incremental.h"
#include "backup/manifest.h"
#include "backup/record_time.h"
#include "backup/source.h"
#include "base/format_version.h"
#include "base/hybrid_conversions.h"
#include "record/builder.h"
#include "transfer/stored/selection.h"

namespace dlog::backup {
namespace {

constexpr Timestamp kNow{1'800'000'000'123};

Segment segment_of(std::int64_t first, std::int64_t end, std::uint64_t size_bytes = 1 << 20) {
    return {.file = {"data/x/t/0/" + offset_name(Offset(first)) + ".log", size_bytes},
            .contents = {.first = Offset(first),
                         .record_count = end - first,
                         .last = {.first = Offset(first), .end = Offset(end)}}};
}

SavedPartition partition_of(std::vector<Segment> segments) {
    SavedPartition saved = nothing_saved(0, Offset{0}, kNow);
    saved.end = saved.caught_up_end = segments.back().contents.end();
    saved.segments = std::move(segments);
    return saved;
}

FileSizes sizes_of(const SavedPartition& saved) {
    FileSizes sizes;
    for (const File* const file : saved.files()) sizes[file->name] = file->size_bytes;
    return sizes;
}

IndexFile index_of(std::int64_t first, std::int64_t end) {
    return {.file = {"data/x/t/0/" + storage::commit_file_name(Offset(first)), 40},
            .first = Offset(first),
            .end = Offset(end),
            .latest = HybridTime(end)};
}

Manifest example() {
    Manifest manifest{.id = make_id(kNow, 0xabcdef), .started_at = kNow, .written_at = kNow};
    manifest.topics.push_back({.definition = {.name = "t", .id = {1, 2}, .partition_count = 1},
                               .partitions = {partition_of({segment_of(0, 5), segment_of(5, 9)})}});
    manifest.snapshot_time = last_hybrid_time_in(kNow);
    SavedPartition& saved = manifest.topics[0].partitions[0];
    saved.segments[0].compacted_end = Offset{4};
    saved.index = {index_of(0, 6), index_of(6, 9)};
    saved.cut = {.time = manifest.snapshot_time,
                 .end = saved.end,
                 .first_open = Offset{2},
                 .excluded = {{Offset{2}, ProducerId{7}}},
                 .committed = {{ProducerId{8}, Offset{3}, Offset{11}, HybridTime{5}}}};
    manifest.groups.push_back({"g \"1\"", {{"t", 0, Offset{7}, "note"}}});
    return manifest;
}

/// Returns the parse error for a manifest with `from` replaced by `to`, and a valid checksum.
std::string rejection_of(const std::string& from, const std::string& to) {
    std::string body = manifest_text(example()).substr(with_checksum("").size());
    REQUIRE(body.contains(from));
    body.replace(body.find(from), from.size(), to);
    const auto read = parse_manifest(with_checksum(body));
    return read ? "" : read.error().text;
}

TEST_CASE("a manifest is read as it was written, and not with any bit flipped") {
    const std::string text = manifest_text(example());
    const auto read = parse_manifest(text);
    REQUIRE(read.has_value());
    CHECK(read->id == "20270115-080000-123-abcdef");
    CHECK(read->topics == example().topics);
    CHECK(manifest_text(*read) == text);
    for (std::size_t i = 0; i < text.size(); ++i) {
        std::string flipped = text;
        flipped[i] = static_cast<char>(flipped[i] ^ (1 << i % 8));
        REQUIRE(!parse_manifest(flipped));
        REQUIRE(!parse_manifest(text.substr(0, i)));
    }
}

TEST_CASE("a manifest with a right checksum is still checked") {
    const auto format = [](int version) { return "\"dlog_backup\": " + std::to_string(version); };
    for (const int other : {kFormatVersion - 1, kFormatVersion + 1})
        CHECK(rejection_of(format(kFormatVersion), format(other)).starts_with("has format"));
    CHECK(rejection_of("\"snapshot\"", "\"other\"").contains("\"snapshot\""));
    CHECK(rejection_of("\"first\":6", "\"first\":7").contains("\"first\""));
    CHECK(rejection_of("\"end\":9,\"latest\"", "\"end\":8,\"latest\"").contains("commit_index"));
    CHECK(rejection_of("data/x/t", "data/../..").contains("\"name\""));
    CHECK(rejection_of("data/x/t", "backups").contains("\"name\""));
    CHECK(rejection_of("\"first\":5,\"end\"", "\"first\":4,\"end\"").contains("\"first\""));
    CHECK(rejection_of("\"start\":0,\"end\":9", "\"start\":0,\"end\":8").contains("\"end\""));
    CHECK(rejection_of("\"start\":0", "\"start\":18446744073709551615").contains("\"start\""));
    CHECK(rejection_of("\"partition\":0", "\"partition\":1").contains("\"partition\""));
    const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
    CHECK(rejection_of("\"definition\":", "\"definition\":" + deep + ",\"x\":")
              .contains("not a JSON manifest"));
    CHECK(rejection_of("\"full\"", "\"later\": 1, \"full\"").empty());
}

TEST_CASE("an increment drops segments that retention has passed, and those behind a lost one") {
    const auto saved = partition_of({segment_of(0, 5), segment_of(5, 9), segment_of(9, 20)});
    FileSizes sizes = sizes_of(saved);
    CHECK(reusable_part(saved, Offset{4}, sizes, false).segments.size() == 3);
    CHECK(reusable_part(saved, Offset{5}, sizes, false).segments.size() == 2);
    CHECK(reusable_part(saved, Offset{30}, sizes, false).end == Offset{30});
    sizes[saved.segments[1].file.name] -= 1;
    CHECK(reusable_part(saved, Offset{0}, sizes, false).end == Offset{5});
    CHECK(reusable_part(saved, Offset{0}, sizes, /*is_compacted=*/true).end == Offset{0});
}

TEST_CASE("an increment reuses the index files of the reused offsets, and no cut") {
    const SavedPartition saved = example().topics[0].partitions[0];
    FileSizes sizes = sizes_of(saved);
    CHECK(reusable_part(saved, Offset{5}, sizes, false).index == saved.index);
    CHECK(!reusable_part(saved, Offset{5}, sizes, false).cut);
    CHECK(reusable_part(saved, Offset{6}, sizes, false).index == std::vector{index_of(6, 9)});
    sizes.erase(saved.index[0].file.name);
    CHECK(reusable_part(saved, Offset{0}, sizes, false).index.empty());
    sizes = sizes_of(saved);
    sizes.erase(saved.segments[1].file.name);
    CHECK(reusable_part(saved, Offset{0}, sizes, false).index.empty());
}

TEST_CASE("a cut may lack versions if its stable end is below a segment's GC threshold") {
    SavedPartition saved = partition_of({segment_of(0, 5), segment_of(5, 9)});
    saved.segments[1].compacted_end = Offset{8};
    CHECK(!may_lack_versions(saved, {.end = Offset{5}}));
    CHECK(may_lack_versions(saved, {.end = Offset{7}}));
    CHECK(!may_lack_versions(saved, {.end = Offset{8}}));
    CHECK(may_lack_versions(saved, {.end = Offset{9}, .excluded = {{Offset{7}, ProducerId{1}}}}));
}

TEST_CASE("many small segments at the end are fetched again") {
    SavedPartition saved = partition_of({segment_of(0, 5)});
    for (std::size_t i = 0; i < kSmallSegmentsMax; ++i) {
        CHECK(reusable_part(saved, Offset{0}, sizes_of(saved), false).end == saved.end);
        saved.segments.push_back(segment_of(saved.end.value, saved.end.value + 1, 100));
        ++saved.end;
    }
    CHECK(reusable_part(saved, Offset{0}, sizes_of(saved), false).end == Offset{5});
    CHECK(reusable_part(saved, Offset{0}, sizes_of(saved), true).end == saved.end);
}

TEST_CASE("deletions may be lacking if new segments have gaps and the last backup is old") {
    SavedPartition saved = partition_of({segment_of(0, 5), segment_of(5, 9)});
    saved.caught_up_end = Offset{5};
    saved.segments[0].contents.record_count = 1;
    CHECK(!may_lack_deletions(saved, {kNow.ms + 100}, 100));
    saved.segments[1].contents.record_count = 3;
    CHECK(may_lack_deletions(saved, {kNow.ms + 100}, 100));
    CHECK(!may_lack_deletions(saved, {kNow.ms + 99}, 100));
}

TEST_CASE("a batch is the saved one, or what compaction has left of it") {
    const record::BatchHeader header{
        .base_offset = Offset{10}, .crc = 1, .last_offset_delta = 4, .record_count = 5};
    const BatchMark saved = BatchMark::of(header);
    CHECK(is_same_batch(saved, header, false));
    record::BatchHeader found = header;
    found.crc = 2;
    CHECK(!is_same_batch(saved, found, true));
    found.record_count = 2;
    CHECK(is_same_batch(saved, found, true));
    CHECK(!is_same_batch(saved, found, false));
    ++found.leader_epoch;
    CHECK(!is_same_batch(saved, found, true));
}

Buffer data_at(std::int64_t offset, std::vector<std::int64_t> times, std::int64_t producer = -1) {
    record::BatchSpec spec{.base_offset = Offset(offset), .compression = codec::Compression::kLz4};
    spec.is_transactional = producer >= 0;
    record::BatchBuilder builder(spec);
    if (producer >= 0) builder.set_producer(ProducerId(producer), ProducerEpoch{0}, 0);
    for (const std::int64_t time : times) builder.append({time}, std::nullopt, as_bytes("v"));
    return *builder.build();
}

Buffer marker_at(std::int64_t offset, std::int64_t producer, bool is_commit) {
    Buffer marker = record::build_end_marker(
        {.producer_id = ProducerId(producer), .is_commit = is_commit}, Timestamp{900});
    record::set_base_offset(marker.mutable_view(), Offset(offset));
    return marker;
}

Ending ending_at(std::int64_t time, const std::vector<Buffer>& log, std::int64_t start = 0) {
    const Offset end = record::read_batch_header(log.back().view())->next_offset();
    RecordTimeFinder finder({.start = Offset(start), .end = end}, Timestamp{time});
    for (const Buffer& batch : log) REQUIRE(finder.take(batch.view()).has_value());
    return finder.finish();
}

TEST_CASE("a partition ends before its first later record, also within a batch") {
    const std::vector log = {data_at(0, {10, 20}), data_at(2, {30, 50, 15}), data_at(5, {60})};
    CHECK(ending_at(9, log).end == Offset{0});
    CHECK(ending_at(20, log).end == Offset{2});
    CHECK(ending_at(20, log).tail.empty());
    CHECK(ending_at(60, log).whole_end == Offset{6});
    CHECK(ending_at(9, log, /*start=*/3).end == Offset{3});
    const Ending within = ending_at(49, log);
    CHECK(within.whole_end == Offset{2});
    CHECK(within.end == Offset{3});
    REQUIRE(within.tail.size() == 1);
    CHECK(std::ranges::equal(within.tail[0].view(), data_at(2, {30}).view()));
}

TEST_CASE("transactions that are open at the time end as they did later") {
    const std::vector log = {data_at(0, {10}, 1),  data_at(1, {10}, 2),   data_at(2, {10}, 3),
                             data_at(3, {99}, 1),  marker_at(4, 1, true), marker_at(5, 2, false),
                             data_at(6, {950}, 2), marker_at(7, 2, true)};
    const Ending ending = ending_at(50, log);
    std::vector<bool> commits;
    for (const Buffer& batch : ending.tail) {
        commits.push_back(record::read_end_marker(batch.view())->is_commit);
    }
    CHECK(commits == std::vector{true, false, false});
    CHECK(ending.end == Offset{6});
    CHECK(ending.may_divide_transaction);
}

TEST_CASE("at a cut, excluded transactions are aborted and the other open ones are committed") {
    const std::vector log = {data_at(0, {10}, 1),   data_at(1, {10}, 2), data_at(2, {10}, 3),
                             marker_at(3, 3, true), data_at(4, {999}),   marker_at(5, 1, true),
                             marker_at(6, 2, true), data_at(7, {10}, 4)};
    EndingBuilder builder({.start = Offset{0}, .end = Offset{8}},
                          {.end = Offset{5}, .excluded = {{Offset{0}, ProducerId{1}}}});
    for (const Buffer& batch : log) REQUIRE(builder.take(batch.view()).has_value());
    const Ending ending = builder.finish();
    CHECK(ending.whole_end == Offset{5});
    CHECK(ending.end == Offset{7});
    REQUIRE(ending.tail.size() == 2);
    CHECK(record::read_end_marker(ending.tail[0].view()) ==
          record::EndMarker{.producer_id = ProducerId{1}});
    CHECK(record::read_end_marker(ending.tail[1].view()) ==
          record::EndMarker{.producer_id = ProducerId{2}, .is_commit = true});
}

TEST_CASE("an ending notes a batch that was written before the cut, but stamped well after it") {
    const auto late_commit = [](std::int64_t written_ms, std::int64_t committed_ms) {
        EndingBuilder builder({.start = Offset{0}, .end = Offset{1}},
                              {.time = last_hybrid_time_in(Timestamp{9000}), .end = Offset{0}},
                              last_hybrid_time_in(Timestamp{committed_ms}));
        REQUIRE(builder.take(data_at(0, {written_ms}).view()).has_value());
        return builder.finish().late_commit;
    };
    CHECK(late_commit(9000, 11'500) == Timestamp{11'500});
    CHECK(!late_commit(9001, 11'500));
    CHECK(!late_commit(8999, 9002));
    CHECK(!late_commit(10, 11'500));
}

TEST_CASE("a pattern chooses whole names, and has to find one") {
    const std::vector<std::string> names = {"a", "ab", "b", "cb"};
    CHECK(*stored::Selection{{"cb"}, "a|b"}.choose(names, "") ==
          std::vector<std::string>{"a", "b", "cb"});
    CHECK(!stored::Selection{{}, "c"}.choose(names, ""));
    CHECK(!stored::Selection{{}, "("}.choose(names, ""));
    CHECK(!stored::Selection{{"c"}}.choose(names, ""));
}

}  // namespace
}  // namespace dlog::backup
