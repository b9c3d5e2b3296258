#include "backup/incremental.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::backup {

namespace {

/// Returns the number of leading segments that are reused unchanged.
std::size_t count_kept(const std::vector<Segment>& segments, const FileSizes& sizes,
                       bool is_compacted) {
    const auto has_leaves = [&](const LeafFile& leaves) { return is_there(sizes, leaves.file); };
    const auto is_whole = [&](const Segment& segment) {
        return is_there(sizes, segment.file) && std::ranges::all_of(segment.leaves, has_leaves);
    };
    const auto whole =
        static_cast<std::size_t>(std::ranges::find_if_not(segments, is_whole) - segments.begin());
    // Compaction may have removed tombstones from the range of a refetched segment, so a compacted
    // partition reuses all its segments or none.
    if (is_compacted && whole < segments.size()) return 0;
    std::size_t large = whole;
    while (large > 0 && segments[large - 1].file.size_bytes < kSmallSegmentBytes) --large;
    const bool merges = whole - large >= kSmallSegmentsMax && (!is_compacted || large == 0);
    return merges ? large : whole;
}

}  // namespace

SavedPartition nothing_saved(std::int32_t number, Offset start, Timestamp now) {
    return {.number = number,
            .start = start,
            .end = start,
            .caught_up_at = now,
            .caught_up_end = start};
}

SavedPartition reusable_part(SavedPartition earlier, Offset start, const FileSizes& sizes,
                             bool is_compacted) {
    DLOG_ASSERT(earlier.start <= start, earlier.start, start);
    auto& segments = earlier.segments;
    std::erase_if(segments, [&](const Segment& one) { return one.contents.end() <= start; });
    segments.resize(count_kept(segments, sizes, is_compacted));
    auto& leaves = earlier.early_leaves;
    const auto is_lost = [&](const LeafFile& one) { return !is_there(sizes, one.file); };
    leaves.erase(std::ranges::find_if(leaves, is_lost), leaves.end());
    earlier.start = start;
    earlier.end = segments.empty() ? start : segments.back().contents.end();
    earlier.tree.reset();
    earlier.cut.reset();
    auto& index = earlier.index;
    std::erase_if(index, [&](const IndexFile& one) { return one.end <= start; });
    const auto is_unusable = [&](const IndexFile& one) {
        return one.end > earlier.end || !is_there(sizes, one.file);
    };
    index.erase(std::ranges::find_if(index, is_unusable), index.end());
    return earlier;
}

bool may_lack_deletions(const SavedPartition& saved, Timestamp now,
                        std::int64_t delete_retention_ms) {
    if (now.ms - saved.caught_up_at.ms < delete_retention_ms) return false;
    Offset from = saved.start;
    std::int64_t record_count = 0;
    for (const Segment& segment : saved.segments) {
        if (segment.contents.end() <= saved.caught_up_end) {
            from = segment.contents.end();
        } else {
            from = std::min(from, segment.contents.first);
            record_count += segment.contents.record_count;
        }
    }
    return record_count < saved.end.since(from);
}

}  // namespace dlog::backup
