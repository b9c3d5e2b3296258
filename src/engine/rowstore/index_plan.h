/// Which indexes can find the rows that a statement needs, and which of their keys these rows have.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/scan_conditions.h"
#include "tables/table_indexes.h"

namespace dlog::duck {

/// Makes the keys of rows in an index: their bytes have the order of the rows. `rows` begins with
/// the `columns`. The key of several columns is those of each one, joined.
[[nodiscard]] duckdb::Vector sort_keys(duckdb::DataChunk& rows,
                                       std::span<const SortColumn> columns);
/// Returns a bound above all keys that begin with the key of some columns, and below all later
/// ones.
[[nodiscard]] std::string after(std::string key);

/// The keys from `from` on and below `to`.
struct KeyRange {
    std::string from;
    std::string to;
};

struct IndexPlan {
    TableIndex index;
    /// So many of the index's first columns have one value within a group.
    std::size_t fixed_count = 0;
    /// Each group has its ranges in the order in which they are read. No two ranges overlap.
    std::vector<std::vector<KeyRange>> groups = {};
    /// Whether a condition bounds the column after the fixed ones.
    bool is_bounded = false;

    /// Only so many rows of each group are needed, as `ScanConditions::limit` says.
    std::optional<std::size_t> limit = {};
    bool is_backward = false;
    /// One for each column after the fixed ones by which ORDER BY sorts as the index does. It is
    /// true if that holds only as long as the column has no NULL.
    std::vector<bool> misplaces_nulls = {};
    /// ORDER BY sorts by more than these, so all rows that tie with the last one are needed.
    bool has_other_orders = false;
};

/// The plan that seems to read the fewest rows comes first.
[[nodiscard]] std::vector<IndexPlan> plan_indexes(const KeyedTable& table,
                                                  const ScanConditions& conditions);

}  // namespace dlog::duck
