/// One of the tables in which a view keeps its rows, read without SQL and without a plan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Whether `bytes_at` can read a column of this type.
[[nodiscard]] bool has_plain_bytes(const duckdb::LogicalType& type);
/// The bytes of a cell in a flat vector. Equal values have equal bytes; NULL has no data.
[[nodiscard]] std::string_view bytes_at(const duckdb::Vector& vector, duckdb::idx_t row);

/// It has the rows that the context's transaction sees. A row's place is its row id in DuckDB.
class ViewTable {
  public:
    /// The chunk's vectors are flat, and live until the call returns.
    using Use = std::function<void(duckdb::DataChunk& rows)>;

    ViewTable(duckdb::ClientContext& context, const std::string& database, const char* name);

    [[nodiscard]] const std::string& name() const { return table_.name; }
    /// All places are below this number. Deleted rows keep theirs for a while.
    [[nodiscard]] std::size_t place_count() const;
    /// Reads the columns of the rows at these places, in their order. Deleted rows are left out.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const Use& use);
    /// Reads all rows: the column, and their places. Throws if the statement is interrupted.
    void scan(duckdb::idx_t column, const Use& use);

  private:
    duckdb::ClientContext& context_;
    duckdb::TableCatalogEntry& table_;
};

}  // namespace dlog::duck
