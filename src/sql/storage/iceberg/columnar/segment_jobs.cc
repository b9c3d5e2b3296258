#include "iceberg/columnar/segment_jobs.h"

#include <algorithm>
#include <cstddef>

#include "base/assert.h"

namespace dlog::columnar {
namespace {

/// A merged segment is at least this many times as large as its largest input, so a row is
/// rewritten a logarithmic number of times.
constexpr std::int64_t kSegmentGrowth = 4;
/// Smaller segments count as this many rows, because a rebuild of so few costs next to nothing.
constexpr std::int64_t kSegmentRowsMin = 256;
/// A segment of this many rows is too costly to rebuild at each advance of the log start offset.
constexpr std::int64_t kCostlySegmentRows = 10'000;

bool needs_trimming(const KnownSegment& segment, std::int64_t log_start) {
    const std::int64_t deleted = log_start - segment.offsets.first;
    const bool may_wait = segment.is_recent && segment.row_count >= kCostlySegmentRows;
    return deleted > (may_wait ? segment.offsets.size() / 4 : 0);
}

/// Returns the longest worthwhile merge that begins with the first segment, or an empty span.
OffsetSpan longest_segment_merge(std::span<const KnownSegment> segments, std::int64_t bytes_left) {
    OffsetSpan best{segments.front().offsets.first, segments.front().offsets.first};
    std::int64_t end = best.first;
    std::int64_t rows = 0;
    std::int64_t largest = kSegmentRowsMin;
    for (const KnownSegment& segment : segments) {
        bytes_left -= segment.build_bytes;
        if (segment.offsets.first != end || bytes_left < 0) break;
        end = segment.offsets.end;
        rows += std::max(segment.row_count, kSegmentRowsMin);
        largest = std::max(largest, segment.row_count);
        if (rows >= kSegmentGrowth * largest) best.end = end;
    }
    return best;
}

}  // namespace

std::vector<OffsetSpan> find_unindexed(const IndexedPartition& partition) {
    std::vector<OffsetSpan> gaps;
    OffsetSpan left = partition.log;
    for (const KnownSegment& segment : partition.segments) {
        DLOG_ASSERT(segment.offsets.end > left.first, segment.offsets.end, left.first);
        const OffsetSpan gap = left.within({0, segment.offsets.first});
        if (!gap.is_empty()) gaps.push_back(gap);
        left.first = segment.offsets.end;
    }
    if (!left.is_empty()) gaps.push_back(left);
    return gaps;
}

std::vector<OffsetSpan> plan_segments(const IndexedPartition& partition) {
    std::vector<OffsetSpan> jobs;
    const auto stale = std::ranges::find_if(partition.segments, [&](const KnownSegment& segment) {
        return segment.is_stale || needs_trimming(segment, partition.log.first);
    });
    if (stale != partition.segments.end())
        jobs.push_back(stale->offsets.within({partition.log.first, INT64_MAX}));

    const std::vector<OffsetSpan> gaps = find_unindexed(partition);
    if (!gaps.empty() &&
        (gaps[0].end < partition.log.end || gaps[0].size() >= partition.new_offsets_min))
        jobs.push_back(gaps[0]);

    for (std::size_t i = 0; i < partition.segments.size(); ++i) {
        const OffsetSpan merged =
            longest_segment_merge(partition.segments.subspan(i), partition.build_bytes_max);
        if (merged.is_empty()) continue;
        jobs.push_back(merged.within({partition.log.first, INT64_MAX}));
        break;
    }
    return jobs;
}

}  // namespace dlog::columnar
