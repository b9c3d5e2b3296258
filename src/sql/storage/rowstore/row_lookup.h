/// Finds rows of a keyed table through the hash indexes of its row stores, without a plan or a
/// scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/store_indexes.h"
#include "rowstore/store_part.h"
#include "rowstore/store_state.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {

/// Finds rows in some partitions, ignoring the transaction's own writes. Use it on one thread,
/// within the transaction that owns the snapshots.
///
/// The functions return false, without having called `use`, if no index is available. They may
/// throw.
class RowLookup {
  public:
    /// The row begins with the requested columns, and is valid only during the call.
    using Use = std::function<void(duckdb::DataChunk& rows, duckdb::idx_t row)>;

    /// `columns` are positions in `KeyedRows::types`, and must not include `gone`.
    RowLookup(duckdb::ClientContext& context, const KeyedTable& table,
              std::span<const StoreAt> views, std::vector<duckdb::idx_t> columns);

    /// Makes key lookups also find records whose key does not match the key columns, or belongs in
    /// another partition.
    void include_invalid_keys() { key_column_.reset(); }
    /// `keys` are record keys, as encoded by `RowKeys`.
    [[nodiscard]] bool find_keys(std::vector<std::string_view> keys, Making making, const Use& use);
    /// Like `find_keys`, but scans the table's keys if there is no index.
    void search_keys(std::vector<std::string_view> keys, const Use& use);
    /// `values` are encoded as `bytes_at` returns them for the column. Also returns false if about
    /// `most` rows or more would have to be read.
    [[nodiscard]] bool find_values(duckdb::idx_t column, std::vector<std::string_view> values,
                                   std::size_t most, const Use& use);
    /// Like `find_values`, but may also return rows with other values.
    [[nodiscard]] bool find_computed(const ComputedValue& value,
                                     std::span<const std::string> values, std::size_t most,
                                     const Use& use);

  private:
    struct Partition {
        const StoreState& view;
        std::vector<StorePart> parts;
    };
    /// The candidate rows in one part of a row store.
    struct Candidates {
        const StoreState& view;
        StorePart& part;
        std::vector<std::int64_t> places = {};
    };
    /// Adds up to `most` candidate positions for one part. Returns false on failure.
    using Find = std::function<bool(Candidates&, std::size_t most)>;
    /// Adds the row positions of `keys` in a row store's on-disk table, `base` or `hist`. Returns
    /// false on failure.
    using FindMerged = std::function<bool(Candidates&, std::span<const std::string_view> keys)>;

    [[nodiscard]] bool find_by_keys(std::vector<std::string_view> keys, const FindMerged& find,
                                    const Use& use);
    /// Returns nothing if `find` fails for a part. The limit `most` applies to all partitions
    /// together.
    [[nodiscard]] std::optional<std::vector<Candidates>> find_in_parts(std::size_t most,
                                                                       const Find& find);
    [[nodiscard]] bool find_merged(Candidates& found, duckdb::idx_t column,
                                   std::span<const std::uint64_t> hashes, std::size_t most,
                                   Making making);
    /// Calls `use` for each visible candidate whose `column` has one of the sorted `values`.
    /// Without a column, `values` is ignored.
    void read(std::vector<Candidates> all, std::optional<duckdb::idx_t> column,
              std::span<const std::string_view> values, const Use& use);

    duckdb::ClientContext& context_;
    const contract::TopicPtr topic_;
    const duckdb::idx_t key_text_column_;  ///< the position of `RowPart::kKey`
    const std::vector<duckdb::idx_t> columns_;
    std::optional<duckdb::idx_t> key_column_;  ///< the first PRIMARY KEY column
    std::vector<Partition> partitions_;
};

}  // namespace dlog::duck
