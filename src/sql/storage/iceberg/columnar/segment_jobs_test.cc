#include "iceberg/columnar/segment_jobs.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.h"
#include "iceberg/columnar/file_name.h"

namespace dlog::columnar {
namespace {

using SegmentSpans = std::vector<OffsetSpan>;

KnownSegment dense_segment(OffsetSpan offsets) {
    return {.offsets = offsets, .row_count = offsets.size(), .build_bytes = offsets.size()};
}

TEST_CASE("the name of a segment round-trips, and has a series of its own") {
    const FileName name{.topic_id = "t", .offsets = {5, 9}, .checksum = 1, .series = 0xab};
    CHECK(name.text() == "t.0.5-9.0.00000000.00000001.index-00000000000000ab.segment");
    CHECK(parse_file_name(name.text()) == name);
    CHECK(name.series_id() != name.topic_id);
    CHECK(!parse_file_name("t.0.5-9.0.00000000.00000001.index-0000000000000000.segment"));
}

TEST_CASE("a gap between segments is filled at once, and the end of the log when it has grown") {
    const std::vector segments{dense_segment({0, 10}), dense_segment({11, 20})};
    CHECK(plan_segments({{0, 30}, segments, 100}) == SegmentSpans{{10, 11}});
    CHECK(plan_segments({{11, 30}, std::span(segments).subspan(1), 100}).empty());
    CHECK(plan_segments({{11, 120}, std::span(segments).subspan(1), 100}) ==
          SegmentSpans{{20, 120}});
}

TEST_CASE("a segment with deleted or superseded rows is rebuilt") {
    std::vector segments{dense_segment({0, 10}), dense_segment({10, 20})};
    CHECK(plan_segments({{4, 20}, segments}) == SegmentSpans{{4, 10}});
    segments[1].is_stale = true;
    CHECK(plan_segments({{0, 20}, segments}) == SegmentSpans{{10, 20}});
}

TEST_CASE("a large segment is not rebuilt at each advance of the log start offset") {
    std::vector segments{dense_segment({0, 40'000})};
    CHECK(plan_segments({{1, 40'000}, segments}) == SegmentSpans{{1, 40'000}});
    segments[0].is_recent = true;
    CHECK(plan_segments({{10'000, 40'000}, segments}).empty());
    CHECK(plan_segments({{10'001, 40'000}, segments}) == SegmentSpans{{10'001, 40'000}});
}

TEST_CASE("merges keep segments few and within the memory limit, and rewrite a row few times") {
    constexpr std::int64_t kBytesMax = 500'000;
    Random random(1);
    std::vector<KnownSegment> segments;
    std::int64_t written = 0;
    std::int64_t end = 0;
    while (end < 1'000'000) {
        end += 1 + static_cast<std::int64_t>(random.below(2000));
        for (SegmentSpans jobs;
             !(jobs = plan_segments({{0, end}, segments, 1, kBytesMax})).empty();) {
            const OffsetSpan job = jobs.back();
            REQUIRE(job.size() <= kBytesMax);
            written += job.size();
            std::erase_if(segments, [&](const auto& old) { return old.offsets.overlaps(job); });
            segments.push_back(dense_segment(job));
            std::ranges::sort(segments, {}, [](const auto& each) { return each.offsets.first; });
        }
        REQUIRE(segments.size() <= 32);
    }
    CHECK(written <= 6 * end);
}

}  // namespace
}  // namespace dlog::columnar
