/// Direct access to one DuckDB table of a row store, without SQL or a plan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <duckdb/storage/object_cache.hpp>

#include "duck/duckdb.h"

namespace duckdb {
struct LocalAppendState;
}

namespace dlog::duck {

/// Whether `bytes_at` can read a column of this type.
[[nodiscard]] bool has_plain_bytes(const duckdb::LogicalType& type);
/// Returns the bytes of a cell in a flat vector. Equal values have equal bytes; `data()` is null
/// for NULL.
[[nodiscard]] std::string_view bytes_at(const duckdb::Vector& vector, duckdb::idx_t row);

/// A table as the context's transaction sees it. A row's position is its DuckDB row id.
class StoreTable {
  public:
    /// The chunk's vectors are flat, and valid only during the call.
    using Use = std::function<void(duckdb::DataChunk& rows)>;

    /// Appends rows to a table. The transaction must already have written to the table's database.
    class Appender {
      public:
        explicit Appender(StoreTable& table);
        Appender(const Appender&) = delete;
        Appender& operator=(const Appender&) = delete;
        ~Appender();

        void append(duckdb::DataChunk& rows);
        void finish();

      private:
        StoreTable& table_;
        const duckdb::vector<duckdb::unique_ptr<duckdb::BoundConstraint>> no_constraints_;
        const std::unique_ptr<duckdb::LocalAppendState> state_;
    };

    StoreTable(duckdb::ClientContext& context, const std::string& database, const char* name);

    [[nodiscard]] const std::string& name() const { return table_.name; }
    [[nodiscard]] duckdb::TableCatalogEntry& entry() const { return table_; }
    /// An exclusive upper bound on row positions. Deleted rows keep their positions for a while.
    [[nodiscard]] std::size_t row_id_limit() const;
    /// Reads `columns` of the rows at these positions, in the given order. Skips deleted rows.
    void fetch(std::span<std::int64_t> places, const std::vector<duckdb::idx_t>& columns,
               const Use& use);
    /// Reads `columns` of all rows, followed by their positions. Throws if the statement is
    /// interrupted.
    void scan(const std::vector<duckdb::idx_t>& columns, const Use& use);
    void scan(duckdb::idx_t column, const Use& use) { scan(std::vector{column}, use); }
    /// Like `scan`, for the rows in which a text column is from `least` to `greatest`.
    void scan_between(duckdb::idx_t column, std::string_view least, std::string_view greatest,
                      const Use& use);
    /// Deletes the rows at these positions. The transaction must already have written to the
    /// database.
    void remove(std::span<std::int64_t> places);

  private:
    void scan(const std::vector<duckdb::idx_t>& columns, duckdb::TableFilterSet* filters,
              const Use& use);

    duckdb::ClientContext& context_;
    duckdb::TableCatalogEntry& table_;
};

/// An index or a decoded piece of a tail in DuckDB's object cache, which may evict it.
struct StoreCacheEntry : duckdb::ObjectCacheEntry {
    StoreCacheEntry(std::shared_ptr<const void> made, std::size_t size, std::int64_t made_for = 0)
        : object(std::move(made)), bytes(size), version(made_for) {}
    std::string GetObjectType() override { return "dlog_row_store"; }
    duckdb::optional_idx GetEstimatedCacheMemory() const override { return bytes; }

    const std::shared_ptr<const void> object;
    const std::size_t bytes;
    const std::int64_t version;
};

}  // namespace dlog::duck
