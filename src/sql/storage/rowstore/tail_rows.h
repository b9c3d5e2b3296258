/// Decodes a row store's unmerged records (its `Tail`) into rows on demand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/column_summary.h"
#include "rowstore/computed_value.h"
#include "rowstore/hash_chains.h"
#include "rowstore/replaced_rows.h"
#include "rowstore/store_table.h"
#include "rowstore/tail.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

/// Returns the size of the strings that a flat vector stores outside its cells. DuckDB's
/// `GetAllocationSize` omits them.
[[nodiscard]] std::size_t string_heap_bytes(const duckdb::Vector& values, duckdb::idx_t count);

/// Rows have the columns of `KeyedRows::types`. `count` is always the number of tail records in the
/// caller's snapshot. Thread-safe; its functions may throw.
class TailRows {
  public:
    /// The number of records in a piece, the unit in which scans decode and cache rows.
    static constexpr std::int64_t kPieceRecords = STANDARD_VECTOR_SIZE;

    TailRows(duckdb::DatabaseInstance& database, std::shared_ptr<const RowShape> shape,
             std::shared_ptr<const Tail> tail);
    TailRows(const TailRows&) = delete;
    TailRows& operator=(const TailRows&) = delete;
    ~TailRows();

    /// Like `StoreTable::fetch`. Decodes only these records, and caches nothing.
    void fetch(duckdb::ClientContext& context, std::span<const std::int64_t> places,
               const std::vector<duckdb::idx_t>& columns, const StoreTable::Use& use) const;

    /// Returns the piece that starts at the position `first`. It may extend beyond `count`. All
    /// scans share it until DuckDB evicts it.
    [[nodiscard]] std::shared_ptr<const duckdb::DataChunk> piece(duckdb::ClientContext& context,
                                                                 std::int64_t first,
                                                                 std::int64_t count);

    /// The rows of `base` that these records replace. It is not used for an overlay.
    [[nodiscard]] ReplacedRows& replaced() { return replaced_; }
    /// Covers at least the first `count` records, including those that are not current rows. The
    /// column's type must be one that `ColumnSummary` supports.
    [[nodiscard]] PartStatistics statistics(duckdb::ClientContext& context, std::int64_t count,
                                            duckdb::idx_t column);

    /// Returns the positions of the records that have an error, in ascending order.
    [[nodiscard]] std::vector<std::int64_t> misfits(duckdb::ClientContext& context,
                                                    std::int64_t count);

    /// Like `RowIndex::find`, for the values of a column and several hashes.
    [[nodiscard]] bool find(duckdb::ClientContext& context, std::int64_t count,
                            duckdb::idx_t column, std::span<const std::uint64_t> hashes,
                            std::size_t most, std::vector<std::int64_t>& places);
    [[nodiscard]] bool find(duckdb::ClientContext& context, std::int64_t count,
                            const ComputedValue& value, std::span<const std::uint64_t> hashes,
                            std::size_t most, std::vector<std::int64_t>& places);

  private:
    /// Calls `add` with the rows from the position `first` on, in order.
    void read_from(duckdb::ClientContext& context, std::int64_t first, std::int64_t count,
                   const std::function<void(const duckdb::DataChunk& rows)>& add);
    [[nodiscard]] std::string name_of(std::int64_t first) const;
    /// Calls `use` once, with all columns. `versions` must fit in one piece.
    void decode(duckdb::ClientContext& context, std::span<const Tail::Version> versions,
                const StoreTable::Use& use) const;

    const duckdb::weak_ptr<duckdb::DatabaseInstance> database_;
    const std::shared_ptr<const RowShape> shape_;
    const std::shared_ptr<const Tail> tail_;
    const std::uint64_t number_;
    ReplacedRows replaced_;

    std::mutex values_mutex_;
    std::map<duckdb::idx_t, HashChains> values_;  ///< by column
    std::map<std::string, HashChains> computed_;  ///< by name

    std::mutex summaries_mutex_;
    std::map<duckdb::idx_t, ColumnSummary> summaries_;  ///< by column
    std::vector<std::int64_t> misfits_;  ///< among the first `checked_count_` records
    std::int64_t checked_count_ = 0;
};

}  // namespace dlog::duck
