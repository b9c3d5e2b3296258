/// Scans one column file for the columns and rows that a statement needs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "columnstore/column_store.h"
#include "columnstore/row_sorter.h"
#include "duck/duckdb.h"
#include "duck/parquet_file.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

/// The columns and filters of a scan. `data` and `filters` outlive the scan.
struct ScanRequest {
    const ScanData& data;
    std::vector<Source> sources;
    duckdb::vector<duckdb::LogicalType> types;             ///< one for each source
    duckdb::optional_ptr<duckdb::TableFilterSet> filters;  ///< keyed by position in `sources`

    [[nodiscard]] bool has(Source source) const;
    /// Returns null if the column at this position has no filter.
    [[nodiscard]] const duckdb::TableFilter* filter_at(std::size_t place) const;
    /// Whether this is the unnamed column that count(*) requests but never reads.
    [[nodiscard]] bool is_unread(std::size_t place) const;
    /// Whether a newly built column file could return the rows, or at least find their offsets.
    [[nodiscard]] bool benefits_from_files() const;
};

/// A scan of one column file. Threads may share it, each with its own `Reader`, unless `sorts`.
class FileScan {
  public:
    /// Like `ParquetFile::Reader`, but it restores the log order of a clustered file if necessary.
    class Reader {
      public:
        /// Requires `scan.file()`. The scan must outlive the reader.
        Reader(duckdb::ClientContext& context, const FileScan& scan);

        [[nodiscard]] bool has_ended() const { return !sorter_ && stored_.has_ended(); }
        /// The index of the row group, or of an equally long run of sorted rows, that is next.
        [[nodiscard]] duckdb::idx_t group() const;
        duckdb::DataChunk& read();
        [[nodiscard]] const ParquetFile::Reader& stored() const { return stored_; }

      private:
        duckdb::ClientContext& context_;
        const std::optional<duckdb::idx_t> sort_key_;
        ParquetFile::Reader stored_;
        std::optional<RowSorter> sorter_;
        std::int64_t sorted_count_ = 0;
        duckdb::DataChunk no_rows_;
    };

    /// `files` are a verified column file and its sorted copies. Returns null if the file lacks a
    /// requested column and has no filtered column either. Throws if it cannot be read.
    static std::unique_ptr<FileScan> open(duckdb::ClientContext& context, ColumnStore& store,
                                          const ScanRequest& request,
                                          const std::vector<ColumnFilePtr>& files,
                                          columnar::OffsetSpan offsets);

    /// Null if a sorted copy found so few rows that reading their records from the log is cheaper.
    [[nodiscard]] ParquetFile* file() const { return file_.get(); }
    /// The offsets that the sorted copy found, in ascending order. Used if `file()` is null.
    [[nodiscard]] const std::vector<std::int64_t>& found() const { return found_; }
    /// If false, the file yields only offsets, and the records must be read from the log.
    [[nodiscard]] bool has_rows() const { return !places_.empty(); }
    /// Whether a sorted copy (a column's index) has reduced the rows to scan.
    [[nodiscard]] bool is_narrowed() const { return is_narrowed_; }
    /// Whether the rows are sorted by offset after they are read, which one thread must do.
    [[nodiscard]] bool sorts() const { return sort_key_.has_value(); }
    /// An estimate of the bytes that the scan reads, for the user's quota.
    [[nodiscard]] std::int64_t bytes() const { return bytes_; }

    /// Returns the number of rows at these offsets that have an `_error`. Requires `file()`, which
    /// must be `stored`. Mostly the file's statistics show that there is none.
    [[nodiscard]] std::int64_t count_errors(duckdb::ClientContext& context,
                                            const ColumnFile& stored, const ScanData& data,
                                            columnar::OffsetSpan offsets) const;

    /// Makes `out` reference the rows that a reader returned in `read`. Requires `has_rows()`.
    void show(duckdb::DataChunk& read, duckdb::DataChunk& out) const;
    /// Reads one row group, and returns the offsets of the rows that pass the filters, in order.
    /// Requires `!has_rows()`.
    [[nodiscard]] static std::vector<std::int64_t> read_offsets(Reader& reader);

  private:
    std::unique_ptr<ParquetFile> file_;
    /// The position of each requested column in the chunks that are read. Unset for a NULL column.
    std::vector<std::optional<duckdb::idx_t>> places_;
    std::vector<std::int64_t> found_;
    /// The position of `_offset` in the chunks that are read, if they must be sorted by it.
    std::optional<duckdb::idx_t> sort_key_;
    bool is_narrowed_ = false;
    std::int64_t bytes_ = 0;
};

}  // namespace dlog::duck
