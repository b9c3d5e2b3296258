/// The interface of statements to the segments of `fulltext` and `hnsw` indexes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "contract/offset_range.h"
#include "duck/duckdb.h"
#include "iceberg/columnar/offset_span.h"
#include "search/searchstore/search_index.h"
#include "search/searchstore/segment.h"

namespace dlog::duck {

struct SegmentPart {
    std::shared_ptr<const Segment> segment;
    /// The segment may have documents outside these offsets, which the statement must ignore.
    columnar::OffsetSpan offsets;
};

/// The parts are sorted and do not overlap. A statement must scan the offsets between them.
///
/// In a log, a part has exactly one document for each row within its offsets whose column is not
/// NULL. In a keyed table it has at least those, and may also have superseded or deleted rows.
using SegmentParts = std::vector<SegmentPart>;

/// Returns the verified segments that can serve `cut`, a range of the transaction's snapshot or of
/// time travel. The engine maintains the index from then on. If the table may not have files, the
/// call may first build segments in memory. Throws like a scan of the table.
[[nodiscard]] SegmentParts find_segments(duckdb::ClientContext& context, const SearchIndex& index,
                                         std::int32_t partition, const contract::OffsetRange& cut);

/// Receives the numbers of offsets that are indexed and that are to be indexed, summed over the
/// partitions. It is called several times a second, and may throw to cancel the build.
using BuildProgress = std::function<void(std::int64_t done, std::int64_t total)>;

/// Indexes the records that were committed before the call. The index must be committed too, and
/// `context` needs no transaction. Throws if the build fails, for example 53100 or 53200 for lack
/// of disk space or memory. The finished segments are kept.
void build_segments(duckdb::ClientContext& context, const SearchIndex& index,
                    const BuildProgress& progress);

/// Starts to maintain the table's indexes in the background once they are committed.
void build_segments_after_commit(duckdb::ClientContext& context, const std::string& table);

}  // namespace dlog::duck
