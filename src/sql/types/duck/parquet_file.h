/// Calls DuckDB's Parquet scan on one file, without a query plan. It is not reachable from SQL.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws DuckDB exceptions. It does not verify the file: see `ColumnStore::check_bytes`.
class ParquetFile {
  public:
    /// Opens the file and reads its footer.
    ParquetFile(duckdb::ClientContext& context, const std::string& path);

    [[nodiscard]] const duckdb::vector<std::string>& names() const { return names_; }
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const { return types_; }
    /// Returns the index of the column with this field id.
    [[nodiscard]] std::optional<duckdb::idx_t> find(std::int32_t field_id) const;
    [[nodiscard]] bool has_name(std::string_view name) const;
    /// Uses only the file's statistics.
    [[nodiscard]] bool is_all_null(duckdb::ClientContext& context, duckdb::idx_t column) const;

    /// Adds a column to the projection, and returns its index in the output chunks. A column is
    /// added only once, because DuckDB would mix up the rows of a duplicate.
    duckdb::idx_t select(duckdb::idx_t column);
    /// Selects the column, and skips the rows that fail the filter.
    void filter(duckdb::idx_t column, duckdb::unique_ptr<duckdb::TableFilter> filter);
    /// Call after `select` and `filter`, and before the first reader.
    void start(duckdb::ClientContext& context);

    /// Reads one thread's share of the file, one row group at a time, in order.
    class Reader {
      public:
        Reader(duckdb::ClientContext& context, ParquetFile& file);

        [[nodiscard]] bool has_ended() const { return state_ == nullptr; }
        /// Returns the index of the row group that the next `read` reads from.
        [[nodiscard]] duckdb::idx_t group() const;
        /// Returns the next chunk, valid until the next call. It may be empty before the end.
        duckdb::DataChunk& read();
        /// The row groups that this reader has read rather than skipped, and all of the file's.
        /// Both are 0 until the reader has ended.
        [[nodiscard]] std::int64_t groups_read() const { return groups_read_; }
        [[nodiscard]] std::int64_t group_count() const { return group_count_; }

      private:
        void end();

        duckdb::ClientContext& context_;
        ParquetFile& file_;
        duckdb::unique_ptr<duckdb::LocalTableFunctionState> state_;
        duckdb::DataChunk rows_;
        std::int64_t groups_read_ = 0;
        std::int64_t group_count_ = 0;
    };

  private:
    duckdb::unique_ptr<duckdb::FunctionData> bound_;
    duckdb::vector<duckdb::LogicalType> types_;
    duckdb::vector<std::string> names_;
    std::vector<std::int32_t> field_ids_;
    duckdb::vector<duckdb::column_t> selected_;
    duckdb::TableFilterSet filters_;  ///< keyed by index in `selected_`
    duckdb::unique_ptr<duckdb::GlobalTableFunctionState> state_;
};

/// Returns a filter for the inclusive range from `from` to `to`.
[[nodiscard]] duckdb::unique_ptr<duckdb::TableFilter> between_filter(duckdb::Value from,
                                                                     duckdb::Value to);

}  // namespace dlog::duck
