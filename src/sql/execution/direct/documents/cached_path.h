/// The values of a path expression for the records of one row store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "direct/documents/path_expression.h"
#include "duck/duckdb.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

class PathPins;

/// Has a value for every row of `base` and every record of `tail`, whether or not a statement sees
/// it. Values are found by the record's offset, so they do not depend on how the table is scanned.
/// It is valid until the next merge. Immutable, so any number of threads may read it.
class CachedPath {
  public:
    struct Segment {
        std::vector<std::int64_t> offsets;  ///< ascending, and not empty
        duckdb::DataChunk values;           ///< one flat column
        std::size_t bytes = 0;
        mutable std::size_t pin_count = 0;  ///< belongs to `PathPins`
    };
    using SegmentPtr = std::shared_ptr<const Segment>;

    /// Evaluates the path on the records of `view` that `known` lacks, or on all if it is null.
    /// Returns null if the expression fails on any record, or if a new segment cannot be
    /// added to `pins`. Throws only if the statement is interrupted.
    [[nodiscard]] static std::shared_ptr<const CachedPath> build(duckdb::ClientContext& context,
                                                                 const StoreState& view,
                                                                 const PathExpression& path,
                                                                 const CachedPath* known,
                                                                 PathPins& pins);

    /// See `PathExpression::name`.
    [[nodiscard]] const std::string& name() const { return name_; }
    /// The number of tail records that it covers.
    [[nodiscard]] std::int64_t tail_count() const { return tail_count_; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] const std::vector<SegmentPtr>& segments() const { return segments_; }
    /// Returns the only segment that can have the offset, or null.
    [[nodiscard]] const Segment* segment_of(std::int64_t offset) const;

  private:
    class Builder;

    std::string name_;
    /// In offset order: the chunks of `base`, then one for each piece of `tail`.
    std::vector<SegmentPtr> segments_;
    std::int64_t tail_count_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace dlog::duck
