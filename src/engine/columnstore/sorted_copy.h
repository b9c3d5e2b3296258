/// Sorted copies: for one column of a column file, a key of each value with its row's offset, in
/// the order of the keys (docs/formats/column-files.md).
///
/// They are not Parquet, because DuckDB takes a millisecond to open such a file, and some
/// microseconds for each row group that it passes over. A binary search takes twenty short reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "columnstore/column_store.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Makes the bytes of a sorted copy. Its memory counts as DuckDB's.
class SortedCopyBuilder {
  public:
    /// `offsets` are those of the column file.
    SortedCopyBuilder(duckdb::ClientContext& context, columnar::Stretch offsets);

    /// `rows` have the values, whose type `is_sortable`, and then their offsets.
    void add(duckdb::DataChunk& rows);
    [[nodiscard]] std::int64_t row_count() const { return static_cast<std::int64_t>(count_); }
    /// The bytes live as long as the builder.
    [[nodiscard]] std::string_view finish();

  private:
    const columnar::Stretch offsets_;
    duckdb::AllocatedData memory_;
    std::size_t count_ = 0;
};

/// Returns offsets among which are those of all rows that pass the filter of the copy's column, in
/// order. Returns nothing if the copy cannot serve this filter, or if there are more than `most`.
/// Throws if the file cannot be read.
[[nodiscard]] std::optional<std::vector<std::int64_t>> find_in_sorted_copy(
    const ColumnFile& copy, const duckdb::LogicalType& type, const duckdb::TableFilter& filter,
    std::size_t most);

}  // namespace dlog::duck
