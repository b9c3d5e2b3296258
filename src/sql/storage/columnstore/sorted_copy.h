/// A sorted copy indexes one column of a column file. It holds a sort key and an offset for each
/// value, in key order (docs/formats/column-files.md).
///
/// It is not Parquet, because DuckDB takes a millisecond to open a Parquet file, and some
/// microseconds for each row group that it skips. A binary search takes twenty short reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "columnstore/column_store.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Builds a sorted copy in memory, which counts against DuckDB's memory limit.
class SortedCopyBuilder {
  public:
    /// `offsets` is the offset range of the column file.
    SortedCopyBuilder(duckdb::ClientContext& context, columnar::OffsetSpan offsets);

    /// `rows` has two columns: the value, whose type must satisfy `is_sortable`, and its offset.
    void add(duckdb::DataChunk& rows);
    [[nodiscard]] std::int64_t row_count() const { return static_cast<std::int64_t>(count_); }
    /// The returned bytes are valid for the lifetime of the builder.
    [[nodiscard]] std::string_view finish();

  private:
    const columnar::OffsetSpan offsets_;
    duckdb::AllocatedData memory_;
    std::size_t count_ = 0;
};

/// Returns, in ascending order, a superset of the offsets of the rows that pass `filter`. Returns
/// nothing if the copy cannot evaluate the filter, or finds more than `most` offsets. Throws if the
/// file cannot be read.
[[nodiscard]] std::optional<std::vector<std::int64_t>> find_in_sorted_copy(
    const ColumnFile& copy, const duckdb::LogicalType& type, const duckdb::TableFilter& filter,
    std::size_t most);

}  // namespace dlog::duck
