/// Finds rows of a keyed table by the indexes of its view, without a plan and without a scan.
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
#include "duck/keyed_rows.h"
#include "duck/view_indexes.h"
#include "duck/view_part.h"
#include "duck/view_state.h"

namespace dlog::duck {

/// Finds the rows that the records before one offset make. The transaction's own changes are not
/// among them. For one thread, within the transaction that sees the view so.
///
/// Its functions return false if the statement has to do without an index, and have not called
/// `use` then. They throw.
class RowLookup {
  public:
    /// The row begins with the columns that were asked for, and lives until the call returns.
    using Use = std::function<void(duckdb::DataChunk& rows, duckdb::idx_t row)>;

    /// `view` outlives it, and still has the history of `end`. `columns` are places in
    /// `KeyedRows::types`, but not that of `gone`.
    RowLookup(duckdb::ClientContext& context, const KeyedTable& table, const ViewState& view,
              std::int64_t end, std::vector<duckdb::idx_t> columns);

    /// From now on keys also find the rows whose records have a key that fits no row's columns.
    void include_misfits() { key_column_.reset(); }
    /// `keys` are as `RowKeys` writes them.
    [[nodiscard]] bool find_keys(std::vector<std::string_view> keys, Making making, const Use& use);
    /// Like `find_keys`, but reads all keys of the table if there is no index.
    void search_keys(std::vector<std::string_view> keys, const Use& use);
    /// `values` are as `bytes_at` reads them in the column. Also returns false if more than `most`
    /// rows of one of the view's tables would have to be read.
    [[nodiscard]] bool find_values(duckdb::idx_t column, std::vector<std::string_view> values,
                                   std::size_t most, const Use& use);
    /// Like `find_values`, but may find some rows with other values too.
    [[nodiscard]] bool find_computed(const ComputedValue& value,
                                     std::span<const std::string> values, std::size_t most,
                                     const Use& use);

  private:
    /// The rows of one part that may be wanted.
    struct Candidates {
        ViewPart& part;
        std::vector<std::int64_t> places = {};
    };

    /// Returns one for each part, without places.
    [[nodiscard]] std::vector<Candidates> no_candidates();
    /// Adds the rows of these keys to the candidates of `tail`. Returns the keys that it lacks.
    [[nodiscard]] std::vector<std::string_view> find_in_tail(
        std::vector<Candidates>& all, std::span<const std::string_view> keys) const;
    [[nodiscard]] bool find_merged(Candidates& found, duckdb::idx_t column,
                                   std::span<const std::uint64_t> hashes, std::size_t most,
                                   Making making);
    /// Calls `use` for those that the statement sees and that have one of the `values`, which are
    /// in order. Without a column, the values do not count.
    void read(std::vector<Candidates> all, std::optional<duckdb::idx_t> column,
              std::span<const std::string_view> values, const Use& use);

    duckdb::ClientContext& context_;
    const ViewState& view_;
    const std::int64_t end_;
    const std::vector<duckdb::idx_t> columns_;
    std::optional<duckdb::idx_t> key_column_;  ///< the first of the PRIMARY KEY
    std::vector<ViewPart> parts_;
};

}  // namespace dlog::duck
