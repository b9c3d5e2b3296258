/// An immutable full-text index over some records of one partition, as a string of bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "search/fulltext/query.h"

namespace dlog::fulltext {

/// Identifies the segment format and the rules that split a text into words. A segment may be used
/// only with the version that built it, so this belongs in the hash that names its file.
[[nodiscard]] Result<std::string> format_version();

/// Builds a segment in memory, on the calling thread.
class SegmentBuilder {
  public:
    [[nodiscard]] static Result<SegmentBuilder> create(std::string_view analyzer);

    /// Offsets must ascend, and may have gaps. Add empty texts, but do not add NULLs.
    [[nodiscard]] Result<void> add(std::int64_t offset, std::string_view text);
    /// The memory in use now. `finish` needs up to twice as much.
    [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }
    /// The segment, which may have no documents. It has no checksum of its own.
    [[nodiscard]] Result<std::string> finish() &&;

  private:
    explicit SegmentBuilder(Handle handle) : handle_(std::move(handle)) {}

    Handle handle_;
    std::size_t memory_bytes_ = 0;
};

/// Selects the documents with offsets in [from, to) that `filter` accepts, if there is one.
/// An exception from the filter reaches the caller.
struct Scope {
    std::int64_t from = 0;
    std::int64_t to = std::numeric_limits<std::int64_t>::max();
    std::function<bool(std::int64_t offset)> filter = {};
};

struct Hit {
    std::int64_t offset = 0;
    double score = 0;  ///< Bit for bit what `Query::score` returns for the text.
};

/// A view of a segment's bytes. Threads may share it. Queries must have the segment's analyzer.
/// Results are exact: they need no recheck against the text.
class Segment {
  public:
    /// The bytes are not copied, need no alignment, and must outlive the segment. The caller has
    /// verified their checksum.
    [[nodiscard]] static Result<Segment> open(ByteView bytes);

    /// The offsets of all matches, ascending. The filter is called only for matches.
    [[nodiscard]] Result<std::vector<std::int64_t>> search(const Query& query,
                                                           const Scope& scope) const;
    /// The `limit` best matches, by descending score and then by ascending offset. The filter is
    /// called only for matches, best first, until `limit` have passed.
    [[nodiscard]] Result<std::vector<Hit>> top(const Query& query, const Statistics& statistics,
                                               const Scope& scope, std::size_t limit) const;
    /// Equals `Query::count` over the texts in the scope. The filter is called for every document.
    [[nodiscard]] Result<Statistics> statistics(const Query& query, const Scope& scope) const;

  private:
    explicit Segment(Handle handle) : handle_(std::move(handle)) {}

    Handle handle_;
};

}  // namespace dlog::fulltext
