/// The records of a `Tail` as rows. They are decoded only when a statement wants them.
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

#include "rowstore/computed_value.h"
#include "duck/duckdb.h"
#include "rowstore/hash_chains.h"
#include "tables/keyed_rows.h"
#include "rowstore/tail.h"
#include "rowstore/store_table.h"

namespace dlog::duck {

/// Rows have the columns of `KeyedRows::types`. `count` is always the number of records that the
/// caller's transaction has seen. Any thread may call it; its functions throw.
class TailRows {
  public:
    /// Scans read so many records at a time.
    static constexpr std::int64_t kPieceRecords = STANDARD_VECTOR_SIZE;

    TailRows(duckdb::DatabaseInstance& database, std::shared_ptr<const RowShape> shape,
             std::shared_ptr<const Tail> tail);
    TailRows(const TailRows&) = delete;
    TailRows& operator=(const TailRows&) = delete;
    ~TailRows();

    /// Like `ViewTable::fetch`. It decodes these records alone, and keeps nothing.
    void fetch(duckdb::ClientContext& context, std::span<const std::int64_t> places,
               const std::vector<duckdb::idx_t>& columns, const ViewTable::Use& use) const;

    /// The rows from the place `first` on, which begins a piece. It may have more than `count`
    /// asks for. All scans share it, until DuckDB needs the memory.
    [[nodiscard]] std::shared_ptr<const duckdb::DataChunk> piece(duckdb::ClientContext& context,
                                                                 std::int64_t first,
                                                                 std::int64_t count);

    /// Like `RowIndex::find`, for the values of a column and several hashes.
    [[nodiscard]] bool find(duckdb::ClientContext& context, std::int64_t count,
                            duckdb::idx_t column, std::span<const std::uint64_t> hashes,
                            std::size_t most, std::vector<std::int64_t>& places);
    [[nodiscard]] bool find(duckdb::ClientContext& context, std::int64_t count,
                            const ComputedValue& value, std::span<const std::uint64_t> hashes,
                            std::size_t most, std::vector<std::int64_t>& places);

  private:
    /// Calls `add` with the rows from the place `first` on, in their order.
    void read_from(duckdb::ClientContext& context, std::int64_t first, std::int64_t count,
                   const std::function<void(const duckdb::DataChunk& rows)>& add);
    [[nodiscard]] std::string name_of(std::int64_t first) const;
    /// Calls `use` once, with all columns. `versions` are no more than a piece.
    void decode(duckdb::ClientContext& context, std::span<const Tail::Version> versions,
                const ViewTable::Use& use) const;

    const duckdb::weak_ptr<duckdb::DatabaseInstance> database_;
    const std::shared_ptr<const RowShape> shape_;
    const std::shared_ptr<const Tail> tail_;
    const std::uint64_t number_;

    std::mutex values_mutex_;
    std::map<duckdb::idx_t, HashChains> values_;  ///< by column
    std::map<std::string, HashChains> computed_;  ///< by name
};

}  // namespace dlog::duck
