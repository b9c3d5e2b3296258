/// Reads what a statement wants of one column file.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "columnstore/column_store.h"
#include "duck/duckdb.h"
#include "duck/parquet_file.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

/// The columns and filters of a scan. `data` and `filters` outlive the scan.
struct ScanRequest {
    const ScanData& data;
    std::vector<Source> sources;
    duckdb::vector<duckdb::LogicalType> types;             ///< one for each source
    duckdb::optional_ptr<duckdb::TableFilterSet> filters;  ///< by place in `sources`

    [[nodiscard]] bool has(Source source) const;
    /// Null if the column at this place has none.
    [[nodiscard]] const duckdb::TableFilter* filter_at(std::size_t place) const;
    /// The column without a name, which count(*) asks for and never reads.
    [[nodiscard]] bool is_unread(std::size_t place) const;
    /// Whether a file that is made now would give the rows, or find their offsets.
    [[nodiscard]] bool gains_by_files() const;
};

/// Several threads may share it, each with a `ParquetFile::Reader` of `file()`.
class FileScan {
  public:
    /// `files` are a file that was checked, and its sorted copies. Returns null if the file has
    /// neither all wanted columns nor one with a filter. Throws if it cannot be read.
    static std::unique_ptr<FileScan> open(duckdb::ClientContext& context, ColumnStore& store,
                                          const ScanRequest& request,
                                          const std::vector<ColumnFilePtr>& files,
                                          columnar::Stretch offsets);

    /// Null if a sorted copy has found so few rows that their records are to be read.
    [[nodiscard]] ParquetFile* file() const { return file_.get(); }
    /// The offsets of those rows, in order.
    [[nodiscard]] const std::vector<std::int64_t>& found() const { return found_; }
    /// If false, the file only finds the offsets of the rows, and their records have to be read.
    [[nodiscard]] bool has_rows() const { return !places_.empty(); }
    /// Whether a sorted copy has narrowed the scan.
    [[nodiscard]] bool is_narrowed() const { return is_narrowed_; }
    /// An estimate of the bytes that the scan reads, for the user's quota.
    [[nodiscard]] std::int64_t bytes() const { return bytes_; }

    /// Makes `out` show the rows that a reader has returned. Needs `has_rows`.
    void show(duckdb::DataChunk& read, duckdb::DataChunk& out) const;
    /// Reads one row group, and returns the offsets of its rows that pass the filters, in order.
    /// Not for a scan that `has_rows`.
    [[nodiscard]] static std::vector<std::int64_t> read_offsets(ParquetFile::Reader& reader);

  private:
    std::unique_ptr<ParquetFile> file_;
    /// For each wanted column its place in the chunks that are read. Not set: it is NULL.
    std::vector<std::optional<duckdb::idx_t>> places_;
    std::vector<std::int64_t> found_;
    bool is_narrowed_ = false;
    std::int64_t bytes_ = 0;
};

}  // namespace dlog::duck
