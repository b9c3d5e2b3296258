/// Writes column files: from records, from other files, and as sorted copies.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "columnar/offset_span.h"
#include "columnstore/result_file.h"
#include "columnstore/column_layout.h"
#include "columnstore/column_store.h"
#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

/// As `ColumnKeeper::Turn::pause`.
using Pause = std::function<bool()>;

/// Makes the bytes of a Parquet file of rows: version 2, zstd, with field ids. Throws DuckDB's
/// exceptions, and an interrupt if a pause says so.
class GroupWriter {
  public:
    using Append = std::function<void(std::string_view bytes)>;

    GroupWriter(duckdb::ClientContext& context, const std::vector<FileColumn>& columns,
                std::int64_t group_rows, Append append, Pause pause);

    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const;
    [[nodiscard]] std::int64_t row_count() const { return row_count_; }
    /// The memory that the row groups had which are written.
    [[nodiscard]] std::size_t row_bytes() const { return row_bytes_; }
    void add(duckdb::DataChunk& rows);
    /// Appends the last row group and the footer.
    void finish();

  private:
    duckdb::ClientContext& context_;
    const std::unique_ptr<FileWriter> writer_;
    const duckdb::idx_t group_rows_;
    const Append append_;
    const Pause pause_;
    duckdb::unique_ptr<duckdb::ColumnDataCollection> group_;
    std::int64_t row_count_ = 0;
    std::size_t row_bytes_ = 0;
};

struct BuiltFile {
    ColumnFilePtr file;
    std::int64_t row_count = 0;
    /// Only for a keyed table: the records that the rows were made of, by partition.
    std::vector<contract::OffsetRange> ranges = {};
};

/// Each function adds the file `target` to the store. They throw as
/// `GroupWriter` does, and then leave nothing behind.
struct ColumnMaker {
    /// It has a transaction.
    duckdb::ClientContext& context;
    ColumnStore& store;
    contract::TopicPtr topic;
    columnar::FileName target;
    /// As for `NewColumnFile`.
    std::int64_t replaced_bytes = 0;
    std::int64_t group_rows = 0;
    Pause pause;

    /// The file ends earlier if the records are large.
    BuiltFile make(contract::Log& log) const;
    /// `files` have the topic's present columns and cover the target's offsets, in order.
    BuiltFile merge(const std::vector<ColumnFilePtr>& files) const;
    /// `file` has the topic's present columns.
    BuiltFile sort(const ColumnFile& file) const;
};

}  // namespace dlog::duck
