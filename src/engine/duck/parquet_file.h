/// DuckDB's own scan of one Parquet file, called without a plan. No statement can name it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws DuckDB's exceptions. It checks no bytes: see `ColumnStore::check_bytes`.
class ParquetFile {
  public:
    /// Opens the file and reads its footer.
    ParquetFile(duckdb::ClientContext& context, const std::string& path);

    [[nodiscard]] const duckdb::vector<std::string>& names() const { return names_; }
    [[nodiscard]] const duckdb::vector<duckdb::LogicalType>& types() const { return types_; }
    /// The place of the column with this field id.
    [[nodiscard]] std::optional<duckdb::idx_t> find(std::int32_t field_id) const;
    [[nodiscard]] bool has_name(std::string_view name) const;
    /// By the file's statistics.
    [[nodiscard]] bool is_all_null(duckdb::ClientContext& context, duckdb::idx_t column) const;

    /// Adds a column to the chunks that will be read, unless they have it: DuckDB would mix up the
    /// rows of a column that is named twice. Returns its place in them.
    duckdb::idx_t select(duckdb::idx_t column);
    /// Selects the column, and leaves out the rows that the filter refuses.
    void filter(duckdb::idx_t column, duckdb::unique_ptr<duckdb::TableFilter> filter);
    /// After `select` and `filter`, and before the first reader. At least one column is selected.
    void start(duckdb::ClientContext& context);

    /// One thread's part of the file: it takes row group after row group, in order.
    class Reader {
      public:
        Reader(duckdb::ClientContext& context, ParquetFile& file);

        [[nodiscard]] bool has_ended() const { return state_ == nullptr; }
        /// The number of the row group that the next `read` takes its rows from.
        [[nodiscard]] duckdb::idx_t group() const;
        /// Returns the next rows, which live until the next call. There may be none before the end.
        duckdb::DataChunk& read();

      private:
        duckdb::ClientContext& context_;
        ParquetFile& file_;
        duckdb::unique_ptr<duckdb::LocalTableFunctionState> state_;
        duckdb::DataChunk rows_;
    };

  private:
    duckdb::unique_ptr<duckdb::FunctionData> bound_;
    duckdb::vector<duckdb::LogicalType> types_;
    duckdb::vector<std::string> names_;
    std::vector<std::int32_t> field_ids_;
    duckdb::vector<duckdb::column_t> selected_;
    duckdb::TableFilterSet filters_;  ///< by place in `selected_`
    duckdb::unique_ptr<duckdb::GlobalTableFunctionState> state_;
};

/// Allows the values from `from` to `to`, both included.
[[nodiscard]] duckdb::unique_ptr<duckdb::TableFilter> between_filter(duckdb::Value from,
                                                                     duckdb::Value to);

}  // namespace dlog::duck
