/// Finds rows of a keyed table by the indexes of its views, without a plan and without a scan.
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
#include "tables/keyed_rows.h"
#include "rowstore/store_indexes.h"
#include "rowstore/store_part.h"
#include "rowstore/store_state.h"

namespace dlog::duck {

/// Finds the rows of some partitions. The transaction's own changes are not among them. For one
/// thread, within the transaction that sees the views so.
///
/// Its functions return false if the statement has to do without an index, and have not called
/// `use` then. They throw.
class RowLookup {
  public:
    /// The row begins with the columns that were asked for, and lives until the call returns.
    using Use = std::function<void(duckdb::DataChunk& rows, duckdb::idx_t row)>;

    /// `columns` are places in `KeyedRows::types`, but not that of `gone`.
    RowLookup(duckdb::ClientContext& context, const KeyedTable& table,
              std::span<const ViewAt> views, std::vector<duckdb::idx_t> columns);

    /// From now on keys also find the rows whose records have a key that fits no row's columns, or
    /// belongs in another partition.
    void include_misfits() { key_column_.reset(); }
    /// `keys` are as `RowKeys` writes them.
    [[nodiscard]] bool find_keys(std::vector<std::string_view> keys, Making making, const Use& use);
    /// Like `find_keys`, but reads all keys of the table if there is no index.
    void search_keys(std::vector<std::string_view> keys, const Use& use);
    /// `values` are as `bytes_at` reads them in the column. Also returns false if about `most` rows
    /// or more would have to be read.
    [[nodiscard]] bool find_values(duckdb::idx_t column, std::vector<std::string_view> values,
                                   std::size_t most, const Use& use);
    /// Like `find_values`, but may find some rows with other values too.
    [[nodiscard]] bool find_computed(const ComputedValue& value,
                                     std::span<const std::string> values, std::size_t most,
                                     const Use& use);

  private:
    struct Partition {
        const ViewState& view;
        std::int64_t end;
        std::vector<ViewPart> parts;
    };
    /// The rows of one part that may be wanted.
    struct Candidates {
        const ViewState& view;
        ViewPart& part;
        std::vector<std::int64_t> places = {};
    };
    /// Adds to the places of one part, up to that many. Returns false if it cannot.
    using Find = std::function<bool(Candidates&, std::size_t most)>;
    /// Adds the places of these keys in `base` or `hist`. Returns false if it cannot.
    using FindMerged = std::function<bool(Candidates&, std::span<const std::string_view> keys)>;

    [[nodiscard]] bool find_by_keys(std::vector<std::string_view> keys, const FindMerged& find,
                                    const Use& use);
    /// Returns nothing if `find` fails for a part. The partitions share `most`.
    [[nodiscard]] std::optional<std::vector<Candidates>> find_in_parts(std::size_t most,
                                                                       const Find& find);
    [[nodiscard]] bool find_merged(Candidates& found, duckdb::idx_t column,
                                   std::span<const std::uint64_t> hashes, std::size_t most,
                                   Making making);
    /// Calls `use` for those that the statement sees and that have one of the `values`, which are
    /// in order. Without a column, the values do not count.
    void read(std::vector<Candidates> all, std::optional<duckdb::idx_t> column,
              std::span<const std::string_view> values, const Use& use);

    duckdb::ClientContext& context_;
    const std::int32_t partition_count_;
    const duckdb::idx_t key_text_column_;  ///< the place of `RowPart::kKey`
    const std::vector<duckdb::idx_t> columns_;
    std::optional<duckdb::idx_t> key_column_;  ///< the first of the PRIMARY KEY
    std::vector<Partition> partitions_;
};

}  // namespace dlog::duck
