/// Builds a segment from a query of the table, so that it has exactly the values that SQL reads.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "search/searchstore/search_index.h"
#include "search/searchstore/segment.h"
#include "session/session.h"

namespace dlog::duck {

/// Returns the offsets of a partition's range that segments can cover.
[[nodiscard]] columnar::OffsetSpan indexable_offsets(const contract::Topic& topic,
                                                     const contract::OffsetRange& range);

struct SegmentJob {
    const SearchIndex& index;
    std::int32_t partition = 0;
    columnar::OffsetSpan offsets;
    /// The segment ends early when building it takes this much memory.
    std::int64_t bytes_max = 0;
    /// Receives the file. If it is null, the segment stays in memory.
    ColumnStore* store = nullptr;
    /// See `NewColumnFile`.
    std::int64_t replaced_bytes = 0;
    /// Called several times a second with the offset that the build has reached. It may throw.
    std::function<void(std::int64_t offset)> tick;
};

/// Returns null if the log no longer has the offsets. `session` must be new and cannot be reused.
/// Throws 40001 if the index is not part of the table's committed definition.
[[nodiscard]] SegmentPtr build_segment(DuckSession& session, const SegmentJob& job);

/// Updates `current_rows` of a keyed table's sorted segments. Uses `session` like `build_segment`.
void count_current_rows(DuckSession& session, const SearchIndex& index, std::int32_t partition,
                        std::span<const SegmentPtr> segments);

}  // namespace dlog::duck
