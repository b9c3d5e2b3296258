/// One of the tables in which a view keeps its rows, used without SQL and without a plan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"

namespace duckdb {
struct LocalAppendState;
}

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

    /// Adds rows to a table, within a transaction that has written to its database before.
    class Appender {
      public:
        explicit Appender(ViewTable& table);
        Appender(const Appender&) = delete;
        Appender& operator=(const Appender&) = delete;
        ~Appender();

        void append(duckdb::DataChunk& rows);
        void finish();

      private:
        ViewTable& table_;
        const duckdb::vector<duckdb::unique_ptr<duckdb::BoundConstraint>> no_constraints_;
        const std::unique_ptr<duckdb::LocalAppendState> state_;
    };

    ViewTable(duckdb::ClientContext& context, const std::string& database, const char* name);

    [[nodiscard]] const std::string& name() const { return table_.name; }
    /// All places are below this number. Deleted rows keep theirs for a while.
    [[nodiscard]] std::size_t place_count() const;
    /// Reads the columns of the rows at these places, in their order. Deleted rows are left out.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const Use& use);
    /// Reads all rows: the columns, and their places. Throws if the statement is interrupted.
    void scan(const std::vector<duckdb::idx_t>& columns, const Use& use);
    void scan(duckdb::idx_t column, const Use& use) { scan(std::vector{column}, use); }
    /// Deletes the rows at these places, within a transaction like that of an `Appender`.
    void remove(std::span<std::int64_t> places);

  private:
    duckdb::ClientContext& context_;
    duckdb::TableCatalogEntry& table_;
};

}  // namespace dlog::duck
