/// One immutable segment of a search index (docs/formats/search-segments.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "columnstore/column_store.h"
#include "contract/offset_range.h"
#include "hnsw/graph.h"
#include "iceberg/columnar/offset_span.h"
#include "search/fulltext/segment.h"

namespace dlog::duck {

/// The end of a segment's bytes, after those of the index itself.
struct SegmentTrailer {
    /// The cut whose rows were indexed. For a log it ends with the segment and excludes nothing.
    contract::OffsetRange cut;
    /// Includes the rows whose column is NULL.
    std::int64_t row_count = 0;
    std::int64_t build_bytes = 0;
    /// The time of the build, in milliseconds since 1970.
    std::int64_t built_ms = 0;

    [[nodiscard]] std::string encode() const;
};

/// Thread-safe.
class Segment {
  public:
    /// Returns null if the bytes are not a segment. `owner` keeps them alive.
    [[nodiscard]] static std::shared_ptr<Segment> open(const columnar::FileName& name,
                                                       bool is_fulltext, ByteView bytes,
                                                       std::shared_ptr<const void> owner);
    /// Like `open`, for a verified file. Throws if the process cannot map it.
    [[nodiscard]] static std::shared_ptr<Segment> map(const ColumnFilePtr& file, bool is_fulltext);

    /// Only for a segment of a `fulltext` index.
    [[nodiscard]] const fulltext::Segment& text() const { return text_.value(); }
    /// Only for a segment of an `hnsw` index.
    [[nodiscard]] const hnsw::Graph& graph() const { return *graph_; }

    [[nodiscard]] columnar::OffsetSpan offsets() const { return offsets_; }
    [[nodiscard]] const SegmentTrailer& trailer() const { return trailer_; }
    [[nodiscard]] std::int64_t bytes() const { return bytes_; }
    /// Null if the segment is in memory.
    [[nodiscard]] const ColumnFilePtr& file() const { return file_; }

    /// Whether the partition, whose latest known range is `range`, still has the records from which
    /// the segment was built. Throws the log's errors.
    [[nodiscard]] bool is_in_log(contract::Log& log, const contract::TopicPtr& topic,
                                 std::int32_t partition, const contract::OffsetRange& range);

    /// The number of its rows that were current at the last count.
    std::atomic<std::int64_t> current_rows = 0;

  private:
    std::shared_ptr<const void> owner_;
    ColumnFilePtr file_;
    columnar::OffsetSpan offsets_;
    std::int64_t bytes_ = 0;
    SegmentTrailer trailer_;
    std::atomic<std::int32_t> confirmed_epoch_ = contract::kNoEpoch;
    std::optional<fulltext::Segment> text_;
    std::unique_ptr<hnsw::Graph> graph_;
};
using SegmentPtr = std::shared_ptr<Segment>;

}  // namespace dlog::duck
