/// Chooses the next segments to build for a search index of one partition.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "iceberg/columnar/offset_span.h"

namespace dlog::columnar {

struct KnownSegment {
    OffsetSpan offsets;
    /// The rows that are still current.
    std::int64_t row_count = 0;
    /// The memory that building a segment of these rows takes.
    std::int64_t build_bytes = 0;
    /// The segment should be rebuilt without its superseded rows.
    bool is_stale = false;
    /// If the segment is also large, it may keep a few records that the log has deleted.
    bool is_recent = false;
};

struct IndexedPartition {
    /// The offsets that segments should cover.
    OffsetSpan log;
    /// Sorted and disjoint. Each ends after the start of `log`.
    std::span<const KnownSegment> segments;
    /// The minimum offset count of a new segment at the end of the log.
    std::int64_t new_offsets_min = 1;
    std::int64_t build_bytes_max = INT64_MAX;
};

/// Returns the offsets of `log` that no segment covers, in order.
[[nodiscard]] std::vector<OffsetSpan> find_unindexed(const IndexedPartition& partition);

/// Returns the offsets of up to three segments, each of which replaces those that it overlaps: one
/// that drops deleted rows, one that fills a gap, and one that merges small segments. The caller
/// builds one and plans again. It should rotate among them, so that no kind starves the others.
[[nodiscard]] std::vector<OffsetSpan> plan_segments(const IndexedPartition& partition);

}  // namespace dlog::columnar
