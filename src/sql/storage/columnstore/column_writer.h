/// Writes column files from records or by merging other files, and writes sorted copies.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "columnstore/column_layout.h"
#include "columnstore/column_store.h"
#include "columnstore/result_file.h"
#include "contract/log.h"
#include "duck/duckdb.h"
#include "iceberg/parquet_footer.h"

namespace dlog::duck {

/// A callback that throttles the writer; false cancels it. See `ColumnMaintainer::Turn::pause`.
using Pause = std::function<bool()>;

/// A column file uses the encodings of Parquet 2, which are smaller, and has Bloom filters. An
/// export has `export_columns` and the encodings of Parquet 1, which all Iceberg readers support.
enum class FileUse : std::uint8_t { kColumnFile, kExport };

/// Encodes rows as a Parquet file (zstd, with field ids). Throws DuckDB's exceptions, including an
/// interrupt if `pause` returns false.
class GroupWriter {
  public:
    using Append = std::function<void(std::string_view bytes)>;

    GroupWriter(duckdb::ClientContext& context, const std::vector<FileColumn>& columns, FileUse use,
                std::int64_t group_rows, Append append, Pause pause);

    /// The types that `add` expects.
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const { return types_; }
    [[nodiscard]] std::int64_t row_count() const { return row_count_; }
    /// The total in-memory size of the row groups written so far.
    [[nodiscard]] std::size_t row_bytes() const { return row_bytes_; }
    void add(duckdb::DataChunk& rows);
    /// Appends the last row group, the Bloom filters and the footer.
    void finish();

  private:
    void write_group();

    duckdb::ClientContext& context_;
    const std::vector<FileColumn> columns_;
    const FileUse use_;
    const std::unique_ptr<FileWriter> writer_;
    duckdb::vector<duckdb::LogicalType> types_;
    const duckdb::idx_t group_rows_;
    const Append append_;
    const Pause pause_;
    duckdb::unique_ptr<duckdb::ColumnDataCollection> group_;
    std::int64_t row_count_ = 0;
    std::size_t row_bytes_ = 0;
    std::size_t group_count_ = 0;
    std::int64_t appended_bytes_ = 0;
    std::vector<iceberg::ChunkFilter> filters_;
};

struct BuiltFile {
    ColumnFilePtr file;
    std::int64_t row_count = 0;
    /// Only for a keyed table: the offset range that the rows reflect, by partition.
    std::vector<contract::OffsetRange> ranges = {};
};

/// Each function adds the file `target` to the store. On failure it throws like `GroupWriter`, and
/// leaves no partial file.
struct ColumnWriter {
    /// Must have an active transaction.
    duckdb::ClientContext& context;
    ColumnStore& store;
    contract::TopicPtr topic;
    columnar::FileName target;
    /// The size of the files that `target` will replace.
    std::int64_t replaced_bytes = 0;
    std::int64_t group_rows = 0;
    Pause pause;

    /// Builds the file from records. It covers fewer offsets than `target` if the records are
    /// large.
    BuiltFile make(contract::Log& log, FileUse use = FileUse::kColumnFile) const;
    /// `files` must have the topic's current columns and cover the target's offsets, in order. The
    /// rows are sorted by the topic's clustering columns, and then by offset.
    BuiltFile merge(const std::vector<ColumnFilePtr>& files) const;
    /// Builds a sorted copy of `file`, which must have the topic's current columns.
    BuiltFile sort(const ColumnFile& file) const;
};

}  // namespace dlog::duck
